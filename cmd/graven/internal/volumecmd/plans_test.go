package volumecmd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/backupcmd"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

// awaitAfter waits until volumes have a backup, or have followed one, of a snapshot that is taken from now on.
func (s *site) awaitAfter(names ...string) {
	s.t.Helper()
	now := time.Now()
	for _, name := range names {
		await.Until(s.t, "a new backup of "+name, func() bool { return newestBackup(s.find(name)).After(now) })
	}
}

// nextSecond returns a time between the backups so far and all later ones, which have whole seconds.
func nextSecond(t *testing.T) string {
	t.Helper()
	now := time.Now()
	await.Until(t, "the next second", func() bool { return time.Now().Unix() > now.Unix() })
	return now.UTC().Format(time.RFC3339)
}

// mirroredGuest returns two sites. The second has standbys of the volumes system and data.
func mirroredGuest(t *testing.T) (first, second *site) {
	t.Helper()
	first = newSite(t, nil)
	second = newSite(t, first)
	for _, s := range []*site{first, second} {
		s.run("policy set mirror --every 5s --keep-last 50 --backup offsite")
	}
	first.run("policy set nightly --every 7d --keep-last 3")
	first.run("policy set tape --every 7d --keep-last 3 --backup vault")
	first.create("system", "a", "--together vm --policy mirror,nightly,tape")
	first.create("data", "b", "--together vm --policy mirror")
	first.awaitAfter("system", "data")
	second.restores("backup follow mirror --all", "[{data restored} {system restored}]")
	return first, second
}

func TestFailoverAfterADiskWasDeleted(t *testing.T) {
	t.Parallel()
	first, second := mirroredGuest(t)
	await.Until(t, "the deletion", func() bool {
		_, _, status := first.try("volume rm data --yes --snapshots")
		return status == 0
	})
	first.write("system", "x")
	second.awaitAfter("system")

	second.run("volume promote --all --force")
	second.holds("system", "x")
	second.holds("data", "b")
	want := []string{"mirror", "nightly", "tape"}
	if got := second.find("system").Protection.Policies; !slices.Equal(got, want) {
		t.Errorf("the promoted volume has the policies %v, want %v", got, want)
	}
}

func TestStandbysImportOnlyWholeMoments(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.create("system", "a", "--together vm")
	first.create("data", "a", "--together vm")
	backUp := func(snapshot string, names ...string) {
		first.run(fmt.Sprintf("volume snapshot create system@%s data@%[1]s", snapshot))
		for _, name := range names {
			first.run("backup create " + name + "@" + snapshot)
		}
	}
	backUp("one", "system", "data")
	second.run("backup restore data --to data --standby --together vm")
	backUp("two", "system", "data")
	second.run("backup restore system --to system --standby --together vm")
	backUp("three", "system", "data")
	backUp("half", "system")

	second.run("policy set mirror --every 5s --keep-last 50 --backup offsite")
	second.run("volume set data --policy mirror")
	for name, want := range map[string][]string{"data": {"one", "three"}, "system": {"two", "three"}} {
		await.Until(t, "the newest moment", func() bool { return second.followed(name) == "three" })
		if got := second.snapshotNames(name); !slices.Equal(got, want) {
			t.Errorf("standby %s has imported %v, want %v", name, got, want)
		}
	}
}

// followed returns the name of the snapshot that a standby has imported last.
func (s *site) followed(name string) string { return s.find(name).Protection.Primary.Snapshot }

func (s *site) snapshotNames(name string) (names []string) {
	for _, one := range s.snapshots(name) {
		names = append(names, one.Name)
	}
	return names
}

func TestRestoreOfOneVolumeAfterAFailover(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.create("v", "a", "")
	first.run("backup create v")
	second.run("backup restore v --to v --standby")
	second.run("volume promote v --force")
	second.write("v", "b")
	second.run("backup create v")
	second.write("v", "c")
	second.run("backup restore v --in-place")
	second.holds("v", "b")

	second.run("volume demote v --discard --target offsite")
	first.run("backup restore v --to copy")
	first.holds("copy", "a")
}

func TestPlannedSwitchNamesADiskWithoutAStandby(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	for _, name := range []string{"system", "added"} { // the command demotes them in the other order
		first.create(name, "a", "--together vm")
		first.run("backup create " + name)
		if name == "system" {
			second.run("backup restore system --to system --standby")
		}
	}
	first.run("volume demote --all --target offsite")
	for range 2 {
		second.fails("volume promote --all --target offsite", "has no standby")
	}
	second.run("backup restore added --to added --standby")
	second.run("volume promote --all --target offsite")
	second.holds("added", "a")
}

