package copies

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
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/nbdload"
)

var partDisk = flag.Int("partdisk", 256, "MiB of each store disk in the tests of parts")

// spreadSite has six agents with small disks, and a volume that is larger than any of them.
type spreadSite struct {
	*e2e.CopiesSite
	mib int // that fio writes
}

// newSpreadSite returns a served, empty volume. fill is the share of the raw space that write will use.
func newSpreadSite(t *testing.T, lease time.Duration, copies int, fill float64, create ...string) *spreadSite {
	t.Helper()
	h := newIdleSpreadSite(t, lease, copies, fill, create...)
	h.Serve()
	return h
}

func newIdleSpreadSite(t *testing.T, lease time.Duration, copies int, fill float64, create ...string) *spreadSite {
	t.Helper()
	h := newEmptySpreadSite(t, lease, int(float64(6**partDisk)*fill/float64(copies)))
	for range 6 {
		h.addHost()
	}
	h.Graven(append([]string{"volume", "create", "v1", "--size", fmt.Sprint(h.mib, "MiB"), "--capacity", "64MiB", "--copies", fmt.Sprint(copies)}, create...)...)
	return h
}

// newEmptySpreadSite has no agents yet.
func newEmptySpreadSite(t *testing.T, lease time.Duration, mib int) *spreadSite {
	t.Helper()
	e2e.Long(t)
	disk.Tool(t, "fio")
	return &spreadSite{
		&e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, lease, 0), Program: "graven", Load: &nbdload.Load{Socket: filepath.Join(t.TempDir(), "s")}, Flags: []string{"--replace-after", "5s", "--log-level", "info"}}},
		mib,
	}
}

func (h *spreadSite) addHost() string { h.T.Helper(); return h.addHostWith(*partDisk) }

func (h *spreadSite) addHostWith(mib int) string {
	h.T.Helper()
	id := h.StartAgent(true, "--store-size", fmt.Sprint(mib, "MiB")).ID
	h.Until("the disk is known", func() bool { return slices.Contains(h.Disks(), id) })
	return id
}

func (h *spreadSite) fio(more ...string) {
	h.T.Helper()
	args := []string{
		"--name=parts", "--ioengine=nbd", "--uri=nbd+unix:///?socket=" + h.Socket, "--rw=write", "--bs=256k", "--iodepth=4",
		fmt.Sprintf("--size=%dM", h.mib), "--verify=crc32c", "--verify_state_save=0",
	}
	ctx, cancel := context.WithTimeout(h.T.Context(), e2e.TendPatience)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "fio", append(args, more...)...).CombinedOutput(); err != nil {
		h.T.Fatalf("fio: %v\n%s\n%s\n%s", err, out, h.Graven("df"), h.Gateway.Stderr())
	}
}

func (h *spreadSite) write() { h.T.Helper(); h.fio("--do_verify=0") }

func (h *spreadSite) verify() { h.T.Helper(); h.fio("--verify_only") }

func (h *spreadSite) volume() openapi.Volume {
	return h.Show().Volume("v1")
}

