package volumecmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// clusterID returns as much of the ID as lists and errors show.
func (s *site) clusterID() string {
	status, err := apicall.Answer[openapi.Status](s.api.GetStatusWithResponse(s.t.Context()))
	s.ok(nil, err)
	return status.ClusterID[:8]
}

func TestRestoreAfterAFailoverTakesNoStaleDisk(t *testing.T) {
	t.Parallel()
	former := newSite(t, nil)
	second, fresh := newSite(t, former), newSite(t, former)
	former.create("v", "a", "")
	former.run("backup create v")
	second.run("backup restore v --to v --standby")
	second.run("volume promote v --force")
	second.write("v", "b")
	second.run("backup create v")
	nextSecond(t)
	former.run("backup create v") // its site has returned, without a guest

	fresh.restores("backup restore --all", "[{v failed}]")
	fresh.fails("backup restore v --to copy", "several sites have written it")
	fresh.fails("backup restore --all --dry-run", "cluster "+second.clusterID())
	fresh.restores("backup restore --all --of-cluster "+second.clusterID(), "[{v restored}]")
	fresh.holds("v", "b")
	fresh.run("backup restore " + second.find("v").VolumeID + " --to copy")
	fresh.holds("copy", "b")
}

// splitSites returns two sites that have both written v since a failover, which only the first site has noticed.
func splitSites(t *testing.T) (first, second *site) {
	t.Helper()
	first = newSite(t, nil)
	second = newSite(t, first)
	first.create("v", "a", "")
	first.run("backup create v")
	second.run("backup restore v --to v --standby")
	second.run("volume promote v --force")
	second.write("v", "x")
	first.write("v", "b")
	first.run("backup create v")
	return first, second
}

func TestRepeatedFailoverNeedsAChoice(t *testing.T) {
	t.Parallel()
	_, second := splitSites(t)
	choices := []string{"--all --force", "v --force", "--all", "v"}
	for _, choice := range choices {
		second.fails("volume promote "+choice, "--of-cluster this")
	}
	for _, choice := range choices {
		second.run("volume promote " + choice + " --of-cluster this")
	}
	second.run("volume promote v") // the choice has ended the split
	second.holds("v", "x")
}

func TestSiteThatGivesWayGetsTheOtherSitesDisk(t *testing.T) {
	t.Parallel()
	_, second := splitSites(t)
	second.run("volume demote v --discard")
	second.fails("volume promote v --force", "--of-cluster")
	second.fails("volume promote v", "--force") // it imports the newest backup
	second.run("volume promote --all --force")
	second.holds("v", "b")
}

func TestServedPrimaryEndsASplit(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second, fresh := newSite(t, first), newSite(t, first)
	first.create("system", "a", "--together vm")
	first.create("data", "b", "--together vm")
	first.run("backup create system")
	second.restores("backup restore --all --standby", "[{data restored} {system restored}]")
	second.run("volume promote system --force")
	second.write("data", "x")
	first.run("backup create system")
	second.run("backup create system")
	second.awaitSplit(true)
	fresh.restores("backup restore --all", "[{data failed} {system failed}]")

	served := second.open("system", manage.GatewayOptions{})
	second.ok(served.WriteAt(bytes.Repeat([]byte("y"), 4096), 0))
	second.fails("volume promote system --force", "--of-cluster this")
	second.run("volume promote system --force --of-cluster this")
	second.awaitSplit(false)
	second.ok(served.WriteAt(bytes.Repeat([]byte("z"), 4096), 0))
	second.ok(nil, served.Close())

	fresh.restores("backup restore --all", "[{data restored} {system restored}]")
	fresh.holds("system", "y")
	fresh.holds("data", "x")
}

func (s *site) awaitSplit(want bool) {
	s.t.Helper()
	await.Until(s.t, fmt.Sprint("the alarm of a split is ", want), func() bool {
		return (s.alarms(openapi.AlarmVolumeSplit) != "") == want
	})
}

func (s *site) backups(line string) []openapi.Backup {
	s.t.Helper()
	out, said, status := s.try(line + " -o json")
	var list openapi.BackupList
	if err := json.Unmarshal([]byte(out), &list); err != nil || status != 0 {
		s.t.Fatalf("graven %s: exit status %d, %v: %s", line, status, err, said)
	}
	return list.Items
}