func TestSwitchFailsForADiskWhoseNameAnotherDiskHasGot(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	for name, content := range map[string]string{"db": "a", "next": "b"} {
		first.create(name, content, "")
		first.run("backup create " + name)
		second.run("backup restore " + name + " --to " + name + " --standby")
	}
	rename := func(s *site) {
		s.run("volume rename db retired")
		s.run("volume rename next db")
	}
	rename(first)
	first.run("volume demote --all --target offsite")
	for range 2 {
		second.fails("volume promote --all --target offsite", "given the name db to the disk that is called next")
	}
	rename(second)
	second.run("volume promote --all --target offsite")
	second.holds("db", "b")
}

func TestStandbyFollowsItsPrimaryToAnotherGuest(t *testing.T) {
	t.Parallel()
	first, second := mirroredGuest(t)
	second.create("own", "x", "--together vm2")
	first.run("volume set data --together vm2")
	await.Until(t, "the standby's new group, which is not that of the local guest", func() bool {
		return strings.HasPrefix(second.find("data").Protection.Together, "vm2-")
	})
}

func TestLargeStepBackNeedsConsent(t *testing.T) {
	t.Parallel()
	first, second := mirroredGuest(t)
	second.run("volume set data --policy none")
	await.Until(t, "the last import", func() bool { return second.isIdle("data") })
	stalled := newestBackup(second.find("data"))
	first.write("system", "x")
	await.Within(t, 5*time.Minute, "a lag that is not usual", func() bool {
		return newestBackup(second.find("system")).Sub(stalled) > 40*time.Second
	})

	second.fails("volume promote --all --force --as-is", "--max-step-back")
	second.fails("volume promote data --force --as-is", "--max-step-back")
	jobs := apiclient.NewJobs(second.api)
	request := openapi.JobRequest{Kind: openapi.JobPromote, Volumes: []string{"data", "system"}}
	request.Force, request.AsIs = true, true
	var job *openapi.Job
	await.NoError(t, func() (err error) { // between two imports
		job, err = jobs.Start(t.Context(), request, "")
		return err
	})
	_, err := jobs.Wait(t.Context(), job.JobID, nil)
	if err == nil || !strings.Contains(err.Error(), "would lose") || !second.find("system").Protection.Standby {
		t.Fatalf("a job without consent has ended with %v", err)
	}
	second.restores("volume promote --all --force --max-step-back 1h --dry-run", "[{data planned} {system planned}]")
	second.run("volume promote --all --force --as-is --max-step-back 1h")
	second.holds("system", "a")
}

// The plan of a failover reads no target, but its job does.
func TestFailoverCompletesAHalfImportedMoment(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.create("system", "a", "--together vm")
	first.create("data", "b", "--together vm")
	first.run("backup create system")
	second.restores("backup restore --all --standby", "[{data restored} {system restored}]")
	first.write("data", "x")
	newest := first.backups("backup create system")[0].Snapshot
	jobs := apiclient.NewJobs(second.api)
	request := openapi.JobRequest{Kind: openapi.JobFollow, Volume: "system", Target: "offsite"}
	job, err := jobs.Start(t.Context(), request, "")
	second.ok(nil, err)
	second.ok(jobs.Wait(t.Context(), job.JobID, nil))

	out, said, status := second.try("volume promote system --force -o json")
	var result struct{ Plan []openapi.Verdict }
	second.ok(nil, json.Unmarshal([]byte(out), &result))
	isOlder := func(v openapi.Verdict) bool { return v.Snapshot != newest || v.Reason != "newest" }
	if status != 0 || len(result.Plan) != 2 || slices.ContainsFunc(result.Plan, isOlder) {
		t.Errorf("exit status %d, want the moment %s: %s%s", status, newest, out, said)
	}
	second.holds("data", "x")
}

func (s *site) isIdle(name string) bool {
	p := &openapi.ListJobsParams{Volume: name, Unfinished: true}
	list, err := apicall.Answer[openapi.JobList](s.api.ListJobsWithResponse(s.t.Context(), p))
	return err == nil && len(list.Items) == 0
}

func TestRestoreToATimeNamesTheVolumesThatItLeavesOut(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	for name, flags := range map[string]string{"system": "--together vm", "db": ""} {
		s.create(name, "a", flags)
		s.run("backup create " + name)
		s.write(name, "x")
	}
	at := " --in-place --at " + nextSecond(t)
	s.create("data", "y", "--together vm")
	s.run("backup create data")

	s.restores("backup restore --of-together vm"+at, "[{data failed} {system failed}]")
	s.restores("backup restore --all --dry-run"+at, "[{data failed} {db planned} {system failed}]")
	s.restores("backup restore --all"+at, "[{data failed} {db restored} {system failed}]")
	s.holds("system", "x")
	s.holds("db", "a")
	s.fails("backup restore --of-together vm --except dat"+at, "--except names no volume")
	s.restores("backup restore --of-together vm --except data"+at, "[{system restored}]")
	s.holds("system", "a")
	s.holds("data", "y")
}

