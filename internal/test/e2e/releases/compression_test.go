package releases

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/openapi"
)

// A server, an agent or a gateway of 0.11.0 prevents compression. Afterwards, that release is refused before it fences
// the volume's gateway, and still uses other volumes.
func TestCompressionBeside0110(t *testing.T) {
	e2e.Long(t)
	old := e2e.ReleasedProgram(t, "0.11.0")
	h := e2e.IdleSite{CopiesSite: e2e.NewCopiesSiteServedBy(t, old, e2e.LongLease, 3, 3)}
	set, server := []string{"volume", "set", "v1", "--compress"}, h.Servers()[0]
	h.PutObjects()
	h.Fails("its gateway is older than 0.12.0", set...)
	restartAs(h.Site, h.Agent("d3"), old)
	h.Fails("first upgrade agent d3", set...)
	restartAs(h.Site, h.Agent("d3"), "graven")
	h.Serves(server, old) // no refusal has ruled that out
	h.Fails("compress", set...)
	h.Serves(server, "graven")
	h.Up()

	h.Gateway.Send(t, syscall.SIGTERM)
	h.Gateway.Exit(t)
	h.Graven(set...)
	h.Program = "graven"
	h.Serve()
	h.PutObjects()
	h.Graven("volume", "compact", "v1")
	before := h.Show().Volume("v1")
	if before.Report.Compression.SavedBytes == 0 {
		t.Errorf("nothing is compressed: %+v", before.Report)
	}

	for _, args := range [][]string{{"serve", "v1", "--takeover", "--socket", t.TempDir() + "/s"}, {"check", "v1"}} {
		p := e2e.StartProgram(t, nil, old, append(append([]string{"volume"}, args...), "--api", h.API)...)
		if status := p.Exit(t); status == 0 || !strings.Contains(p.Stderr(), "may have compressed data") {
			t.Errorf("%s of 0.11.0 has ended with %d: %s", args[0], status, p.Stderr())
		}
	}
	if now := h.Show().Volume("v1"); now.Log.Epoch != before.Log.Epoch {
		t.Errorf("the log's epoch has risen from %d to %d", before.Log.Epoch, now.Log.Epoch)
	}
	e2e.Output(t, old, "volume", "create", "v2", "--size", "8MiB", "--capacity", "64MiB", "--api", h.API)
	e2e.Output(t, old, "volume", "snapshot", "create", "v2@s", "--api", h.API)
	h.KillGateway()
	h.Serve()
	h.CompareStored()
}

// Programs of 0.11.0 use the plain clones of a volume that is compressed later. If the cluster compresses new volumes,
// they can create and delete these, but not open them.
func TestClientsOf0110BesideCompressedVolumes(t *testing.T) {
	e2e.Long(t)
	old, h := e2e.ReleasedProgram(t, "0.11.0"), e2e.NewIdleSite(t, e2e.LongLease)
	image := filepath.Join(t.TempDir(), "image")
	h.OK(os.WriteFile(image, bytes.Repeat([]byte{1}, 32<<20), 0o600))
	run := func(args ...string) {
		t.Helper()
		p := e2e.StartProgram(t, nil, old, append(append([]string{"volume"}, args...), "--api", h.API)...)
		if status := p.Exit(t); status != 0 {
			t.Errorf("%s of 0.11.0 has ended with %d: %s", args, status, p.Stderr())
		}
	}

	h.Written("origin", 1<<20)
	h.Graven("volume", "snapshot", "create", "origin@s")
	for _, clone := range []string{"c1", "c2"} {
		h.Graven("volume", "clone", "origin@s", clone, "--capacity", "64MiB")
	}
	run("snapshot", "create", "c1@s")
	h.Graven("volume", "set", "origin", "--compress")
	h.Graven("volume", "import", "origin", image, "--yes")
	run("snapshot", "create", "c1@t")
	run("snapshot", "create", "c2@s")
	run("check", "c1")
	h.Graven("volume", "rm", "origin", "--snapshots", "--yes")
	run("snapshot", "create", "c1@u")
	run("flatten", "c2")
	run("rm", "c2", "--snapshots", "--yes")
	run("rm", "c1", "--snapshots", "--yes")

	for _, server := range h.Servers() {
		server.AddArgs("--compress-volumes")
		h.Serves(server, "graven")
	}
	run("create", "v1", "--size", "32MiB", "--capacity", "64MiB", "--store", "cluster://")
	p := e2e.StartProgram(t, nil, old, "volume", "import", "v1", image, "--yes", "--api", h.API)
	if p.Exit(t) == 0 || !strings.Contains(p.Stderr(), "upgrade it to 0.12.0") {
		t.Errorf("import of 0.11.0: %s", p.Stderr())
	}
	run("rm", "v1", "--yes")
}

// A job leaves a clone's disk to its first gateway, which makes it from the origin's newest checkpoint.
func TestClientOf0110OpensACloneFirst(t *testing.T) {
	e2e.Long(t)
	old, h := e2e.ReleasedProgram(t, "0.11.0"), e2e.NewIdleSite(t, e2e.LongLease)
	image := filepath.Join(t.TempDir(), "image")
	h.OK(os.WriteFile(image, make([]byte, 32<<20), 0o600))
	opens := func(clone string) (bool, string) {
		p := e2e.StartProgram(t, nil, old, "volume", "import", clone, image, "--yes", "--api", h.API)
		return p.Exit(t) == 0, p.Stderr()
	}
	want := h.Written("origin", 1<<20)
	h.Graven("volume", "snapshot", "create", "origin@s")
	for _, clone := range []string{"c1", "c2"} {
		out := h.Graven("volume", "clone", "origin@s", clone, "--capacity", "64MiB", "--no-wait", "-o", "json")
		job, err := apicall.Decoded[openapi.Job]([]byte(out))
		h.OK(err)
		h.Graven("job", "wait", job.JobID)
	}
	if ok, said := opens("c1"); !ok {
		t.Errorf("before the compression: %s", said)
	}

	h.Graven("volume", "set", "origin", "--compress")
	h.Overwrite("origin", 2<<20)
	if ok, said := opens("c2"); ok || !strings.Contains(said, "written by a newer version") {
		t.Errorf("after the compression: %s", said)
	}
	h.Has("c2", want)
	if ok, said := opens("c2"); !ok {
		t.Errorf("after the clone's first open: %s", said)
	}
}
