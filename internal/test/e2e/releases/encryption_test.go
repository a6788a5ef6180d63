package releases

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/openapi"
)

// No program of 0.9.0 disturbs an encrypted volume, reads its ciphertext as a disk, or creates it as a plain volume.
func TestEncryptionBesideReleased(t *testing.T) {
	e2e.Long(t)
	old, c, dir := e2e.ReleasedProgram(t, e2e.BeforeStages), e2e.VolumeCluster(t, e2e.LongLease), t.TempDir()
	refused := func(program, text string, args ...string) {
		t.Helper()
		p := e2e.StartProgram(t, nil, program, append(args, "--api", c.API)...)
		if status := p.Exit(t); status == 0 || !strings.Contains(p.Stderr(), text) {
			t.Errorf("%s: exit status %d\n%s", p.Name, status, p.Stderr())
		}
	}
	create := func(more ...string) []string {
		return append([]string{
			"volume", "create", "--size=1MiB", "--capacity=64MiB", "--encrypt", "--store", t.TempDir(), "--api",
			c.API,
		}, more...)
	}
	e2e.Must(t, create("v1")...)
	g := c.ServeVolume(t, "v1")
	g.Must("write -P 1 0 64k")
	epoch := c.Volume("v1").Log.Epoch
	refused(old, "upgrade it to 0.10.0", "volume", "serve", "v1", "--takeover", "--socket", dir+"/s")
	refused(old, "upgrade it to 0.10.0", "volume", "serve", "v1", "--takeover", "--socket", dir+"/s", "--hostname=b")
	if g.Must("write -P 2 0 4k", "read -P 1 4k 60k"); c.Volume("v1").Log.Epoch != epoch {
		t.Error("the gateway was fenced")
	}
	e2e.Must(t, "volume", "snapshot", "create", "v1@s", "--api", c.API)
	g.Stop()
	refused(old, "", "volume", "export", "v1@s")

	job := e2e.Decoded[openapi.Job](t, e2e.Must(t, create("v2", "--no-wait", "-o", "json")...))
	refused(old, "its owner has left it out", "job", "wait", job.JobID)

	e2e.StartProgram(t, nil, old, "agent", "--id=old", "--dir", dir+"/old", "--pool-size", e2e.SmallPool, "--api",
		c.API)
	c.AwaitState("old", openapi.DaemonUp)
	refused("graven", "needs 0.10.0 or later on all agents", create("v3")...)
}