// newGuestWithBackups has two disks, which have changed since their backups. damage ruins the backup of data.
func newGuestWithBackups(t *testing.T) (s *site, damage func()) {
	t.Parallel()
	s = newSite(t, nil)
	s.create("system", "a", "--together vm")
	s.create("data", "b", "--together vm")
	s.run("volume snapshot create system@s data@s")
	for _, name := range []string{"system", "data"} {
		s.run("backup create " + name + "@s")
	}
	for _, name := range []string{"system", "data"} {
		s.run("volume snapshot rm " + name + "@s")
		s.write(name, "x")
	}
	pieces, _ := filepath.Glob(s.folder + "/pieces/" + s.find("data").VolumeID + "/*/*")
	return s, func() { s.ok(nil, os.WriteFile(pieces[0], []byte("rot"), 0o600)) }
}

const restoreGuest = "backup restore --of-together vm --in-place --at now"

func TestFailedRestoreInPlaceLeavesTheWholeGuestAsItWas(t *testing.T) {
	s, damage := newGuestWithBackups(t)
	damage()
	s.restores(restoreGuest, "[{data failed} {system failed}]")
	s.holds("system", "x")
	s.holds("data", "x")
}

// The command has no file of the target, and no agent has one when the second disk's job begins.
func TestFailedRestoreInPlaceLeavesNoJobThatTearsTheGuest(t *testing.T) {
	s, _ := newGuestWithBackups(t)
	api, err := url.Parse(s.URL)
	s.ok(nil, err)
	proxy, agentsAreGone := httputil.NewSingleHostReverseProxy(api), make(chan struct{})
	ofData := []byte(`"backup":"` + s.find("data").VolumeID)
	slow := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // or else the request fails
		if r.Body = io.NopCloser(bytes.NewReader(body)); bytes.Contains(body, ofData) {
			select {
			case <-agentsAreGone:
			case <-t.Context().Done():
			}
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(slow.Close)
	ended := make(chan string, 1)
	go func() {
		args := strings.Fields(restoreGuest + " --api " + slow.URL)
		_, said, _ := cmdtest.Command(backupcmd.New).Output(t, args...)
		ended <- said
	}()

	await.Until(t, "the first disk", func() bool { return len(s.snapshots("system")) > 0 && s.isIdle("system") })
	file := targetfile.Folder(s.Targets()).Path("offsite")
	s.ok(nil, os.Rename(file, file+".away"))
	await.Until(t, "no agent has the target", func() bool {
		list, err := apicall.Answer[openapi.TargetList](s.api.ListTargetsWithResponse(t.Context()))
		return err == nil && (len(list.Items) == 0 || len(list.Items[0].Daemons) == 0)
	})
	close(agentsAreGone)
	t.Log(<-ended)

	s.ok(nil, os.Rename(file+".away", file))
	await.Until(t, "the end of the second disk's job", func() bool { return s.isIdle("data") })
	s.holds("system", "x")
	s.holds("data", "x")
}

// wantFormerGuest runs the rollbacks that a failed restore names.
func (s *site) wantFormerGuest(system, data string) {
	s.t.Helper()
	_, said, _ := s.try(restoreGuest)
	rollback := regexp.MustCompile("`graven (volume snapshot rollback .*?)`")
	for _, found := range rollback.FindAllStringSubmatch(said, -1) {
		s.run(found[1] + " --yes")
	}
	s.holds("system", system)
	s.holds("data", data)
}

func TestFailedRepetitionNamesTheDiskFromBeforeTheFirstRun(t *testing.T) {
	s, damage := newGuestWithBackups(t)
	for range 2 { // as interrupted runs do
		s.run("backup restore system --in-place")
	}
	damage()
	s.wantFormerGuest("x", "x")
	s.write("system", "y")
	s.wantFormerGuest("y", "x") // the advice was followed, so it is not repeated
	s.run("backup restore system --in-place")
	s.wantFormerGuest("y", "x") // the damage is known by now, so the run fails in its plan
}

func TestFailedRepetitionOfAWholeRunKeepsTheRestoredGuest(t *testing.T) {
	s, damage := newGuestWithBackups(t)
	s.run("backup restore system --in-place")
	s.run(restoreGuest)
	damage()
	s.wantFormerGuest("a", "b")
}

func TestRestoreOfManyOutlastsAnOutage(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	const volumes = 20 // more than the command restores at once
	for i := range volumes {
		s.run(fmt.Sprint("volume create --size 4MiB --capacity 64MiB --replicas 1 v", i))
		s.run(fmt.Sprint("backup create v", i))
	}
	ended := make(chan string, 1)
	go func() {
		_, said, status := s.try("backup restore --all --in-place --at now")
		ended <- fmt.Sprint(status, " ", said)
	}()
	awaitJob := func(state openapi.JobState) {
		await.Until(t, "a restore that is "+string(state), func() bool {
			api := s.api
			list, _ := apicall.Answer[openapi.JobList](api.ListJobsWithResponse(t.Context(), nil))
			return slices.ContainsFunc(list.Items, func(job openapi.Job) bool {
				return job.Kind == openapi.JobRestoreInPlace && job.State == state
			})
		})
	}

	awaitJob(openapi.JobDone)
	s.ok(nil, os.Rename(s.folder, s.folder+".away"))
	awaitJob(openapi.JobFailed)
	s.ok(nil, os.Rename(s.folder+".away", s.folder))
	if got := <-ended; !strings.HasPrefix(got, "0 ") {
		t.Errorf("the command has ended with the status %s", got)
	}
}

func TestClustersShareATarget(t *testing.T) {
	t.Parallel()
	const name = "vm-100-disk-0"
	ours := newSite(t, nil)
	theirs, spare := newSite(t, ours), newSite(t, ours)
	for i, s := range []*site{ours, theirs} {
		s.create(name, "ab"[i:i+1], "")
		s.run("backup create " + name)
		nextSecond(t)
	}
	ours.write(name, "x")
	ours.restores("backup restore --all --in-place --at now", "[{"+name+" restored}]")
	ours.holds(name, "a")

	spare.restores("backup restore --all", fmt.Sprintf("[{%s failed} {%[1]s failed}]", name))
	status, err := apicall.Answer[openapi.Status](ours.api.GetStatusWithResponse(t.Context()))
	ours.ok(nil, err)
	spare.restores("backup restore --all --of-cluster "+status.ClusterID[:8], "[{"+name+" restored}]")
	spare.holds(name, "a")
	spare.restores("backup restore --all", "[{"+name+" exists}]")

	// A program gets the same plan from the route and from the library, also of the volume that is left out.
	request := openapi.PlanRecoveryParams{Action: openapi.RecoveryRestore, Target: "offsite", Of: "all"}
	fromRoute, err := apicall.Answer[openapi.RecoveryPlan](
		ours.api.PlanRecoveryWithResponse(t.Context(), &request))
	ours.ok(nil, err)
	fromLibrary, err := ours.m.PlanRecovery(t.Context(), request)
	ours.ok(nil, err)
	got, _ := json.Marshal(fromRoute)
	want, _ := json.Marshal(fromLibrary)
	if string(got) != string(want) || len(fromRoute.Items) != 2 || !strings.Contains(string(got), "namesake") {
		t.Errorf("the route answers\n%s, and the library\n%s", got, want)
	}
	request.InPlace = true
	_, err = apicall.Checked(ours.api.PlanRecoveryWithResponse(t.Context(), &request))
	if !openapi.IsProblem(err, openapi.ProblemInvalidRequest) {
		t.Errorf("a plan in place without a time: got %v, want a refusal", err)
	}
}

func TestSiteIsRestoredASecondTime(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second, third := newSite(t, first), newSite(t, first)
	first.create("v", "a", "")
	first.run("backup create v")
	second.restores("backup restore --all", "[{v restored}]")
	second.write("v", "b")
	nextSecond(t)
	second.run("backup create v")

	third.fails("backup restore --all", "several sites have written it")
	third.restores("backup restore --all --of-cluster "+second.clusterID(), "[{v restored}]")
	third.holds("v", "b")
	if all, _ := third.m.ListBackups(t.Context(), "offsite", manage.SnapshotName{}); len(all) != 2 {
		t.Errorf("the target has %d backups, want 2", len(all))
	}
}

// Each standby's policy begins the next update as soon as the last one has ended, and each update locks its volume.
func TestFailoverWhileTheTargetHangs(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	disks := []string{"a", "b", "c", "d"}
	for _, s := range []*site{first, second} {
		s.run("policy set mirror --every 5s --keep-last 50 --backup offsite")
	}
	for _, name := range disks {
		first.create(name, name, "--together vm --policy mirror")
	}
	first.awaitAfter(disks...)
	second.run("backup follow mirror --all")
	second.awaitAfter(disks...)

	// A pipe without a writer is as silent as a lost file server.
	pipe := filepath.Join(first.folder, "key-check")
	first.ok(nil, errors.Join(syscall.Mkfifo(pipe+".new", 0o600), os.Rename(pipe+".new", pipe)))
	t.Cleanup(func() {
		writer, err := os.OpenFile(pipe, os.O_RDWR, 0)
		first.ok(nil, errors.Join(err, os.Remove(pipe), writer.Close()))
	})
	await.Until(t, "all updates hang", func() bool { return !slices.ContainsFunc(disks, second.isIdle) })

	ctx, cancel := context.WithTimeout(t.Context(), await.Patience)
	defer cancel()
	var said strings.Builder
	args := strings.Fields("volume promote --all --force --api " + second.URL)
	if status := cmdtest.Command(New).Run(ctx, args, ui.Streams{Out: io.Discard, Err: &said}); status != 0 {
		t.Fatalf("exit status %d: %s", status, &said)
	}
	second.holds("d", "d")
}

// Two sites that mirror each other find their own backups in the target, too.
func TestFollowLeavesOutThisSitesDeletedVolumes(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	for name, s := range map[string]*site{"theirs": first, "gone": second} {
		s.run("policy set mirror --every 1h --keep-last 3 --backup offsite")
		s.create(name, "a", "")
		s.run("backup create " + name)
	}
	second.run("volume rm gone --yes --snapshots")
	second.restores("backup follow mirror --all", "[{theirs restored}]")
}

func TestStandbysOfAMistypedGroupFail(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.fails("backup restore --of-together typo --standby", "has no backup of such a volume")
	s.run("policy set mirror --every 1h --keep-last 3 --backup offsite")
	_, said, status := s.try("backup follow mirror --of-together new")
	if status != 0 || !strings.Contains(said, "such a volume yet") {
		t.Errorf("a guest that may come later: exit status %d: %s", status, said)
	}
}

// Any change of a policy ends the pause of its retention, so only an admin who looks at its counts may make one.
func TestFollowConfirmsNoCountsAfterARestoreOfEtcd(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.run("policy set mirror --every 1h --keep-last 3 --backup offsite")
	s.Restore(t, s.Backup(t))
	await.Until(t, "the pause of the retention", func() bool {
		out, _, _ := s.try("policy ls")
		return strings.Contains(out, "until it is set again")
	})
	s.fails("backup follow mirror --stop", "graven policy set mirror")
	s.run("policy set mirror")
	s.run("backup follow mirror --stop")
}

func TestRestoreToATimeBeforeAChangeOfPolicies(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	for _, name := range []string{"former", "present"} {
		first.run("policy set " + name + " --every 7d --keep-last 3")
	}
	first.create("v", "a", "--policy former")
	first.run("backup create v")
	at := nextSecond(t)
	first.run("volume set v --policy present")
	first.write("v", "b")
	first.run("backup create v")

	second.run("backup restore --all --at " + at)
	second.holds("v", "a")
	if has := second.find("v").Protection; has == nil || !slices.Equal(has.Policies, []string{"present"}) {
		t.Errorf("the volume lacks its last policy: %+v", has)
	}
}

func TestRestoreOfOneGuestFirstNamesTheDefaultPolicy(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second, control := newSite(t, first), newSite(t, first)
	first.run("policy set nightly --every 7d --keep-last 3 --default")
	for _, name := range []string{"urgent", "other"} {
		first.create(name, "a", "--policy nightly --together "+name)
		first.run("backup create " + name)
	}
	const remedy = "graven policy set nightly --default"
	if _, said, status := control.try("backup restore --all"); status != 0 || strings.Contains(said, remedy) {
		t.Errorf("the restore of all volumes: exit status %d: %s", status, said)
	}
	for _, choice := range []string{"--of-together urgent", "--all"} {
		if _, said, status := second.try("backup restore " + choice); status != 0 || !strings.Contains(said, remedy) {
			t.Errorf("%s: exit status %d: %s", choice, status, said)
		}
	}
}

// A deletion can stop halfway, and the CSI driver keeps a deleted claim's volume for its snapshots.
func TestRestoreBesideTheRemainsOfADeletedVolume(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	for _, name := range []string{"gone", "stopped", "renamed", "claim"} {
		s.create(name, "a", "--together "+name+" --claim shop/"+name)
		s.run("backup create " + name)
	}
	s.run("volume rm gone --yes --snapshots")
	s.run("volume rename claim " + schedule.DeletedClaimPrefix + "claim")
	s.run("volume rename renamed deleted.1") // as the plugin for Proxmox VE does
	for _, name := range []string{"stopped", "deleted.1"} {
		s.ok(apicall.Checked(s.api.DeleteVolumeWithResponse(t.Context(), name, nil, apicall.AsStep)))
	}

	s.restores("backup restore --all", "[{claim restored} {gone restored} {renamed restored} {stopped failed}]")
	s.run("volume rm stopped --yes")
	s.restores("backup restore --all", "[{claim exists} {gone exists} {renamed exists} {stopped restored}]")
	for _, name := range []string{"gone", "stopped", "renamed", "claim"} {
		s.holds(name, "a")
		if got := s.find(name).Spec; got.Together != name || !strings.HasPrefix(got.Claim, "shop/"+name) {
			t.Errorf("%s has the group %q and the claim %q", name, got.Together, got.Claim)
		}
	}
}

// The volume that has written a backup is not the only one whose group and claim a copy must leave alone.
func TestCopyOfABackupJoinsNoGuest(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second, third := newSite(t, first), newSite(t, first)
	first.create("v", "a", "--together vm --claim shop/db")
	first.run("backup create v")
	copies := func(s *site, name string, joins bool) {
		t.Helper()
		_, notes, status := s.try("backup restore v --to " + name)
		if isTold := strings.Contains(notes, "--together vm --claim shop/db"); status != 0 || isTold == joins {
			t.Errorf("the restore to %s ends with %d: %s", name, status, notes)
		}
		if got := s.find(name).Spec; (got.Together != "") != joins || (got.Claim != "") != joins {
			t.Errorf("%s has the group %q and the claim %q", name, got.Together, got.Claim)
		}
	}
	copies(first, "beside-original", false)
	second.run("backup restore v --to mirror --standby")
	copies(second, "beside-standby", false)
	second.run("volume promote mirror --force --as-is")
	copies(second, "after-failover", false)

	third.restores("backup restore --all", "[{v restored}]")
	copies(third, "after-restore", false)
	third.run("volume rm v --yes --snapshots")
	third.create("v", "x", "--together other")
	copies(third, "successor", true)
}

// These are the steps in backup.md.
func TestRestoredVolumeReplacesADiskOfAGuest(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.run("policy set nightly --every 7d --keep-last 3")
	s.create("data", "a", "--together vm1 --claim shop/db:ext4 --policy nightly")
	s.run("backup create data")
	s.run("backup restore data --to fresh")
	s.run("volume set data --policy none --together none --claim none")
	s.run("volume set fresh --together vm1 --claim shop/db:ext4")
	s.run("volume rename data retired")
	s.run("volume rename fresh data")
	for name, want := range map[string]string{"data": "vm1 shop/db:ext4 [nightly]", "retired": "  []"} {
		if has := s.find(name).Spec; fmt.Sprint(has.Together, " ", has.Claim, " ", has.Policies) != want {
			t.Errorf("%s has %+v, want %s", name, has, want)
		}
	}
}

// The volume's next backup may be a day away, and until then the alarm would be over without a standby.
func TestFailedStandbyIsRetriedWithoutANewBackup(t *testing.T) {
	t.Parallel()
	for name, happen := range map[string]func(*site){
		"nothing":                func(*site) {},
		"a change of the policy": func(s *site) { s.run("policy set mirror --keep-last 4") },
		"a restart":              func(s *site) { s.CopyEtcd(s.t) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first := newSite(t, nil)
			second := newSite(t, first)
			second.run("policy set mirror --every 10s --keep-last 3 --backup offsite")
			second.run("backup follow mirror --all")
			first.create("v", "a", "")
			second.create("v", "x", "")
			spare := "v-" + first.find("v").VolumeID[:8]
			second.create(spare, "x", "")
			await.Until(t, "the alarm", func() bool {
				first.run("backup create v") // it counts once the server has learned of the policy
				return strings.Contains(second.alarms(openapi.AlarmBackupTarget), "another volume has its name")
			})

			happen(second)
			second.run("volume rename " + spare + " other")
			await.Until(t, "the standby", func() bool {
				v, err := second.m.Find(t.Context(), spare)
				return err == nil && v.Protection != nil && v.Protection.Standby
			})
		})
	}
}

