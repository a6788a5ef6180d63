package sim

import (
	"errors"
	"fmt"

	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

// askKind is a kind of request.
type askKind uint8

const (
	askFence askKind = iota + 1
	askLoad
	askReset
	askAlign
	askTrim
	askWrite
	askFlush
	askArrived // a flush of what a network card has written
	askSeal
	askReseal
)

// String names the kind.
func (k askKind) String() string {
	return [...]string{"", "fence", "load", "reset", "align", "trim", "write", "flush", "arrived", "seal", "reseal"}[k]
}

// request is a request of a writer to a replica.
type request struct {
	kind       askKind
	term       format.Term // the writer's
	from, to   uint64      // of a load, a write; from of an align
	trim       format.TrimPoint
	data       []byte // of a write
	arrived    uint64 // bytes that a network card has written and that are to be flushed
	seal       *pmemlog.SealIn
	setVersion uint64 // of a reseal
}

// String names the request.
func (r *request) String() string {
	switch r.kind {
	case askLoad, askWrite:
		return fmt.Sprintf("%s [%d, %d)", r.kind, r.from, r.to)
	case askAlign:
		return fmt.Sprintf("align at %d", r.from)
	case askSeal:
		return fmt.Sprintf("seal at %d", r.seal.Tail)
	default:
		return r.kind.String()
	}
}

// reply is a replica's answer.
type reply struct {
	err     error
	report  format.Report // of a fence
	durable uint64        // of a flush
	later   bool          // a later answer also covers this request
	lane    bool          // of a fence: the session's card may write into the ring from now on
	data    []byte        // of a load
	seal    *format.Seal  // of a seal and a reseal: the seal that the replica holds for the writer's term

	trim    uint64          // the replica's trim LSN
	vouched format.Position // the position up to which the replica has said that it holds the log
	broken  *Violation      // the violation that the request has revealed
}

// refusal returns the other term that a replica has promised, if that is why it refused.
func (a *reply) refusal() (format.Term, bool) {
	var fenced *pmemlog.FencedError
	if errors.As(a.err, &fenced) {
		return fenced.Promised, true
	}
	return format.Term{}, false
}
