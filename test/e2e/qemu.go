package e2e

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/network/qmp"
	"github.com/gravenio/graven/test/await"
)

// QEMUOptions returns QEMU's options for a disk from the output of a command.
func QEMUOptions(printed string) string {
	return regexp.MustCompile(`(?s)-blockdev .*?werror=stop`).FindString(printed)
}

// IdleGuest is a paused QEMU with two monitors: the test's, and one for the command.
type IdleGuest struct {
	*qmp.Monitor
	t   *testing.T
	QMP string
}

// StartIdleGuest starts a paused QEMU with more options.
func StartIdleGuest(t *testing.T, options string) *IdleGuest {
	t.Helper()
	dir := t.TempDir()
	g, own := &IdleGuest{t: t, QMP: filepath.Join(dir, "qmp")}, filepath.Join(dir, "own")
	qemu := StartProgram(t, nil, "qemu-system-x86_64", strings.Fields(fmt.Sprintf(
		"-accel tcg -S -m 16 -nodefaults -display none -qmp unix:%s,server=on,wait=off -qmp unix:%s,server=on,wait=off %s", g.QMP, own, options))...)
	await.Until(t, qemu.Stderr, func() bool {
		g.Monitor, _ = qmp.Dial(t.Context(), own)
		return g.Monitor != nil
	})
	t.Cleanup(g.Close)
	return g
}

// Sees checks the size of the guest's disk.
func (g *IdleGuest) Sees(mib int) {
	g.t.Helper()
	var devices []struct {
		Inserted struct {
			Image struct {
				Size int `json:"virtual-size"`
			} `json:"image"`
		} `json:"inserted"`
	}
	if err := g.Call(g.t.Context(), "query-block", nil, &devices); err != nil || len(devices) != 1 || devices[0].Inserted.Image.Size != mib<<20 {
		g.t.Fatalf("the guest has %+v, want %d MiB: %v", devices, mib, err)
	}
}