func TestAlarmOfAFailedStandbyOutlastsARestart(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.ok(nil, os.MkdirAll(first.MasterKeys(), 0o700))
	first.ok(nil, masterkey.Folder(first.MasterKeys()).Add("k1", masterkey.New()))
	second.run("policy set mirror --every 5s --keep-last 3 --backup offsite")
	second.run("backup follow mirror --all")
	first.create("v", "a", "--master-key k1")
	await.Until(t, "the alarm", func() bool {
		first.run("backup create v") // it counts once the server has learned of the policy
		return strings.Contains(second.alarms(openapi.AlarmBackupTarget), "has failed")
	})

	second.CopyEtcd(t)
	attempts := func() int {
		api := second.api
		list, _ := apicall.Answer[openapi.JobList](api.ListJobsWithResponse(t.Context(), nil))
		return len(list.Items)
	}
	await.Until(t, "the server's answer", func() bool { return attempts() > 0 })
	before := attempts()
	await.Until(t, "two more attempts", func() bool {
		if second.alarms(openapi.AlarmBackupTarget) == "" {
			t.Fatal("the alarm has ended without the standby")
		}
		return attempts() > before+1
	})
}

// The policy's next look is ten minutes away.
func TestShortOutageOfAFollowedTargetRaisesAShortAlarm(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.run("policy set mirror --every 1h --keep-last 3 --backup offsite")
	s.run("backup follow mirror --all")
	s.ok(nil, os.Rename(s.folder, s.folder+"-unmounted"))
	s.run("policy set mirror --keep-last 4") // the server looks at once
	cannotFollow := func() bool { return strings.Contains(s.alarms(openapi.AlarmBackupTarget), "can't follow") }
	await.Until(t, "the alarm", cannotFollow)
	s.ok(nil, os.Rename(s.folder+"-unmounted", s.folder))
	await.Until(t, "the end of the alarm", func() bool { return !cannotFollow() })
}

