package copies

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/volume/format"
)

// newWritten returns a served volume whose log has several acknowledged writes.
func newWritten(t *testing.T, serveFlags ...string) (*crashed, *e2e.Gateway) {
	e2e.Long(t)
	disk.Tool(t, "qemu-io")
	site := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.ShortLease, 0)}}
	h := &crashed{CopiesSite: site, socket: filepath.Join(t.TempDir(), "v1")}
	for range 3 {
		h.StartAgent(true)
	}
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 3 })
	h.createPlain("v1")
	g := h.ServeAs("graven", "v1", h.socket, append(serveFlags, "--no-deferral")...)
	g.Must("write -P 0xa7 0 4k", "write -P 1 4k 4k", "write -P 2 8k 4k", "write -P 3 12k 4k")
	return h, g
}

// damagePools changes a bit wherever a pool has the content, while the agents are down.
func (h *crashed) damagePools(content []byte, agents ...string) {
	for _, a := range h.Agents() {
		h.OK(a.Kill())
	}
	for _, id := range agents {
		pool, err := os.ReadFile(h.Agent(id).Pool)
		h.OK(err)
		spoiled := bytes.Clone(content)
		spoiled[len(spoiled)/2] ^= 1
		if !bytes.Contains(pool, content) {
			h.T.Fatalf("the pool of %s lacks the record", id)
		}
		h.OK(os.WriteFile(h.Agent(id).Pool, bytes.ReplaceAll(pool, content, spoiled), 0o600))
	}
}

func (h *crashed) crashAndDamage(g *e2e.Gateway, agents ...string) {
	g.Process.Send(h.T, syscall.SIGKILL)
	g.Process.Exit(h.T)
	h.damagePools(bytes.Repeat([]byte{0xa7}, format.BlockSize), agents...)
}

func (h *crashed) startAgents(ids ...string) {
	for _, id := range ids {
		h.OK(h.Agent(id).Start())
	}
}

func (h *crashed) startServing() *e2e.Process {
	return e2e.Start(h.T, nil, "volume", "serve", "v1", "--api", h.API, "--socket", h.socket)
}

func TestCheckFindsAWriteDamagedInAllReplicas(t *testing.T) {
	h, g := newWritten(t)
	h.crashAndDamage(g, "d1", "d2", "d3")
	h.startAgents("d1", "d2", "d3")
	h.Up()
	h.wantCheckFails()

	h.Graven("volume", "recover", "v1", "--yes")
	h.Graven("volume", "check", "v1")
}

func TestCheckFindsTheDamagedLogOfAClosedVolume(t *testing.T) {
	h, g := newWritten(t)
	g.Stop()
	id := uuid.MustParse(h.Show().Volume("v1").Stores[0].StoreID)
	h.damagePools(id[:], "d1", "d2", "d3") // each head has it
	h.startAgents("d1", "d2", "d3")
	h.Up()
	h.wantCheckFails()
}

func TestServeNamesAWriteDamagedInAllReplicas(t *testing.T) {
	h, g := newWritten(t)
	h.crashAndDamage(g, "d1", "d2", "d3")
	h.startAgents("d1", "d2", "d3")
	h.Up()
	p := h.startServing()
	h.Until("the gateway names the remedy", func() bool { return strings.Contains(p.Stderr(), "volume recover v1") })
	if status := p.Exit(t); status != 1 || !strings.Contains(p.Stderr(), "damaged") {
		t.Errorf("serve ends with %d, want 1 and the damage: %s", status, p.Stderr())
	}
}

func TestServeWaitsForTheOnlyIntactReplica(t *testing.T) {
	h, g := newWritten(t)
	h.crashAndDamage(g, "d1", "d2")
	h.startAgents("d1", "d2")
	p := h.startServing()
	h.Until("the gateway names the damage", func() bool { return strings.Contains(p.Stderr(), "damaged") })

	h.startAgents("d3")
	p.Await(t, "is ready at")
	(&e2e.Gateway{T: t, Process: p, URI: "nbd+unix:///v1?socket=" + h.socket}).Must("read -P 0xa7 0 4k")
	h.Graven("volume", "check", "v1")
}

// The agents have not read the records since, and the lease of the dead gateway, on another host, still lasts.
func TestCheckRightAfterACrashReadsTheLog(t *testing.T) {
	h, g := newWritten(t, "--hostname", "elsewhere")
	for _, a := range h.Agents() {
		var at int
		h.Until("each pool has the record", func() bool {
			content, err := os.ReadFile(a.Pool)
			h.OK(err)
			at = bytes.Index(content, bytes.Repeat([]byte{0xa7}, format.BlockSize))
			return at >= 0
		})
		pool, err := os.OpenFile(a.Pool, os.O_WRONLY, 0)
		h.OK(err)
		_, err = pool.WriteAt([]byte{0}, int64(at))
		h.OK(errors.Join(err, pool.Close()))
	}
	g.Process.Send(t, syscall.SIGKILL)
	g.Process.Exit(t)
	h.wantCheckFails()
}

func TestCheckFailsWhileACopyIsDown(t *testing.T) {
	h, g := newWritten(t)
	g.Stop()
	down := h.Copies("v1")[0].DaemonID
	h.OK(h.Agent(down).Kill())
	e2e.IdleSite{CopiesSite: h.CopiesSite}.Fails("the copy on "+down+" was not read", "volume", "check", "v1")
}
