package copies

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/format"
)

// stagedBytes is how much of its disk a crashed volume has written.
const stagedBytes = 30 << 20

// crashed is a volume whose gateway was killed while only stages had its last writes.
type crashed struct {
	*e2e.CopiesSite
	socket  string
	parts   int // how many it has at least, besides the first
	pattern int // of all written bytes
}

func (h *crashed) createPlain(name string) {
	h.Graven("volume", "create", name, "--size", "1GiB", "--capacity", "64MiB", "--store", "cluster://")
}

func (h *crashed) createEncryptedCloneInParts(name string) {
	keys := filepath.Join(h.T.TempDir(), "keys")
	e2e.Output(h.T, "graven", "master-key", "create", "default", "--dir", keys)
	for _, srv := range h.Servers() {
		h.OK(srv.Stop())
		srv.AddArgs("--part-size", "16MiB", "--master-keys", keys)
		h.OK(srv.Start())
		h.OK(srv.Ready(h.Ctx()))
	}
	h.StartAgent(true) // parts need more disks than copies
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 3 })
	h.createPlain("origin")
	h.Graven("volume", "snapshot", "create", "origin@s")
	h.Graven("volume", "create", name, "--from", "origin@s", "--capacity", "64MiB", "--encrypt")
	h.parts = 1
}

func newCrashed(t *testing.T, create func(h *crashed, name string)) *crashed {
	t.Helper()
	disk.Tool(t, "qemu-io")
	site := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.ShortLease, 0)}}
	h := &crashed{CopiesSite: site, socket: filepath.Join(t.TempDir(), "v1")}
	for i := range 3 {
		h.StartAgent(i < 2)
	}
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
	create(h, "v1")

	g := h.ServeAs("graven", "v1", h.socket)
	h.Until("the last write is staged", func() bool {
		h.pattern = h.pattern%255 + 1
		g.Must(fmt.Sprintf("write -P %d 0 %d", h.pattern, stagedBytes))
		file, _ := h.newestStage("*")
		return file != "" && len(h.Show().Volume("v1").Parts) >= h.parts
	})
	g.Process.Send(t, syscall.SIGKILL)
	g.Process.Exit(t)
	h.Until("the gateway is lost", func() bool { return slices.Contains(h.Alarms(), openapi.AlarmGatewayLost) })
	return h
}

// newestStage returns an agent's newest stage, or "". The agent "*" stands for all.
func (h *crashed) newestStage(agent string) (file string, content []byte) {
	all, err := filepath.Glob(filepath.Join(h.Disk(agent), "copies", "*", "*", "t", "*"))
	h.OK(err)
	if len(all) == 0 {
		return "", nil
	}
	file = slices.MaxFunc(all, func(a, b string) int { return cmp.Compare(filepath.Base(a), filepath.Base(b)) })
	content, _ = os.ReadFile(file) // a running gateway may have deleted it
	return file, content
}

func (h *crashed) damageStage(agent string) {
	file, content := h.newestStage(agent)
	content[format.FrontSize(format.Version2, format.KindSegment, format.MaxBlocks)] ^= 1 // in its first block
	h.OK(os.WriteFile(file, content, 0o600))
}

// serveAndWait starts a gateway that has to wait. The returned function waits until the volume is open.
func (h *crashed) serveAndWait() (opened func() *e2e.Gateway) {
	p := e2e.Start(h.T, nil, "volume", "serve", "v1", "--api", h.API, "--socket", h.socket, "-o", "json")
	h.awaitAlarm(true)
	return func() *e2e.Gateway { return &e2e.Gateway{T: h.T, Process: p, URI: p.Await(h.T, `"uri": "(.*)"`)[1]} }
}

func (h *crashed) awaitAlarm(want bool) {
	h.T.Helper()
	h.Until(fmt.Sprint("the alarm about damage is ", want), func() bool {
		return slices.Contains(h.Alarms(), openapi.AlarmVolumeDamaged) == want
	})
}

