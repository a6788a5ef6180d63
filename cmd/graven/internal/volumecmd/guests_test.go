package volumecmd

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
)

func TestDrillOfASite(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.run("policy set mirror --every 5s --keep-last 2 --backup offsite")
	second.run("policy set mirror --every 5s --keep-last 2 --backup offsite --default")
	first.create("system", "a", "--together vm")
	first.create("data", "b", "--together vm")
	first.create("solo", "c", "")
	for _, name := range []string{"system", "solo"} {
		first.run("volume set " + name + " --policy mirror")
	}
	first.awaitBackup("system", "data", "solo")
	second.restores("backup follow mirror --all", "[{data restored} {solo restored} {system restored}]")
	second.awaitAfter("system", "data")

	second.restores("volume drill --all --dry-run",
		"[{data-drill planned} {solo-drill planned} {system-drill planned}]")
	second.restores("volume drill --all", "[{data-drill cloned} {solo-drill cloned} {system-drill cloned}]")
	second.fails("volume drill data", "end that drill with --end")
	drilled := second.snapshotNames("system")
	if a, b := second.find("system-drill").ClonedFrom, second.find("data-drill").ClonedFrom; a.Snapshot != b.Snapshot {
		t.Errorf("the guest's clones are of %+v and %+v", a, b)
	}
	second.write("system-drill", ".t")
	first.write("system", "x")
	second.awaitAfter("system", "data", "solo")
	await.Until(t, "the expiry of the drill's moment", func() bool {
		isOld := func(name string) bool { return slices.Contains(drilled, name) }
		return !slices.ContainsFunc(second.snapshotNames("system"), isOld)
	})
	for name, want := range map[string]string{"system-drill": "at", "data-drill": "b", "solo-drill": "c"} {
		second.holds(name, want)
		if has := second.find(name).Spec; len(has.Policies) > 0 || has.Together != "" {
			t.Errorf("%s has the policies %v and the group %q", name, has.Policies, has.Together)
		}
	}
	if text := first.alarms(openapi.AlarmVolumeSplit) + second.alarms(openapi.AlarmVolumeSplit); text != "" {
		t.Errorf("the drill has raised an alarm: %s", text)
	}

	second.run("volume snapshot create data-drill@own")
	second.restores("volume drill --all --end", "[{data-drill deleted} {solo-drill deleted} {system-drill deleted}]")
	second.restores("volume drill --all --end", "[]")
	if list, _ := listVolumes(t.Context(), second.api, order{}, openapi.ListVolumesParams{}); len(list.volumes) != 3 {
		t.Errorf("the second site has %d volumes, want 3", len(list.volumes))
	}
	second.run("volume promote --all --force")
	second.holds("system", "x0")
}

func TestPolicyOfOneDiskBacksUpItsGuest(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.run("policy set mirror --every 5s --keep-last 2 --backup offsite")
	first.create("system", "a", "--together vm")
	first.create("data", "b", "--together vm")
	first.create("swap", "c", "--together vm --policy none")
	first.run("volume set system --policy mirror")
	first.awaitBackup("system", "data")
	oldest := first.backups("backup ls data")[0].Snapshot
	await.Until(t, "the expiry of the first backup and its snapshot", func() bool {
		return first.backups("backup ls data")[0].Snapshot != oldest &&
			!slices.Contains(first.snapshotNames("data"), oldest)
	})
	if out, _, _ := first.try("volume ls --no-backup"); strings.Contains(out, "data") ||
		!strings.Contains(out, "swap") {
		t.Errorf("the volumes without a backup are:\n%s", out)
	}

	second.restores("backup restore --all --policy none", "[{data restored} {system restored}]")
	second.holds("data", "b")
	if a, b := second.snapshotNames("system"), second.snapshotNames("data"); !slices.Equal(a, b) {
		t.Errorf("the disks have the moments %v and %v", a, b)
	}
}

func TestBackupOfOneDiskTakesItsGuest(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.create("system", "a", "--together vm")
	s.create("data", "b", "--together vm")
	s.create("swap", "c", "--together vm --policy none")
	count, made := len(s.backups("backup create system")), s.backups("backup ls")
	if count != 2 || len(made) != 2 || made[0].Moment == "" || made[0].Moment != made[1].Moment {
		t.Fatalf("the backups are %+v, want two of one moment", made)
	}
	for _, line := range []string{"volume ls", "backup ls"} {
		if out, _, _ := s.try(line); !strings.Contains(out, " GUEST\n") || !strings.HasSuffix(out, " vm\n") {
			t.Errorf("graven %s lacks the guest:\n%s", line, out)
		}
	}

	s.write("system", "x")
	out, said, _ := s.try("backup create data --no-wait -o json")
	var job openapi.Job
	if err := json.Unmarshal([]byte(out), &job); err != nil || job.Volume != "data" ||
		!strings.Contains(said, "system") {
		t.Fatalf("the output is not the job of the named disk: %v: %s%s", err, out, said)
	}
	await.Until(t, "the backups of both jobs", func() bool { return len(s.backups("backup ls")) == 4 })
	await.Until(t, "the end of the jobs", func() bool { return s.isIdle("system") && s.isIdle("data") })
	s.write("system", "y")
	s.restores("backup restore --all --in-place --at now", "[{data restored} {system restored}]")
	s.holds("system", "x")
	s.holds("swap", "c")
}
