package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/volume/copies"
)

// A replica may lag a little behind the ack quorum, most of all on a slow network. The volume's gateway would have to send the bytes again, so it pays to wait
// while the replica catches up.
const (
	lagEvery = 5 * time.Millisecond   // how often to look at the replica
	lagStill = 100 * time.Millisecond // without progress, it is not catching up
	lagMost  = 2 * time.Second
)

// logPart is the [copies.Log] of the agent.
func (a *Agent) logPart(ctx context.Context, part copies.LogPart) (read func(p []byte, lsn uint64, off int) error, err error) {
	r := a.replicaOf(part.Log)
	if r == nil {
		return nil, fmt.Errorf("the daemon has no replica of log %.40q", part.Log)
	}
	term := format.Term{Epoch: part.Epoch, Nonce: part.Nonce}
	now := time.Now()
	for begun, moved, tail := now, now, uint64(0); ; now = time.Now() {
		i := r.Info()
		if i.Slot.Fenced != term {
			return nil, fmt.Errorf("the replica of log %s was fenced by another writer than that of epoch %d", part.Log, part.Epoch)
		}
		if i.Tail >= part.End {
			break
		}
		if i.Tail > tail {
			tail, moved = i.Tail, now
		}
		if now.Sub(moved) > lagStill || now.Sub(begun) > lagMost {
			return nil, fmt.Errorf("the replica of log %s ends at LSN %d, before %d", part.Log, i.Tail, part.End)
		}
		if err := wait.Sleep(ctx, lagEvery); err != nil {
			return nil, err
		}
	}
	s := r.Attach(true)
	return func(p []byte, lsn uint64, off int) error { return s.Read(lsn+format.HeaderSize+uint64(off), p) }, nil
}

// replicaOf returns the replica of a log, or nil.
func (a *Agent) replicaOf(log string) *pmemlog.Replica {
	for _, l := range a.pool.Replicas() {
		if l.Log.String() == log && l.Err == nil {
			if r, err := a.pool.Replica(l.Replica); err == nil {
				return r
			}
		}
	}
	return nil
}
