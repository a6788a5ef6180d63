package soak

import (
	"fmt"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

// For the linearizability check, each name is a register that holds nothing, or a log and
// its epoch. Each call is repeated until its outcome is known, so it either happened or did
// not.
type nameCall string

const (
	callCreate nameCall = "create"
	callDelete nameCall = "delete"
	callOpen   nameCall = "open"
)

// nameInput is a call. Deletes and opens give the log's ID.
type nameInput struct {
	call nameCall
	name string
	id   string
}

// nameOutput is the outcome of a call.
type nameOutput struct {
	ok    bool
	id    string // of the log that a create has made
	epoch uint64 // of an open
	// repeated says that the answer of an earlier attempt was lost. That attempt may have
	// deleted the log, so the last one returned "not found".
	repeated bool
	refused  bool // the log is in use, so it exists
}

type nameState struct {
	id    string
	epoch uint64
}

func step(state, input, output any) (bool, any) {
	s, in, out := state.(nameState), input.(nameInput), output.(nameOutput)
	here := s.id != "" && s.id == in.id
	switch {
	case in.call == callCreate && out.ok:
		return s.id == "", nameState{id: out.id}
	case in.call == callCreate: // the name is taken
		return s.id != "", s
	case out.refused:
		return here, s
	case in.call == callDelete && out.ok:
		return here, nameState{}
	case in.call == callDelete && out.repeated && here:
		return true, nameState{}
	case in.call == callOpen && out.ok:
		return here && out.epoch > s.epoch, nameState{id: s.id, epoch: out.epoch}
	}
	return !here, s // the log was not found
}

// names records the calls on names.
type names struct {
	begun time.Time
	mu    sync.Mutex
	calls []porcupine.Operation
}

func (n *names) call() int64 { return time.Since(n.begun).Nanoseconds() }

func (n *names) record(client int, in nameInput, call int64, out nameOutput) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.calls = append(n.calls, porcupine.Operation{ClientId: client, Input: in, Call: call, Output: out, Return: n.call()})
}

// checkTime limits the search for a valid order of the calls.
const checkTime = 2 * time.Minute

// check returns an error for each name whose calls have no valid order.
func (n *names) check() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	model := porcupine.Model{
		Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
			by := map[string][]porcupine.Operation{}
			for _, op := range history {
				name := op.Input.(nameInput).name
				by[name] = append(by[name], op)
			}
			var parts [][]porcupine.Operation
			for _, name := range sorted(by) {
				parts = append(parts, by[name])
			}
			return parts
		},
		Init: func() any { return nameState{} },
		Step: step,
	}
	var wrong []string
	for _, part := range model.Partition(n.calls) {
		one := model
		one.Partition = nil
		if got := porcupine.CheckOperationsTimeout(one, part, checkTime); got != porcupine.Ok {
			text := fmt.Sprintf("the calls on name %s are not linearizable (%s):", part[0].Input.(nameInput).name, got)
			for _, op := range part[:min(len(part), 60)] {
				text += fmt.Sprintf("\n    %12d to %12d client %d %+v: %+v", op.Call, op.Return, op.ClientId, op.Input, op.Output)
			}
			wrong = append(wrong, text)
		}
	}
	return wrong
}
