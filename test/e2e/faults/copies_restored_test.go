package faults

import (
	"path/filepath"
	"syscall"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// etcd is restored to a time before a copy was replaced, and the host of the new copy is off. The record knows only copies that are old or lost, so the
// gateway waits for the one that the log names.
func TestVolumeCopiesAfterARestore(t *testing.T) {
	skipUnasked(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 3, 3)
	h.Flags = append(h.Flags, "--replace-after", "3s")
	h.StopGateway()
	h.PutObjects()
	first := h.Copies("v1")
	old, lost := first[0].DaemonID, first[1].DaemonID
	next := h.Others(old, lost)[0]
	h.AwaitCopies("v1", old, lost)
	backup := filepath.Join(h.Dir(), "yesterday")
	h.CopyEtcd(backup)
	for _, srv := range h.Servers() {
		h.OK(srv.Ready(h.Ctx()))
	}
	h.Up()

	h.OK(h.Agent(old).Kill())
	h.PutObjects()
	h.AwaitCopies("v1", lost, next)
	h.OK(h.Agent(lost).Kill())
	h.RemoveAll(h.Disk(lost))
	h.OK(h.Agent(lost).Start())
	h.PutObjects()
	h.AwaitCopies("v1", "("+lost+")", next)
	h.More()
	h.Gateway.Send(t, syscall.SIGTERM)
	h.Gateway.Exit(t)

	h.OK(h.Agent(next).Kill())
	show := h.Hide(next)
	h.PutEtcdBack(backup)
	h.OK(h.StartEtcd(h.Ctx()))
	for _, srv := range h.Servers() {
		h.OK(srv.Ready(h.Ctx()))
	}
	h.OK(h.Agent(old).Start())
	h.Up()
	h.Until("the gateway says which copy it lacks", func() bool { // the lease of the one that ran when etcd was copied has to expire first
		h.OpenGateway()
		return h.Gateway.Await(t, "which the volume's log names|"+e2e.Leased)[0] != e2e.Leased
	})
	show()
	h.OK(h.Agent(next).Start())
	h.Gateway.Await(t, "is ready at")
	h.CompareStored()
	h.AwaitCopies("v1", old, next)
	h.CompareStored()
}