// rebuiltSite restores a guest whose site is lost, and which has standbys. The guest then writes, and is backed up.
func rebuiltSite(t *testing.T, flags string) (rebuilt, standbys *site, made []openapi.Backup) {
	t.Helper()
	lost := newSite(t, nil)
	rebuilt, standbys = newSite(t, lost), newSite(t, lost)
	lost.create("system", "abc", "--together vm")
	lost.create("data", "def", "--together vm")
	lost.run("backup create system")
	standbys.run("policy set mirror --every 5s --keep-last 3 --backup offsite")
	standbys.restores("backup follow mirror --all", "[{data restored} {system restored}]")

	rebuilt.restores("backup restore --all"+flags, "[{data restored} {system restored}]")
	rebuilt.restores("backup restore --all"+flags, "[{data exists} {system exists}]")
	rebuilt.write("system", "x")
	rebuilt.write("data", ".y")
	return rebuilt, standbys, rebuilt.backups("backup create data")
}

func TestRebuiltSiteTakesOver(t *testing.T) {
	t.Parallel()
	rebuilt, standbys, made := rebuiltSite(t, " --take-over")
	for _, b := range made {
		await.Until(t, "the import of "+b.Volume, func() bool { return standbys.followed(b.Volume) == b.Snapshot })
		var added int64
		for _, own := range rebuilt.backups("backup ls " + b.Volume) {
			if own.VolumeID == b.VolumeID {
				added += own.AddedBytes
			}
		}
		if added != 4096 {
			t.Errorf("the new backups of %s have added %d bytes, want one block", b.Volume, added)
		}
	}
	if text := rebuilt.alarms(openapi.AlarmVolumeSplit) + standbys.alarms(openapi.AlarmVolumeSplit); text != "" {
		t.Errorf("the sites have an alarm: %s", text)
	}

	rebuilt.run("volume demote --all")
	standbys.run("volume promote --all")
	standbys.holds("system", "xbc")
	standbys.holds("data", "dyf")
}

func TestRebuiltSiteThatDoesNotTakeOverIsASplit(t *testing.T) {
	t.Parallel()
	rebuilt, standbys, made := rebuiltSite(t, "")
	rebuilt.awaitSplit(true)
	standbys.awaitSplit(true)
	standbys.fails("volume promote --all --force", rebuilt.clusterID())
	if standbys.followed("data") == made[0].Snapshot {
		t.Error("the standby has left its site")
	}

	standbys.run("volume promote --all --force --of-cluster " + rebuilt.clusterID())
	standbys.holds("system", "xbc")
	standbys.holds("data", "dyf")
}

func TestCopyOfABackupMakesNoBackups(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.run("policy set nightly --every 7d --keep-last 3 --backup offsite --default")
	s.create("v", "a", "--policy nightly")
	s.awaitBackup("v")
	for _, name := range []string{"test", "chosen", "successor"} {
		if said := s.run("backup restore v --to " + name); strings.Contains(said, "does not have its former") {
			t.Errorf("the restore warns of the policies that it withholds: %s", said)
		}
	}
	if got := s.find("test").Spec; len(got.Policies) > 0 || got.DefaultPolicy == nil || *got.DefaultPolicy {
		t.Errorf("the copy has the policies %v, or gets the default policy", got.Policies)
	}
	s.run("backup restore v --to wanted --policy nightly")
	s.awaitBackup("wanted")

	s.run("volume rename v former")
	s.run("backup restore v --to v")
	s.awaitBackup("v")

	patch := openapi.UpdateVolumeRequest{Name: "plain", Policies: &[]string{}}
	s.ok(apicall.Checked(s.api.UpdateVolumeWithResponse(t.Context(), "chosen", nil, patch)))
	if got := s.find("plain").Spec.Policies; len(got) > 0 {
		t.Errorf("a copy that was to have no policy has %v", got)
	}
	s.run("volume rename test kept")
	if got := s.find("kept").Spec; len(got.Policies) != 1 || got.DefaultPolicy != nil {
		t.Errorf("after its rename, the copy has the policies %v, or no default policy", got.Policies)
	}

	if got := s.find("successor").Spec.Policies; len(got) > 0 {
		t.Errorf("beside its original, the copy has got the policies %v", got)
	}
	s.run("volume rm former --yes --snapshots")
	s.awaitBackup("successor")
}