// awaitHealthy returns when each part has exactly its wanted copies, and none of them on these daemons.
func (h *spreadSite) awaitHealthy(without ...string) {
	h.T.Helper()
	await.Within(h.T, e2e.TendPatience, func() string {
		return h.Graven("volume", "show", "v1", "--parts") + h.Graven("df") + h.Gateway.Stderr()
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
	h.T.Helper()
	for _, id := range ids {
		h.OK(h.Agent(id).Kill())
		h.RemoveAll(filepath.Dir(h.Disk(id)))
	}
}

// verifyWithout reads the volume with a new gateway, while these hosts are gone.
func (h *spreadSite) verifyWithout(ids ...string) {
	h.T.Helper()
	h.EndGateway()
	for _, id := range ids {
		h.OK(h.Agent(id).Kill())
		show := h.Hide(id)
		defer func() {
			show()
			h.OK(h.Agent(id).Start())
			h.Until("the disk is back", func() bool { return slices.Contains(h.Disks(), id) })
		}()
	}
	h.Serve("--replace-after", "1h")
	h.verify()
}

// fullest is the share of the raw space that a test can fill: small disks have a larger reserve.
func fullest() float64 { return min(5.0/6, 0.95-100/float64(*partDisk)) }

func TestVolumeLargerThanADisk(t *testing.T) {
	h := newSpreadSite(t, e2e.ShortLease, 2, fullest())
	h.write()
	t.Log(h.Graven("volume", "show", "v1"), h.Graven("volume", "ls"), h.Graven("df"))
	for _, a := range h.Agents() {
		h.awaitHealthy()
		h.verifyWithout(a.ID)
	}
	h.awaitHealthy()
	lost := h.volume().Parts[0].Copies[0].DaemonID
	h.KillGateway()
	h.wipe(lost)
	h.addHost()
	h.addHost()
	h.Serve()
	h.verify()
	h.Until("the lost daemon is down", func() bool { return h.Show().Daemon(lost).State == openapi.DaemonDown })
	h.Graven("daemon", "rm", lost, "--lost")
	h.awaitHealthy(lost)
	h.Graven("volume", "check", "v1")

	h.EndGateway()
	h.Graven("volume", "rm", "v1", "--yes")
	h.Until("all copies are removed", func() bool {
		left, _ := filepath.Glob(filepath.Join(h.Disk("*"), "copies", "*"))
		return len(left) == 0
	})
}

func TestPartsWithThreeCopiesSurviveTwoHosts(t *testing.T) {
	h := newSpreadSite(t, e2e.ShortLease, 3, fullest(), "--replicas", "5")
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
	h.KillGateway()
	h.wipe(first[0].DaemonID, first[1].DaemonID)
	h.Serve()
	h.verify()
}

func TestPartsFollowTheCluster(t *testing.T) {
	h := newSpreadSite(t, e2e.ShortLease, 2, 0.4)
	backup := filepath.Join(h.Dir(), "yesterday")
	h.CopyEtcd(backup)
	for _, srv := range h.Servers() {
		h.OK(srv.Ready(h.Ctx()))
	}
	h.Until("the disks are back", func() bool { return len(h.Disks()) == 6 })
	h.write()

	added := h.addHost()
	h.Graven("operator", "limits", "--grace", "3s")
	tolerance := max(0.05, 48/float64(*partDisk)) // a part has at least 32 MiB
	await.Within(t, 3*e2e.TendPatience, func() string { return h.Graven("df") + h.Graven("operator", "ls") }, func() bool {
		h.fio("--size=1M")
		h.fio("--verify_only", "--size=64M", "--rate=32m")
		var fills []float64
		for _, d := range h.Show().Daemons() {
			fills = append(fills, float64(d.Store.UsedBytes)/float64(d.Store.SizeBytes))
		}
		return isWithin(fills, tolerance)
	})
	t.Log(h.Graven("df"), h.Graven("operator", "ls"))
	drained := h.Others(added)[0]
	h.Graven("daemon", "drain", drained)
	h.awaitHealthy(drained)
	h.verify()

	parts := len(h.volume().Parts)
	h.RestoreEtcd(backup)
	h.Serve()
	h.awaitHealthy()
	if got := len(h.volume().Parts); got < parts {
		t.Errorf("%d of %d parts are known again", got, parts)
	}
	h.verify()
}

func TestPartsOnFullDisks(t *testing.T) {
	disk.Tool(t, "qemu-io")
	h := newSpreadSite(t, e2e.LongLease, 2, 1.2)
	qemu := func(command string, args ...any) (string, error) {
		out, err := exec.CommandContext(t.Context(), "qemu-io", "-f", "raw", "-d", "unmap", "-c", fmt.Sprintf(command, args...), "nbd+unix:///?socket="+h.Socket).CombinedOutput()
		return string(out), err
	}
	written := 0
	for ; ; written += 16 {
		if out, err := qemu("write -P 7 %dM 16M", written); err != nil {
			if !strings.Contains(out, "No space left") || float64(written) < fullest()*3*float64(*partDisk) {
				t.Fatalf("after %d MiB: %s\n%s\n%s", written, out, h.Graven("df"), h.Gateway.Stderr())
			}
			break
		}
	}
	t.Log(written, h.Graven("df"))
	if out, err := qemu("discard 0 %dM", written/2); err != nil {
		t.Fatal(out)
	}
	await.Within(t, e2e.TendPatience, h.Gateway.Stderr, func() bool { _, err := qemu("write -P 8 0 96M"); return err == nil })
	if out, err := qemu("read -P 7 %dM %[1]dM", written/2); err != nil {
		t.Fatal(out)
	}
}

// A recovery gives up a part that is away, and finds it when it returns. Then a part is lost permanently.
func TestRecoveryOfALostPart(t *testing.T) {
	h := newSpreadSite(t, e2e.ShortLease, 2, 0.15)
	h.write()
	h.Graven("volume", "snapshot", "create", "v1@s") // with its checkpoint, no open needs a segment
	h.EndGateway()
	before, aside := h.volume().Parts, t.TempDir()
	move := func(rename func(onDisk, aside string) error) {
		for _, c := range before[1].Copies {
			h.OK(h.Agent(c.DaemonID).Stop())
			h.OK(rename(filepath.Join(h.Disk(c.DaemonID), "copies", c.CopyID), filepath.Join(aside, c.CopyID)))
			h.OK(h.Agent(c.DaemonID).Start())
			h.Until("the disks are back", func() bool { return len(h.Disks()) == 6 })
		}
	}
	move(os.Rename)
	h.Graven("volume", "recover", "v1", "--yes")
	if got := len(h.volume().Parts); got != len(before)-1 {
		t.Fatalf("%d of %d parts are left", got, len(before))
	}
	move(func(onDisk, aside string) error { return os.Rename(aside, onDisk) })
	h.Until("the part is found", func() bool {
		t.Log(h.Graven("volume", "recover", "v1", "--yes"))
		return len(h.volume().Parts) == len(before)
	})
	h.Serve()
	h.verify()
	h.awaitHealthy()

	h.EndGateway()
	before = h.volume().Parts
	for _, c := range before[1].Copies {
		h.RemoveAll(filepath.Join(h.Disk(c.DaemonID), "copies", c.CopyID))
	}
	if p := e2e.Start(t, nil, "volume", "recover", "v1", "--api", h.API); p.Exit(t) == 0 || len(h.volume().Parts) != len(before) {
		t.Fatalf("a part was given up without a confirmation:\n%s", p.Stderr())
	}
	t.Log(h.Graven("volume", "recover", "v1", "--yes"))
	if got := len(h.volume().Parts); got != len(before)-1 {
		t.Errorf("%d of %d parts are left", got, len(before))
	}
	h.Serve()
	h.fio("--verify_only", "--size=16M")
	h.write()
	h.verify()
}

// The large disk attracts copies, and fails while it gets them.
func TestLargeDiskFailsDuringBalance(t *testing.T) {
	h := newSpreadSite(t, e2e.ShortLease, 2, 0.3)
	h.write()
	large := h.addHostWith(16 * *partDisk)
	h.EndGateway()
	h.Serve("--copy-rate", "4MiB")
	h.Graven("operator", "limits", "--grace", "3s")
	await.Within(t, 2*e2e.TendPatience, func() string { return h.Graven("df") + h.Graven("operator", "ls") }, func() bool {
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
	h.Hide(large)
	h.verify()
	h.awaitHealthy(large)
	h.Graven("volume", "check", "v1")
}
