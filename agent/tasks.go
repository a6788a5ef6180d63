package agent

import (
	"errors"
	"fmt"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
)

// task is a task of this daemon, with its IDs parsed.
type task struct {
	op           openapi.Operator
	replica, log format.ID
}

// takeTasks queues the tasks that a heartbeat has returned, and never waits. Tasks that are
// running, or done and not yet reported, are not started again.
func (a *Agent) takeTasks(ops []openapi.Operator) {
	var recoveries []task
	for _, op := range ops {
		if a.results.done(op.OperatorID) {
			continue
		}
		if op.Kind == openapi.OperatorScrub {
			a.scrubs.ask(op)
			continue
		}
		s, err := readTask(op)
		switch {
		case err != nil:
			a.result(&op, err)
		case op.Kind == openapi.OperatorRemoveReplica:
			a.poolWorker.remove(removal{
				replica: s.replica, log: s.log, task: op.OperatorID, setVersion: uint64(max(op.SetVersion, 0)),
			})
		case op.Kind == openapi.OperatorRecoverLog:
			recoveries = append(recoveries, s)
		default:
			err = fmt.Errorf("this agent, version %q, does not support tasks of kind %q", a.opts.Version, op.Kind)
			op.Kind = openapi.OperatorRemoveReplica // a kind that all servers know
			a.result(&op, err)
		}
	}
	a.recoveries.asked(recoveries)
}

func readTask(op openapi.Operator) (task, error) {
	replica, errR := uuid.Parse(op.ReplicaID)
	log, errL := uuid.Parse(op.LogID)
	return task{op: op, replica: format.ID(replica), log: format.ID(log)}, errors.Join(errR, errL)
}
