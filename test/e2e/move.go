package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// MoveTo has the volume move, while f does something, and waits until it has arrived.
func (h *CopiesSite) MoveTo(volume, store string, f func()) {
	h.T.Helper()
	p := StartProgram(h.T, nil, "graven", "volume", "move", volume, "--store", store, "--api", h.API)
	f()
	if status := p.Exit(h.T); status != 0 {
		h.T.Fatalf("move to %s: exit status %d: %s\n%s", store, status, p.Stderr(), h.Gateway.Stderr())
	}
}

// MoveAway moves the volume to another folder, while its gateway is killed.
func (h *VolumeSite) MoveAway() {
	h.T.Helper()
	h.Store = h.T.TempDir()
	args := []string{"volume", "move", "v1", "--store", h.Store, "--api", h.API}
	p := Start(h.T, nil, args...)
	h.KillOpeningGateways()
	if p.Exit(h.T) != 0 { // a gateway was killed before it had answered
		h.Graven(args[:len(args)-2]...)
	}
}

// ObjectsIn returns how many objects of a volume a folder has.
func ObjectsIn(t *testing.T, store, volumeID string) int {
	t.Helper()
	n := 0
	err := filepath.WalkDir(store, func(path string, d os.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() && strings.Contains(path, "/"+volumeID+"/") {
			n++
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// RestoreEtcd ends the gateway, and puts etcd back to a former state.
func (h *CopiesSite) RestoreEtcd(backup string) {
	h.T.Helper()
	h.Gateway.Send(h.T, syscall.SIGTERM)
	h.Gateway.Exit(h.T)
	h.PutEtcdBack(backup)
	h.OK(h.StartEtcd(h.Ctx()))
	for _, srv := range h.Servers() {
		h.OK(srv.Ready(h.Ctx()))
	}
	h.Up()
}
