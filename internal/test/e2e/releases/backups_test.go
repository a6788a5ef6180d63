package releases

import (
	"bytes"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/e2e"
	"github.com/gravenio/graven/openapi"
)

// A policy works with a gateway and an agent of 0.9.0. No program of that release changes a standby.
func TestBackupsBesideReleased(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds an earlier release")
	}
	e2e.Install(t)
	old, socket := e2e.ReleasedProgram(t, e2e.BeforeStages), filepath.Join(t.TempDir(), "v1")
	t.Setenv("GRAVEN_TARGETS", t.TempDir())
	e2e.Must(t, "target", "init", "offsite", t.TempDir())
	h := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.LongLease, 0)}}
	for i := range 3 {
		h.StartAgent(i > 0)
	}
	h.Up()
	d3 := h.Agent("d3")
	h.OK(d3.Stop())
	d3.Use(old)
	h.OK(d3.Start())
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 2 })
	h.Graven("volume", "create", "v1", "--size=4MiB", "--capacity=64MiB", "--store=cluster://")
	g := h.ServeAs(old, "v1", socket)
	g.Must("write -P 1 0 4M")
	h.Graven("policy", "set", "p", "--every=5s", "--keep-last=1", "--backup=offsite")
	h.Graven("volume", "set", "v1", "--policy=p")
	h.Until("a backup", func() bool { return len(e2e.Shown[openapi.BackupList](h.Site, "backup", "ls").Items) > 0 })
	disk := bytes.Repeat([]byte{1}, 4<<20)
	e2e.Compare(t, []byte(e2e.Must(t, "backup", "restore", "v1", "--out=-", "--api", h.API)), disk)
	h.Graven("volume", "set", "v1", "--policy=none")
	g.Stop()

	h.Graven("volume", "snapshot", "create", "v1@s")
	h.Graven("volume", "demote", "v1", "--target=offsite")
	for _, line := range []string{
		"serve v1 --takeover --socket " + socket, "snapshot rollback v1@s --yes", "resize v1 8MiB",
	} {
		p := e2e.StartProgram(t, nil, old, strings.Fields("--api "+h.API+" volume "+line)...)
		if status := p.Exit(t); status == 0 || !strings.Contains(p.Stderr(), "is a standby") {
			t.Errorf("%s: exit status %d\n%s", line, status, p.Stderr())
		}
	}
	h.RefusesKey(h.Servers()[1], old, h.Show().Volume("v1").VolumeID)
}

// A server or an agent of 0.10.0 prevents the new settings of policies. Its gateway freezes nothing, and its command
// restores the backups that have them.
func TestNewPoliciesBeside0100(t *testing.T) {
	if testing.Short() {
		t.Skip("it builds an earlier release")
	}
	e2e.Install(t)
	old := e2e.ReleasedProgram(t, "0.10.0")
	t.Setenv("GRAVEN_TARGETS", t.TempDir())
	e2e.Must(t, "target", "init", "offsite", t.TempDir())
	h := &e2e.CopiesSite{VolumeSite: &e2e.VolumeSite{Site: e2e.NewSite(t, e2e.LongLease, 0)}}
	for range 3 {
		h.StartAgent(true)
	}
	h.Up()
	h.Until("the disks are known", func() bool { return len(h.Disks()) == 3 })
	h.Graven("volume", "create", "v1", "--size=4MiB", "--capacity=64MiB", "--store=cluster://", "--claim=a/b")
	g := h.ServeAs(old, "v1", filepath.Join(t.TempDir(), "v1"))
	g.Must("write -P 1 0 4M")

	set := strings.Fields("policy set p --every=5s --keep-last=3 --backup=offsite --default --freeze --verify=5s")
	restartAs(h.Site, h.Agent("d3"), old)
	e2e.IdleSite{CopiesSite: h}.Fails("first upgrade agent d3", set...)
	restartAs(h.Site, h.Agent("d3"), "graven")
	h.Graven(set...)
	h.Until("a verified backup", func() bool {
		p := h.Show().Volume("v1").Protection
		return len(p.Backups) > 0 && p.Backups[0].VerifiedAt != nil
	})
	if b := e2e.Shown[openapi.BackupList](h.Site, "backup", "ls").Items[0]; b.Frozen {
		t.Errorf("the backup %s is marked as frozen", b.Snapshot)
	}
	p := e2e.StartProgram(t, nil, old, "backup", "restore", "v1", "--out=-", "--api", h.API)
	p.Exit(t)
	e2e.Compare(t, []byte(p.Stdout()), bytes.Repeat([]byte{1}, 4<<20))
}
