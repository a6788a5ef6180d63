package main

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
)

// newSmallSite is an idleSite on which the disk of d1 has 100 MiB.
func newSmallSite(t *testing.T) idleSite {
	t.Helper()
	h := idleSite{&copiesLoad{&torture{site: newSite(t, 0)}}}
	h.addAgent(true, "--store-size", "100MiB")
	h.addAgent(true)
	h.addAgent(false)
	h.up()
	h.until("the disks are known", func() bool { return len(h.disks()) == 2 })
	return h
}

// servedDisk is a volume's gateway, and qemu-io as its client.
type servedDisk struct {
	t       *testing.T
	socket  string
	gateway *process
}

func (h idleSite) use(volume string) servedDisk {
	h.t.Helper()
	socket := filepath.Join(h.t.TempDir(), "s")
	gateway := start(h.t, nil, "volume", "serve", volume, "--socket", socket, "--api", h.api)
	gateway.await(h.t, "is ready at")
	return servedDisk{h.t, socket, gateway}
}

// try runs a command of qemu-io, whose output has to contain a text.
func (d servedDisk) try(command, want string) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), tendPatience)
	defer cancel()
	out, err := exec.CommandContext(ctx, "qemu-io", "-f", "raw", "-d", "unmap", "-c", command, "nbd+unix://?socket="+d.socket).CombinedOutput()
	if !strings.Contains(string(out), want) {
		d.t.Fatalf("%s: %v: %s%s", command, err, out, d.gateway.stderr())
	}
}

func (d servedDisk) do(command string) {
	d.t.Helper()
	d.try(command, "bytes at offset")
}

func (d servedDisk) stop(with syscall.Signal) {
	d.t.Helper()
	d.gateway.signal(d.t, with)
	d.gateway.exit(d.t)
}

// A disk fills slowly. It gets an alarm before writes fail, and its copy moves when there is another disk, also while the volume is idle.
func TestCopyLeavesASlowlyFillingDisk(t *testing.T) {
	skipShort(t)
	h := newSmallSite(t)
	if _, errs, _ := graven(t, nil, "volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--api", h.api); !strings.Contains(errs, "its store has room for only") {
		t.Errorf("volume create says: %s", errs)
	}
	g := h.use("v1")
	g.do("write 0 66M")
	g.stop(syscall.SIGTERM)
	h.until("an alarm names the disk", func() bool {
		return slices.ContainsFunc(h.alarmTexts(), func(text string) bool {
			return strings.Contains(text, "daemon d1 (") && strings.Contains(text, "is nearly full")
		})
	})
	h.addAgent(true)
	h.tended("the copy has moved", func() bool { return h.holders("v1") == "d2 d4" && len(h.alarmTexts()) == 0 })
	h.use("v1").do("write 66M 64M")
}

// With store and log full, a rollback and a trim make room.
func TestWaysOutOfAFullStore(t *testing.T) {
	skipShort(t)
	h := newSmallSite(t)
	h.graven("volume", "create", "v1", "--size", "256MiB", "--capacity", "64MiB")
	g := h.use("v1")
	g.do("write -P 1 0 8M")
	h.graven("volume", "snapshot", "create", "v1@small")
	g.try("write 8M 248M", "No space left")
	g.do("discard 8M 248M")
	g.do("write 200M 40M")
	g.try("write 0 200M", "No space left")
	g.stop(syscall.SIGKILL)
	h.until("the rollback", func() bool {
		_, _, status := graven(t, nil, "volume", "snapshot", "rollback", "v1@small", "--yes", "--api", h.api)
		return status == exitOK // when the gateway's lease has ended
	})
	h.has("v1", append(bytes.Repeat([]byte{1}, 8<<20), make([]byte, 8<<20)...))
	h.use("v1").do("write 8M 40M")
}

// A host is down while a volume is emptied, and while another volume is deleted before its clone. Its disk frees that space, too.
func TestHostReturnsToFreedSpace(t *testing.T) {
	skipShort(t)
	h := newIdleSite(t)
	h.written("origin", 8<<20)
	h.graven("volume", "snapshot", "create", "origin@s")
	h.graven("volume", "create", "clone", "--from", "origin@s", "--capacity", "64MiB")
	h.overwrite("origin", 24<<20)
	h.graven("volume", "create", "v1", "--size", "32MiB", "--capacity", "64MiB")
	g := h.use("v1")
	g.do("write 0 32M")
	h.graven("volume", "snapshot", "create", "v1@s")
	h.graven("volume", "export", "v1@s", "--socket", g.socket, "--out", filepath.Join(t.TempDir(), "out")) // it waits until all is stored
	h.ok(h.agentOf("d1").Kill())
	h.until("d1 is down", func() bool { return len(h.disks()) == 1 })
	g.do("discard 0 32M")
	h.graven("volume", "snapshot", "create", "v1@empty")
	h.graven("volume", "snapshot", "rm", "v1@s")
	h.graven("volume", "rm", "origin", "--snapshots", "--yes")
	h.tended("d2 has freed the space", func() bool { return h.used("d2") < 10<<20 })
	h.ok(h.agentOf("d1").Start())
	h.tended("d1 has freed the space", func() bool { return h.used("d1") < 10<<20 })
}

// used returns how many bytes the objects on a daemon's disk take.
func (h idleSite) used(daemon string) (sum int64) {
	files, err := filepath.Glob(filepath.Join(h.disk(daemon), "copies", "*", "*", "*", "*"))
	h.ok(err)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			sum += info.Size()
		}
	}
	if sum == 0 {
		h.t.Fatalf("%s has no objects", daemon)
	}
	return sum
}
