package sim

import (
	"time"

	"github.com/gravenio/graven/internal/epochs"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/replog/core"
)

// A writer hands its log over to a successor, which continues after the records that the writer has appended. The
// successor is a log with an origin, and has runs of its own. These runs follow the old log, and never remove its
// replicas: whatever it acknowledges after the announcement of a successful handover is lost.

// announcementLength is the length of the payload that announces a handover. No other record has that length.
const announcementLength = 1

// announce appends the writer's last record.
func (x *writer) announce() {
	payload := make([]byte, announcementLength)
	if x.admit(payload) != nil {
		return
	}
	x.w.control.backUp()
	x.w.after(x.w.between(0, 200*time.Millisecond), x.w.disturbHandover)
	h := x.record(payload)
	x.announced = h.End()
	x.w.note("epoch %d announces a handover at LSN %d", x.term.Epoch, x.announced)
	x.handOverIfDue()
}

// disturbHandover starts the next writer, often after a restore of etcd.
func (w *world) disturbHandover() {
	if !w.faults {
		return
	}
	if w.chance(0.5) {
		w.control.restore()
	}
	w.newWriter()
}

// mayAppend reports whether the writer still appends and trims.
func (x *writer) mayAppend() bool {
	return x.announced == 0 // rule: an announcement is its writer's last record
}

// handOverIfDue asks the control plane to put the successor in the log's place.
func (x *writer) handOverIfDue() {
	if x.announced == 0 || x.handsOver {
		return
	}
	if x.core.Commit() < x.announced { // rule: a handover is announced on an ack quorum
		return
	}
	x.handsOver = true
	c := &x.w.control
	c.ask(x, func() outcome {
		if out, stale := c.stale(x.term); stale { // rule: a handover compares the writer
			return out
		}
		if !c.handedOver {
			x.w.note("epoch %d has handed the log over", x.term.Epoch)
			c.handedOver, x.w.successorFrom = true, x.announced
			x.w.checkHandover()
		}
		return (*core.Core).Close
	})
}

// isInDoubt reports whether the log that the writer has opened may have been handed over.
func (x *writer) isInDoubt() bool {
	log := marksOf(x.mirror, x.core.TrimPoint().LSN, x.core.Tail())
	if len(log) == 0 {
		return false
	}
	last, err := format.DecodeHeader(x.mirror.At(log[len(log)-1].lsn, format.HeaderSize))
	return err == nil && last.Length == announcementLength && !epochs.MayContinue(last.Epoch, x.term.Epoch)
}

// checkHandover checks that the successor lacks no acknowledged record.
func (w *world) checkHandover() {
	if w.successorFrom != 0 && w.model.end() > w.successorFrom {
		w.fail("I1", "the log was handed over at LSN %d, and has acknowledged up to %d", w.successorFrom, w.model.end())
	}
}