func TestRestoreWarnsOfAPolicyWithoutATarget(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.run("policy set nightly --every 7d --keep-last 3 --backup offsite")
	second.run("policy set nightly --every 7d --keep-last 3")
	first.create("v", "a", "--policy nightly")
	first.run("backup create v")
	for s, want := range map[*site]bool{first: false, second: true} {
		if said := s.run("backup restore v --to copy"); strings.Contains(said, "which has no target") != want {
			t.Errorf("the restore said %q, want a warning: %t", said, want)
		}
	}
	second.fails("backup restore --all --policy weekly --dry-run", "graven policy set weekly")
}

func TestStandbyThatASwitchHasLeftOutHoldsNoDiskBack(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second, third := newSite(t, first), newSite(t, first)
	for _, name := range []string{"system", "data"} {
		first.create(name, "a", "--together vm")
	}
	first.run("volume snapshot create system@s data@s")
	for _, name := range []string{"system", "data"} {
		first.run("backup create " + name + "@s")
		second.run("backup restore " + name + " --to " + name + " --standby")
	}
	first.run("volume rm data --yes --snapshots")
	first.run("volume demote --all --target offsite")
	second.fails("volume promote --all --target offsite", "the role of data was not changed")
	second.write("system", "x")
	second.run("volume demote system --target offsite")

	first.run("volume promote --all --target offsite")
	third.run("backup restore --all")
	third.holds("system", "x")
}

