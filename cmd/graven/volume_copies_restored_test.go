package main

import (
	"path/filepath"
	"syscall"
	"testing"
)

// etcd is restored to a time before a copy was replaced, and the host of the new copy is off. The record knows only copies that are old or lost, so the
// gateway waits for the one that the log names.
func TestVolumeCopiesAfterARestore(t *testing.T) {
	skipUnasked(t)
	h := newCopiesLoad(t, 3, 3)
	h.flags = append(h.flags, "--replace-after", "3s")
	h.stopGateway()
	h.putObjects()
	first := h.copies("v1")
	old, lost := first[0].DaemonID, first[1].DaemonID
	next := h.others(old, lost)[0]
	h.awaitCopies("v1", old, lost)
	backup := filepath.Join(h.Dir(), "yesterday")
	h.copyEtcd(backup)
	for _, srv := range h.Servers() {
		h.ok(srv.Ready(h.ctx()))
	}
	h.up()

	h.ok(h.agentOf(old).Kill())
	h.putObjects()
	h.awaitCopies("v1", lost, next)
	h.ok(h.agentOf(lost).Kill())
	h.removeAll(h.disk(lost))
	h.ok(h.agentOf(lost).Start())
	h.putObjects()
	h.awaitCopies("v1", "("+lost+")", next)
	h.more()
	h.gateway.signal(t, syscall.SIGTERM)
	h.gateway.exit(t)

	h.ok(h.agentOf(next).Kill())
	show := h.hide(next)
	h.putEtcdBack(backup)
	h.ok(h.StartEtcd(h.ctx()))
	for _, srv := range h.Servers() {
		h.ok(srv.Ready(h.ctx()))
	}
	h.ok(h.agentOf(old).Start())
	h.up()
	h.until("the gateway says which copy it lacks", func() bool { // the lease of the one that ran when etcd was copied has to expire first
		h.openGateway()
		return h.gateway.await(t, "which the volume's log names|"+leased)[0] != leased
	})
	show()
	h.ok(h.agentOf(next).Start())
	h.gateway.await(t, "is ready at")
	h.compareStored()
	h.awaitCopies("v1", old, next)
	h.compareStored()
}
