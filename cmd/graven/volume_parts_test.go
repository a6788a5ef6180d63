package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/test/await"
	"github.com/gravenio/graven/internal/test/disk"
	"github.com/gravenio/graven/openapi"
)

var partDisk = flag.Int("partdisk", 256, "MiB of each store disk in the tests of parts")

// spreadSite has six agents with small disks, and a volume that is larger than any of them.
type spreadSite struct {
	*copiesLoad
	mib int // that fio writes
}

// newSpreadSite returns a served, empty volume. fill is the share of the raw space that write will use.
func newSpreadSite(t *testing.T, copies int, fill float64, create ...string) *spreadSite {
	t.Helper()
	h := newEmptySpreadSite(t, int(float64(6**partDisk)*fill/float64(copies)))
	for range 6 {
		h.addHost()
	}
	h.graven(append([]string{"volume", "create", "v1", "--size", fmt.Sprint(h.mib, "MiB"), "--capacity", "64MiB", "--copies", fmt.Sprint(copies)}, create...)...)
	h.serve()
	return h
}

// newEmptySpreadSite has no agents yet.
func newEmptySpreadSite(t *testing.T, mib int) *spreadSite {
	t.Helper()
	skipShort(t)
	disk.Tool(t, "fio")
	return &spreadSite{
		&copiesLoad{&torture{site: newSite(t, 0), program: "graven", diskLoad: &diskLoad{socket: filepath.Join(t.TempDir(), "s")}, flags: []string{"--replace-after", "5s", "--log-level", "info"}}},
		mib,
	}
}

func (h *spreadSite) addHost() string { h.t.Helper(); return h.addHostWith(*partDisk) }

func (h *spreadSite) addHostWith(mib int) string {
	h.t.Helper()
	id := h.addAgent(true, "--store-size", fmt.Sprint(mib, "MiB")).ID
	h.until("the disk is known", func() bool { return slices.Contains(h.disks(), id) })
	return id
}

func (h *spreadSite) fio(more ...string) {
	h.t.Helper()
	args := []string{
		"--name=parts", "--ioengine=nbd", "--uri=nbd+unix:///?socket=" + h.socket, "--rw=write", "--bs=256k", "--iodepth=4",
		fmt.Sprintf("--size=%dM", h.mib), "--verify=crc32c", "--verify_state_save=0",
	}
	ctx, cancel := context.WithTimeout(h.t.Context(), tendPatience)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "fio", append(args, more...)...).CombinedOutput(); err != nil {
		h.t.Fatalf("fio: %v\n%s\n%s\n%s", err, out, h.graven("df"), h.gateway.stderr())
	}
}

func (h *spreadSite) write()  { h.t.Helper(); h.fio("--do_verify=0") }
func (h *spreadSite) verify() { h.t.Helper(); h.fio("--verify_only") }

func (h *spreadSite) volume() openapi.Volume {
	return h.show().volume("v1")
}

// awaitHealthy returns when each part has exactly its wanted copies, and none of them on these daemons.
func (h *spreadSite) awaitHealthy(without ...string) {
	h.t.Helper()
	await.Within(h.t, tendPatience, func() string {
		return h.graven("volume", "show", "v1", "--parts") + h.graven("df") + h.gateway.stderr()
	}, func() bool {
		v := h.volume()
		return len(v.Parts) > 1 && !slices.ContainsFunc(v.Parts, func(p openapi.VolumePart) bool {
			return len(p.Copies) != int(v.WantedCopies) || slices.ContainsFunc(p.Copies, func(c openapi.VolumeCopy) bool {
				return !c.Complete || c.State != openapi.CopyOK || c.Damaged > 0 || slices.Contains(without, c.DaemonID)
			})
		})
	})
}

func (h *spreadSite) wipe(ids ...string) {
	h.t.Helper()
	for _, id := range ids {
		h.ok(h.agentOf(id).Kill())
		h.removeAll(filepath.Dir(h.disk(id)))
	}
}

// verifyWithout reads the volume with a new gateway, while these hosts are gone.
func (h *spreadSite) verifyWithout(ids ...string) {
	h.t.Helper()
	h.endGateway()
	for _, id := range ids {
		h.ok(h.agentOf(id).Kill())
		show := h.hide(id)
		defer func() {
			show()
			h.ok(h.agentOf(id).Start())
			h.until("the disk is back", func() bool { return slices.Contains(h.disks(), id) })
		}()
	}
	h.serve("--replace-after", "1h")
	h.verify()
}