func TestOlderBackupGivesNoRightsBack(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.create("v", "a", "--owner alice --group team")
	s.run("volume snapshot create v@old")
	s.run("backup create v@old")
	s.run("volume set v --owner bob --group other")
	s.run("backup create v")
	s.run("volume rm v --yes --snapshots")
	s.run("backup restore v@old --to v")
	if got := s.find("v").Log; got.Owner != "bob" || !slices.Equal(got.Groups, []string{"other"}) {
		t.Errorf("the volume belongs to %s and %v, want bob and the group other", got.Owner, got.Groups)
	}
}

// changedBeforeTheSwitch returns the site of the standby data. Only the final backup has the primary's new group and
// its second policy.
func changedBeforeTheSwitch(t *testing.T) (second *site) {
	t.Helper()
	first := newSite(t, nil)
	second = newSite(t, first)
	for _, s := range []*site{first, second} {
		s.run("policy set weekly --every 7d --keep-last 3 --backup offsite")
		s.run("policy set local --every 7d --keep-last 3")
	}
	first.create("data", "a", "--together vm1 --policy weekly")
	first.awaitBackup("data")
	second.restores("backup follow weekly --all", "[{data restored}]")
	second.run("backup restore data --to twin --standby --policy weekly")
	first.run("volume set data --together vm2 --policy weekly,local")
	first.run("volume demote data")
	return second
}