func (h *crashed) wantCheckFails() {
	h.T.Helper()
	p := e2e.Start(h.T, nil, "volume", "check", "v1", "--api", h.API, "-o", "json")
	status := p.Exit(h.T)
	var result struct{ Damaged []any }
	if err := json.Unmarshal([]byte(p.Stdout()), &result); err != nil || status != 1 || len(result.Damaged) == 0 {
		h.T.Fatalf("check ends with %d, want 1 and damaged objects: %s%s", status, p.Stdout(), p.Stderr())
	}
}

// badBlocks counts the blocks in a range that can't be read.
func (h *crashed) badBlocks(g *e2e.Gateway, first, blocks int) int {
	where := fmt.Sprintf("%d %d", first*format.BlockSize, blocks*format.BlockSize)
	if _, err := g.IO("read " + where); err == nil {
		g.Must(fmt.Sprintf("read -P %d %s", h.pattern, where))
		return 0
	}
	if blocks == 1 {
		return 1
	}
	return h.badBlocks(g, first, blocks/2) + h.badBlocks(g, first+blocks/2, blocks-blocks/2)
}

func (h *crashed) wantBadBlocks(g *e2e.Gateway, want int) {
	h.T.Helper()
	if got := h.badBlocks(g, 0, stagedBytes/format.BlockSize); got != want {
		h.T.Errorf("%d blocks can't be read, want %d", got, want)
	}
}

func TestDamagedStageAndLostHost(t *testing.T) {
	e2e.Long(t)
	newCrashed(t, (*crashed).createPlain).loseHostAndBlock()
}

func TestDamagedStageOfAnEncryptedCloneInParts(t *testing.T) {
	e2e.Long(t)
	newCrashed(t, (*crashed).createEncryptedCloneInParts).loseHostAndBlock()
}

func (h *crashed) loseHostAndBlock() {
	newest, _ := h.newestStage("*")
	holders := slices.DeleteFunc(h.Disks(), func(agent string) bool {
		file, _ := h.newestStage(agent)
		return filepath.Base(file) != filepath.Base(newest)
	})
	h.OK(h.Agent(holders[1]).Kill())
	h.damageStage(holders[0])
	opened := h.serveAndWait()
	h.wantCheckFails()

	h.Graven("daemon", "rm", holders[1], "--lost")
	h.wantBadBlocks(opened(), 1)
	h.awaitAlarm(true)
	h.wantCheckFails()
}

func TestDamagedStageOfAnIdleVolume(t *testing.T) {
	e2e.Long(t)
	h := newCrashed(t, (*crashed).createPlain)
	h.OK(h.Agent("d2").Kill())
	h.damageStage("d1")
	h.wantCheckFails()
	h.awaitAlarm(true)

	h.Graven("volume", "recover", "v1", "--yes")
	if entries := h.Journal("data-loss-accepted"); len(entries) != 1 {
		t.Errorf("the journal has %+v, want one accepted loss", entries)
	}
	h.OK(h.Agent("d2").Start())
	h.wantBadBlocks(h.ServeAs("graven", "v1", h.socket), 1)
}

// The copy with the damaged stage must not pass it to the copy whose stage is away.
func TestMissingStageReturns(t *testing.T) {
	e2e.Long(t)
	h := newCrashed(t, (*crashed).createPlain)
	h.damageStage("d1")
	file, content := h.newestStage("d2")
	h.OK(os.Remove(file))
	opened := h.serveAndWait()
	h.wantCheckFails()

	h.OK(os.WriteFile(file, content, 0o600))
	h.wantBadBlocks(opened(), 0)
	h.awaitAlarm(false)
	h.Graven("volume", "check", "v1")
}

func TestMissingStageIsFoundByAnAgentsCheck(t *testing.T) {
	e2e.Long(t)
	h := newCrashed(t, (*crashed).createPlain)
	for _, agent := range h.Disks() {
		file, _ := h.newestStage(agent)
		h.OK(os.Remove(file))
	}
	h.Graven("volume", "check", "v1", "--no-wait")
	h.awaitAlarm(true)
}