// fullest is the share of the raw space that a test can fill: small disks have a larger reserve.
func fullest() float64 { return min(5.0/6, 0.95-100/float64(*partDisk)) }

func TestVolumeLargerThanADisk(t *testing.T) {
	h := newSpreadSite(t, 2, fullest())
	h.write()
	t.Log(h.graven("volume", "show", "v1"), h.graven("volume", "ls"), h.graven("df"))
	for _, a := range h.Agents() {
		h.awaitHealthy()
		h.verifyWithout(a.ID)
	}
	h.awaitHealthy()
	lost := h.volume().Parts[0].Copies[0].DaemonID
	h.killGateway()
	h.wipe(lost)
	h.addHost()
	h.addHost()
	h.serve()
	h.verify()
	h.graven("daemon", "rm", lost, "--lost")
	h.awaitHealthy(lost)
	h.graven("volume", "check", "v1")

	h.endGateway()
	h.graven("volume", "rm", "v1", "--yes")
	h.until("all copies are removed", func() bool {
		left, _ := filepath.Glob(filepath.Join(h.disk("*"), "copies", "*"))
		return len(left) == 0
	})
}

func TestPartsWithThreeCopiesSurviveTwoHosts(t *testing.T) {
	h := newSpreadSite(t, 3, fullest(), "--replicas", "5")
	h.write()
	h.awaitHealthy()
	for i, a := range h.Agents() {
		for _, b := range h.Agents()[:i] {
			if *partDisk >= 1024 {
				h.verifyWithout(a.ID, b.ID)
				h.awaitHealthy()
			}
		}
	}
	first := h.volume().Parts[0].Copies
	h.killGateway()
	h.wipe(first[0].DaemonID, first[1].DaemonID)
	h.serve()
	h.verify()
}

func TestPartsFollowTheCluster(t *testing.T) {
	h := newSpreadSite(t, 2, 0.4)
	backup := filepath.Join(h.Dir(), "yesterday")
	h.copyEtcd(backup)
	for _, srv := range h.Servers() {
		h.ok(srv.Ready(h.ctx()))
	}
	h.until("the disks are back", func() bool { return len(h.disks()) == 6 })
	h.write()

	added := h.addHost()
	h.graven("operator", "limits", "--grace", "3s")
	tolerance := max(0.05, 48/float64(*partDisk)) // a part has at least 32 MiB
	await.Within(t, 3*tendPatience, func() string { return h.graven("df") + h.graven("operator", "ls") }, func() bool {
		h.fio("--size=1M")
		h.fio("--verify_only", "--size=64M", "--rate=32m")
		var fills []float64
		for _, d := range h.show().daemons() {
			fills = append(fills, float64(d.Store.UsedBytes)/float64(d.Store.SizeBytes))
		}
		return isWithin(fills, tolerance)
	})
	t.Log(h.graven("df"), h.graven("operator", "ls"))
	drained := h.others(added)[0]
	h.graven("daemon", "drain", drained)
	h.awaitHealthy(drained)
	h.verify()

	parts := len(h.volume().Parts)
	h.restoreEtcd(backup)
	h.serve()
	h.awaitHealthy()
	if got := len(h.volume().Parts); got < parts {
		t.Errorf("%d of %d parts are known again", got, parts)
	}
	h.verify()
}

func TestPartsOnFullDisks(t *testing.T) {
	disk.Tool(t, "qemu-io")
	h := newSpreadSite(t, 2, 1.2)
	qemu := func(command string, args ...any) (string, error) {
		out, err := exec.CommandContext(t.Context(), "qemu-io", "-f", "raw", "-d", "unmap", "-c", fmt.Sprintf(command, args...), "nbd+unix:///?socket="+h.socket).CombinedOutput()
		return string(out), err
	}
	written := 0
	for ; ; written += 16 {
		if out, err := qemu("write -P 7 %dM 16M", written); err != nil {
			if !strings.Contains(out, "No space left") || float64(written) < fullest()*3*float64(*partDisk) {
				t.Fatalf("after %d MiB: %s\n%s\n%s", written, out, h.graven("df"), h.gateway.stderr())
			}
			break
		}
	}
	t.Log(written, h.graven("df"))
	if out, err := qemu("discard 0 %dM", written/2); err != nil {
		t.Fatal(out)
	}
	await.Within(t, tendPatience, h.gateway.stderr, func() bool { _, err := qemu("write -P 8 0 96M"); return err == nil })
	if out, err := qemu("read -P 7 %dM %[1]dM", written/2); err != nil {
		t.Fatal(out)
	}
}

