package copies

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
)

// newSmallSite is an idleSite on which the disk of d1 has 100 MiB.
func newSmallSite(t *testing.T) e2e.IdleSite {
	t.Helper()
	h := e2e.IdleSite{CopiesSite: &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.LongLease, 0)}}}
	h.StartAgent(true, "--store-size", "100MiB")
	h.StartAgent(true)
	h.StartAgent(false)
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
	return h
}

// servedDisk is a volume's gateway, and qemu-io as its client.
type servedDisk struct {
	t       *testing.T
	socket  string
	gateway *e2e.Process
}

func useVolume(h e2e.IdleSite, volume string) servedDisk {
	h.T.Helper()
	socket := filepath.Join(h.T.TempDir(), "s")
	gateway := e2e.Start(h.T, nil, "volume", "serve", volume, "--socket", socket, "--api", h.API)
	gateway.Await(h.T, "is ready at")
	return servedDisk{h.T, socket, gateway}
}

// try runs a command of qemu-io, whose output has to contain a text.
func (d servedDisk) try(command, want string) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), e2e.TendPatience)
	defer cancel()
	out, err := exec.CommandContext(ctx, "qemu-io", "-f", "raw", "-d", "unmap", "-c", command, "nbd+unix://?socket="+d.socket).CombinedOutput()
	if !strings.Contains(string(out), want) {
		d.t.Fatalf("%s: %v: %s%s", command, err, out, d.gateway.Stderr())
	}
}

func (d servedDisk) do(command string) {
	d.t.Helper()
	d.try(command, "bytes at offset")
}

func (d servedDisk) stop(with syscall.Signal) {
	d.t.Helper()
	d.gateway.Send(d.t, with)
	d.gateway.Exit(d.t)
}

// A disk fills slowly. It gets an alarm before writes fail, and its copy moves when there is another disk, also while the volume is idle.
func TestCopyLeavesASlowlyFillingDisk(t *testing.T) {
	e2e.Long(t)
	h := newSmallSite(t)
	if _, errs, _ := e2e.Run(t, nil, "volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--api", h.API); !strings.Contains(errs, "its store has room for only") {
		t.Errorf("volume create says: %s", errs)
	}
	g := useVolume(h, "v1")
	g.do("write 0 66M")
	g.stop(syscall.SIGTERM)
	h.Until("an alarm names the disk", func() bool {
		return slices.ContainsFunc(h.AlarmTexts(), func(text string) bool {
			return strings.Contains(text, "daemon d1 (") && strings.Contains(text, "is nearly full")
		})
	})
	h.StartAgent(true)
	tended(h, "the copy has moved", func() bool { // d1 is still too small to stand in for another host
		return h.Holders("v1") == "d2 d4" && slices.Equal(h.Alarms(), []openapi.AlarmKind{openapi.AlarmNoSpareRoom})
	})
	useVolume(h, "v1").do("write 66M 64M")
}

// With store and log full, a rollback and a trim make room.
func TestWaysOutOfAFullStore(t *testing.T) {
	e2e.Long(t)
	h := newSmallSite(t)
	h.Graven("volume", "create", "v1", "--size", "256MiB", "--capacity", "64MiB")
	g := useVolume(h, "v1")
	g.do("write -P 1 0 8M")
	h.Graven("volume", "snapshot", "create", "v1@small")
	g.try("write 8M 248M", "No space left")
	g.do("discard 8M 248M")
	g.do("write 200M 40M")
	g.try("write 0 200M", "No space left")
	g.stop(syscall.SIGKILL)
	h.Until("the rollback", func() bool {
		_, _, status := e2e.Run(t, nil, "volume", "snapshot", "rollback", "v1@small", "--yes", "--api", h.API)
		return status == e2e.ExitOK // when the gateway's lease has ended
	})
	h.Has("v1", append(bytes.Repeat([]byte{1}, 8<<20), make([]byte, 8<<20)...))
	useVolume(h, "v1").do("write 8M 40M")
}

// A host is down while a volume is emptied, and while another volume is deleted before its clone. Its disk frees that space, too.
func TestHostReturnsToFreedSpace(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewIdleSite(t, e2e.ShortLease)
	h.Written("origin", 8<<20)
	h.Graven("volume", "snapshot", "create", "origin@s")
	h.Graven("volume", "create", "clone", "--from", "origin@s", "--capacity", "64MiB")
	h.Overwrite("origin", 24<<20)
	h.Graven("volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB")
	g := useVolume(h, "v1")
	g.do("write 0 32M")
	h.Graven("volume", "snapshot", "create", "v1@s")
	h.Graven("volume", "export", "v1@s", "--socket", g.socket, "--out", filepath.Join(t.TempDir(), "out")) // it waits until all is stored
	h.OK(h.Agent("d1").Kill())
	h.Until("d1 is down", func() bool { return len(h.Disks()) == 1 })
	g.do("discard 0 32M")
	h.Graven("volume", "snapshot", "create", "v1@empty")
	h.Graven("volume", "snapshot", "rm", "v1@s")
	h.Graven("volume", "rm", "origin", "--snapshots", "--yes")
	tended(h, "d2 has freed the space", func() bool { return usedOn(h, "d2") < 10<<20 })
	h.OK(h.Agent("d1").Start())
	tended(h, "d1 has freed the space", func() bool { return usedOn(h, "d1") < 10<<20 })
}

// usedOn returns how many bytes the objects on a daemon's disk take.
func usedOn(h e2e.IdleSite, daemon string) (sum int64) {
	files, err := filepath.Glob(filepath.Join(h.Disk(daemon), "copies", "*", "*", "*", "*"))
	h.OK(err)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			sum += info.Size()
		}
	}
	if sum == 0 {
		h.T.Fatalf("%s has no objects", daemon)
	}
	return sum
}
