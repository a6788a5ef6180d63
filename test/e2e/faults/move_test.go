package faults

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// A volume moves to S3 and back, whose server is away for a while, while clients use it and its gateway is killed.
func TestVolumeMoveToS3(t *testing.T) { // not in parallel: it sets keys in the environment
	if testing.Short() || *guestKernel == "" {
		t.Skip("it takes long: see `make guesttest`")
	}
	s3 := e2e.StartS3(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 3, 2)
	h.PutObjects()
	fault := func() {
		h.T.Helper()
		first := h.Show().Volume("v1").Stores[0]
		h.Until("the move has begun", func() bool {
			v := h.Show().Volume("v1")
			return len(v.Stores) > 1 || v.Stores[0] != first
		})
		s3.Stop(t)
		if first.URL == "cluster://" { // else reads wait for S3
			h.More()
		}
		h.KillGateway()
		s3.Restart(t)
		h.Serve()
	}
	h.MoveTo("v1", "s3://volumes/a?endpoint="+s3.Endpoint, fault)
	h.CompareStored()
	h.MoveTo("v1", "cluster://", fault)
	h.CompareStored()
	h.AwaitCopies("v1", "d1", "d2")
}

// etcd is restored to a time before the volume was moved. Its log knows the store, so no gateway opens it elsewhere, and nothing is lost.
func TestVolumeMoveAndRestore(t *testing.T) {
	skipUnasked(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 3, 2)
	h.PutObjects()
	folder := t.TempDir()
	for i, to := range []string{folder, "cluster://"} {
		backup := filepath.Join(h.Dir(), fmt.Sprint("yesterday", i))
		h.CopyEtcd(backup)
		for _, srv := range h.Servers() {
			h.OK(srv.Ready(h.Ctx()))
		}
		h.Up()
		h.MoveTo("v1", to, func() {})
		h.More()
		h.RestoreEtcd(backup)
		h.Until("the gateway says that the volume is elsewhere", func() bool { // the lease of the one that ran when etcd was copied has to expire first
			h.OpenGateway()
			return h.Gateway.Await(t, "graven volume set v1 --store|"+e2e.Leased)[0] != e2e.Leased
		})
		h.Graven("volume", "set", "v1", "--store", to)
		h.Serve()
		h.CompareStored()
	}
	h.AwaitCopies("v1", "d1", "d2")
}