func TestPartsStopTheLastRelease(t *testing.T) {
	h := newSpreadSite(t, 2, 0.15)
	old := releasedProgram(t, release.Last().Version)
	use := func(id, program string) {
		a := h.agentOf(id)
		h.ok(a.Stop())
		a.Use(program)
		h.ok(a.Start())
		h.until("the disks are back", func() bool { return len(h.disks()) == 6 })
	}
	h.write()
	h.graven("volume", "snapshot", "create", "v1@s")
	h.graven("volume", "create", "c1", "--from", "v1@s", "--capacity", "64MiB")
	socket := filepath.Join(t.TempDir(), "old")
	for _, args := range [][]string{
		{"serve", "v1", "--takeover", "--socket", socket}, {"serve", "c1", "--socket", socket}, {"check", "v1"}, {"check", "c1"},
	} {
		p := startProgram(t, nil, old, slices.Concat([]string{"volume"}, args, []string{"--api", h.api})...)
		if status := p.exit(t); status == 0 || !strings.Contains(p.stderr(), "upgrade it to 0.9.0") {
			t.Errorf("%s: exit status %d\n%s", args, status, p.stderr())
		}
	}
	for _, c := range h.volume().Parts[1].Copies {
		use(c.DaemonID, old)
	}
	h.verify()
	h.awaitHealthy()
	h.graven("volume", "check", "c1")
}

func TestRecoveryGivesUpALostPart(t *testing.T) {
	h := newSpreadSite(t, 2, 0.15)
	h.write()
	h.graven("volume", "snapshot", "create", "v1@s") // with its checkpoint, no open needs a segment
	h.endGateway()
	before := h.volume().Parts
	for _, c := range before[1].Copies {
		h.removeAll(filepath.Join(h.disk(c.DaemonID), "copies", c.CopyID))
	}
	if p := start(t, nil, "volume", "recover", "v1", "--api", h.api); p.exit(t) == 0 || len(h.volume().Parts) != len(before) {
		t.Fatalf("a part was given up without a confirmation:\n%s", p.stderr())
	}
	t.Log(h.graven("volume", "recover", "v1", "--yes"))
	if got := len(h.volume().Parts); got != len(before)-1 {
		t.Errorf("%d of %d parts are left", got, len(before))
	}
	h.serve()
	h.fio("--verify_only", "--size=16M")
	h.write()
	h.verify()
}

func TestRecoveryFindsAPartThatReturns(t *testing.T) {
	h := newSpreadSite(t, 2, 0.15)
	h.write()
	h.graven("volume", "snapshot", "create", "v1@s")
	h.endGateway()
	before, aside := h.volume().Parts, t.TempDir()
	move := func(rename func(onDisk, aside string) error) {
		for _, c := range before[1].Copies {
			h.ok(h.agentOf(c.DaemonID).Stop())
			h.ok(rename(filepath.Join(h.disk(c.DaemonID), "copies", c.CopyID), filepath.Join(aside, c.CopyID)))
			h.ok(h.agentOf(c.DaemonID).Start())
			h.until("the disks are back", func() bool { return len(h.disks()) == 6 })
		}
	}
	move(os.Rename)
	h.graven("volume", "recover", "v1", "--yes")
	if got := len(h.volume().Parts); got != len(before)-1 {
		t.Fatalf("%d of %d parts are left", got, len(before))
	}
	move(func(onDisk, aside string) error { return os.Rename(aside, onDisk) })
	h.until("the part is found", func() bool {
		t.Log(h.graven("volume", "recover", "v1", "--yes"))
		return len(h.volume().Parts) == len(before)
	})
	h.serve()
	h.verify()
	h.awaitHealthy()
}

// The large disk attracts copies, and fails while it gets them.
func TestLargeDiskFailsDuringBalance(t *testing.T) {
	h := newSpreadSite(t, 2, 0.3)
	h.write()
	large := h.addHostWith(16 * *partDisk)
	h.endGateway()
	h.serve("--copy-rate", "4MiB")
	h.graven("operator", "limits", "--grace", "3s")
	await.Within(t, 2*tendPatience, func() string { return h.graven("df") + h.graven("operator", "ls") }, func() bool {
		var complete []bool
		for _, p := range h.volume().Parts {
			for _, c := range p.Copies {
				if c.DaemonID == large {
					complete = append(complete, c.Complete)
				}
			}
		}
		return slices.Contains(complete, true) && slices.Contains(complete, false)
	})
	h.hide(large)
	h.verify()
	h.awaitHealthy(large)
	h.graven("volume", "check", "v1")
}