func TestFailedPromotionGivesNoPolicy(t *testing.T) {
	t.Parallel()
	second := changedBeforeTheSwitch(t)
	second.fails("volume promote data twin", "was not promoted") // after both have caught up
	if has := second.find("data").Protection; !has.Standby || len(has.Policies) != 1 {
		t.Errorf("got %+v, want a standby with one policy", has)
	}
}

func TestPromotionBacksUpTheGroupAndPoliciesOfTheFinalBackup(t *testing.T) {
	t.Parallel()
	second := changedBeforeTheSwitch(t)
	second.run("volume promote data")
	if got := second.find("data").Protection.Policies; len(got) != 2 {
		t.Errorf("the promoted volume has the policies %v", got)
	}

	all, err := second.m.ListBackups(t.Context(), "offsite", manage.SnapshotName{Volume: "data"})
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(all, func(b openapi.Backup) bool { return strings.HasPrefix(b.Snapshot, "promoted:") })
	if b := all[i]; b.Together != "vm2" || !slices.Equal(b.Spec.Policies, []string{"local", "weekly"}) {
		t.Errorf("the promotion's backup has the group %s and the policies %v", b.Together, b.Spec.Policies)
	}
}

func TestDeletedStandbyComesBack(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	for _, s := range []*site{first, second} {
		s.run("policy set mirror --every 5s --keep-last 50 --backup offsite")
	}
	first.create("v", "a", "--policy mirror")
	first.awaitBackup("v")
	second.run("backup restore v --to idle --standby --policy none")
	if _, said, _ := second.try("backup follow mirror --all --dry-run"); !strings.Contains(said, "imports nothing") {
		t.Errorf("follow says %q of a standby without a policy", said)
	}
	second.run("volume rm idle --yes --snapshots")
	second.restores("backup follow mirror --all", "[{v restored}]")
	second.restores("backup follow mirror --all", "[{v exists}]")

	deleted := second.find("v").VolumeID
	await.Until(t, "the deletion between two imports", func() bool {
		_, _, status := second.try("volume rm " + deleted + " --yes --snapshots")
		return status == 0
	})
	await.Until(t, "a new standby", func() bool {
		v, err := second.m.Find(t.Context(), "v")
		return err == nil && v.Protection != nil && v.Protection.Standby
	})
}

func TestFailoverNamesADiskWithoutAStandby(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.create("system", "a", "--together vm")
	first.create("data", "a", "--together vm")
	first.run("backup create system")
	second.run("backup restore system --to system --standby")
	data := first.find("data").VolumeID
	second.restores("volume promote --all --force --dry-run --except "+data, "[{system planned}]")
	second.fails("volume promote --all --force", "the role of "+data+" was not changed")
	second.holds("system", "a")
}

func TestFailoverDoesWithoutADiskThatWasExempted(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.run("policy set weekly --every 7d --keep-last 3 --backup offsite")
	first.create("swap", "a", "--together vm --policy weekly")
	first.awaitBackup("swap")
	first.run("volume set swap --policy none")
	first.create("system", "a", "--together vm")
	first.run("backup create system")
	second.run("backup restore system --to system --standby")
	second.run("volume promote --all --force")
}

func TestPlannedSwitchAfterAFailoverIsASplit(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.create("v", "a", "")
	first.run("backup create v")
	second.run("backup restore v --to v --standby")
	second.run("volume promote v --force")
	second.run("volume promote --all") // the first site may be lost

	first.run("volume demote v")
	for _, choice := range []string{"--all", "v"} {
		second.fails("volume promote "+choice, "demote v --discard")
	}
	second.run("volume demote v --discard")
	second.run("volume promote --all")
	second.run("volume promote v")

	second.run("volume demote v")
	first.run("volume promote v")
	first.run("backup create v")
	second.run("volume promote v --force")
	first.run("volume demote v --discard") // a failover
	second.run("volume promote --all")
	second.run("volume promote v")
}

// A policy must not delete a planned backup before its job begins, nor before the user has repeated a failed run.
func TestRestoreHoldsTheBackupsOfItsPlan(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	series := map[string]string{}
	for _, name := range []string{"lost", "whole"} {
		s.create(name, "a", "")
		s.run("backup create " + name)
		series[name] = s.find(name).VolumeID
		s.run("volume rm " + name + " --yes --snapshots")
	}
	holds := func() (names []string) {
		for name, id := range series {
			if found, _ := filepath.Glob(filepath.Join(s.folder, "runs", id, "*.hold-*")); len(found) > 0 {
				names = append(names, name)
			}
		}
		return names
	}

	pieces := filepath.Join(s.folder, "pieces", series["lost"])
	s.ok(nil, os.Rename(pieces, pieces+"-away"))
	restore := "backup restore --all --targets " + s.Targets()
	s.fails(restore+" --replicas 5", "nothing was changed")
	if got := holds(); len(got) > 0 {
		t.Errorf("a refused restore holds the backups of %v", got)
	}
	s.create("whole", "b", "")
	s.restores(restore, "[{lost failed} {whole failed}]")
	if got := holds(); len(got) != 2 {
		t.Errorf("the backups of %v are held, want also that of the volume whose name is taken", got)
	}
	s.run("volume rm whole --yes --snapshots")
	s.restores(restore, "[{lost failed} {whole restored}]")
	if got := holds(); len(got) != 2 {
		t.Errorf("the backups of %v are held, want all until the restore has succeeded", got)
	}
	s.restores(restore+" --skip-damage", "[{lost damaged} {whole exists}]")
	if got := holds(); len(got) > 0 {
		t.Errorf("the backups of %v are still held", got)
	}
}

func TestNamedPromotionFollowsItsPlan(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	first.create("v", "a", "")
	first.run("backup create v")
	second.run("backup restore v --to v --standby")
	second.run("volume promote v --force")
	first.run("volume demote v --target offsite")

	second.ok(second.m.InitTarget(t.Context(), "vault", t.TempDir()))
	second.fails("volume promote v --target vault --targets "+second.Targets(), "another site has written it")
	second.fails("volume promote nobody --target offsite", "nobody")
}
