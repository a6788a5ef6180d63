package volumecmd

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/backupcmd"
	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/disk"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

// region is what one piece of a backup covers.
const region = 32 << 20

// site is a cluster with the target offsite.
type site struct {
	*entrances
	folder string // of the target
}

// newSite shares the target of another site, unless that is nil.
func newSite(t *testing.T, other *site) *site {
	t.Helper()
	if testing.Short() {
		t.Skip("runs clusters of its own")
	}
	s := &site{entrances: &entrances{Cluster: testcluster.Restorable(t), t: t}}
	client, err := s.Connect("")
	s.ok(nil, err)
	t.Cleanup(client.Close)
	s.api = client.API()
	s.m, err = manage.New(manage.Options{API: s.api, Daemons: client.Daemons, Hostname: "h1", Targets: s.Targets()})
	s.ok(nil, err)
	if other == nil {
		s.folder = t.TempDir()
		s.ok(s.m.InitTarget(t.Context(), "offsite", s.folder))
	} else {
		file, err := targetfile.Folder(other.Targets()).Read("offsite")
		s.ok(nil, err)
		s.ok(nil, targetfile.Folder(s.Targets()).Write(file))
	}
	await.Until(t, "the agents have the target", func() bool {
		list, _ := apicall.Answer[openapi.TargetList](s.api.ListTargetsWithResponse(t.Context()))
		return len(list.Items) == 1 && len(list.Items[0].Daemons) == 3
	})
	return s
}

func (s *site) try(line string) (stdout, stderr string, status int) {
	args := strings.Fields(line + " --api " + s.URL)
	command := map[string]cmdtest.Command{"volume": New, "policy": NewPolicy, "backup": backupcmd.New}[args[0]]
	return command.Output(s.t, args...)
}

func (s *site) fails(line, text string) {
	s.t.Helper()
	if _, said, status := s.try(line); status == 0 || !strings.Contains(said, text) {
		s.t.Fatalf("graven %s: exit status %d, want a failure with %q: %s", line, status, text, said)
	}
}

// restores wants the state of each volume after a restore of many.
func (s *site) restores(line, want string) {
	s.t.Helper()
	out, said, status := s.try(line + " -o json")
	var list struct {
		Items []struct{ Volume, State string }
	}
	_ = json.Unmarshal([]byte(out), &list)
	isFailure := strings.Contains(want, "failed") || strings.Contains(want, "damaged")
	if got := fmt.Sprint(list.Items); got != want || (status != 0) != isFailure {
		s.t.Fatalf("graven %s: got %s and exit status %d, want %s: %s", line, got, status, want, said)
	}
}

func (s *site) find(name string) *openapi.Volume {
	s.t.Helper()
	v, err := s.m.Find(s.t.Context(), name)
	s.ok(nil, err)
	return v
}

// open waits for the jobs of policies.
func (s *site) open(name string, o manage.GatewayOptions) (v *manage.Volume) {
	s.t.Helper()
	await.NoError(s.t, func() (err error) {
		v, err = s.m.Open(s.t.Context(), name, o)
		return err
	})
	s.t.Cleanup(func() { _ = v.Close() })
	return v
}

// write gives the first block of each region one letter of a text; a dot leaves it alone.
func (s *site) write(name, letters string) {
	s.t.Helper()
	v := s.open(name, manage.GatewayOptions{})
	for i, letter := range []byte(letters) {
		if letter != '.' {
			s.ok(v.WriteAt(bytes.Repeat([]byte{letter}, 4096), int64(i)*region))
		}
	}
	s.ok(nil, v.Close())
}

func (s *site) holds(name, want string) {
	s.t.Helper()
	v, got := s.open(name, manage.GatewayOptions{}), []byte(want)
	for i := range got {
		s.ok(v.ReadAt(got[i:i+1], int64(i)*region))
	}
	if s.ok(nil, v.Close()); strings.ReplaceAll(string(got), "\x00", "0") != want {
		s.t.Fatalf("volume %s holds %q, want %q", name, got, want)
	}
}

func (s *site) create(name, letters, flags string) {
	s.t.Helper()
	s.run("volume create " + name + " --size 96MiB --capacity 64MiB " + flags)
	s.write(name, letters)
}

func (s *site) snapshots(name string) []openapi.Snapshot {
	list, _ := apicall.Answer[openapi.SnapshotList](s.api.ListSnapshotsWithResponse(s.t.Context(), name))
	return list.Items
}

func (s *site) awaitBackup(names ...string) {
	s.t.Helper()
	for _, name := range names {
		await.Until(s.t, "a backup of "+name, func() bool { return !newestBackup(s.find(name)).IsZero() })
	}
}

func (s *site) alarms(kind openapi.AlarmKind) (text string) {
	status, _ := apicall.Answer[openapi.Status](s.api.GetStatusWithResponse(s.t.Context()))
	for _, a := range status.Alarms {
		if a.Kind == kind {
			text += a.Detail
		}
	}
	return text
}

func TestOneCommandRestoresASite(t *testing.T) {
	t.Parallel()
	lost := newSite(t, nil)
	lost.run("policy set nightly --every 7d --keep-daily 30 --keep-snapshots 1 --backup offsite --verify 30d")
	lost.create("system", "ab", "--together vm")
	lost.create("data", "cd", "--together vm --iops 500")
	lost.create("db", "e", "--claim shop/db:xfs")
	lost.create("scratch", "f", "--policy none")
	lost.run("policy set nightly --default")
	lost.awaitBackup("db")
	await.Until(t, "the group has a common backup", func() bool {
		a, b := lost.find("system").Protection.Backups, lost.find("data").Protection.Backups
		return len(a) > 0 && len(b) > 0 && a[0].Snapshot == b[0].Snapshot
	})
	out, _, _ := lost.try("volume ls --no-backup")
	if strings.Count(out, "\n") != 2 || !strings.Contains(out, "scratch") {
		t.Errorf("the volumes without a backup are:\n%s", out)
	}

	s := newSite(t, lost)
	s.create("db", "x", "--policy none")
	s.fails("backup restore --all --replicas 4", "need 4 hosts")
	s.fails("backup restore --all --capacity 1TiB", "the pools have room for")
	s.restores("backup restore --of-together vm --dry-run", "[{data planned} {system planned}]")
	s.restores("backup restore --all", "[{data restored} {db failed} {system restored}]")
	s.holds("db", "x")
	s.run("volume rename db other")
	s.restores("backup restore --all", "[{data exists} {db restored} {system exists}]")
	s.restores("backup restore --all", "[{data exists} {db exists} {system exists}]")
	for name, letters := range map[string]string{"system": "ab", "data": "cd", "db": "e"} {
		s.holds(name, letters)
		got, _ := json.Marshal(s.find(name).Spec)
		if want, _ := json.Marshal(lost.find(name).Spec); !bytes.Equal(got, want) {
			t.Errorf("volume %s has %s, want %s", name, got, want)
		}
	}
	got, _, _ := s.try("policy ls")
	if want, _, _ := lost.try("policy ls"); got != want {
		t.Errorf("the policies are\n%s, want\n%s", got, want)
	}
	s.awaitBackup("system", "data", "db")

	s.write("data", "x")
	served := s.open("system", manage.GatewayOptions{})
	s.fails("backup restore --of-together vm --in-place", "--at is missing")
	s.restores("backup restore --of-together vm --in-place --at now", "[{data failed} {system failed}]")
	s.holds("data", "xd")
	s.ok(nil, served.Close())
	s.restores("backup restore --of-together vm --in-place --at now", "[{data restored} {system restored}]")
	s.holds("data", "cd")

	var claims struct {
		Items []struct {
			Kind     string
			Metadata struct{ Namespace, Name string }
			Spec     struct {
				CSI struct{ VolumeHandle, FSType string }
			}
		}
	}
	out, _, _ = s.try("volume claims")
	s.ok(nil, json.Unmarshal([]byte(out), &claims))
	const want = "[{Namespace { shop} {{ }}} {PersistentVolume { db} {{db xfs}}} " +
		"{PersistentVolumeClaim {shop db} {{ }}}]"
	if got := fmt.Sprint(claims.Items); got != want {
		t.Errorf("the claims are %s", got)
	}
}

func TestRestoreInPlaceAndPastDamage(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	s.create("v", "abc", "")
	for i, letters := range []string{".B", "..C"} {
		s.run(fmt.Sprint("volume snapshot create v@s", i))
		s.run(fmt.Sprint("backup create v@s", i))
		s.write("v", letters)
	}
	served := s.open("v", manage.GatewayOptions{})
	s.fails("backup restore v@s0 --in-place", "stop the guest")
	s.ok(nil, served.Close())
	s.fails("backup restore v@s0 --in-place --iops 5", "keeps its options")

	s.run("volume snapshot rm v@s0")
	s.run("volume resize v 128MiB")
	s.run("backup restore v@s0 --in-place")
	s.holds("v", "abc")
	former := s.snapshots("v")[1]
	if size := s.find("v").SizeBytes; size != 3*region || len(s.snapshots("v")) != 2 {
		t.Errorf("the volume has %d bytes, and the snapshots %v", size, s.snapshots("v"))
	}
	s.run("volume snapshot rollback v@" + former.Name + " --yes")
	s.holds("v", "aBC0")

	// Without a base, a restore reads all regions.
	s.run("volume snapshot rm v@s1")
	pieces, _ := filepath.Glob(s.folder + "/pieces/*/*/000002") // the oldest first
	s.ok(nil, os.WriteFile(pieces[0], []byte("rot"), 0o600))
	s.fails("backup restore v@s0 --in-place", "--skip-damage")
	s.holds("v", "aBC0")
	const lost = "33554432 bytes at offset 67108864"
	s.fails("backup restore v@s0 --in-place --skip-damage", lost)
	s.holds("v", "ab0")
	s.fails("backup restore v@s1 --to saved --skip-damage", lost)
	s.holds("saved", "aB0")
	image := filepath.Join(t.TempDir(), "image")
	s.fails("backup restore v --skip-damage --out "+image+" --targets "+s.Targets(), lost)
	if got, _ := os.ReadFile(image); len(got) != 3*region || got[region] != 'B' || got[2*region] != 0 {
		t.Errorf("the image has %d other bytes", len(got))
	}

	// The next backup must not take the disk for that of an older one.
	s.write("v", "..D")
	s.run("backup create v")
	s.run("backup restore v --to again")
	s.holds("again", "abD")

	s.run("volume rm v --yes --snapshots")
	s.create("v", "new", "")
	s.fails("backup restore v --in-place", "has no such backup")
	s.restores("backup restore --all --in-place --at now", "[{v failed}]")
	s.holds("v", "new")
	s.run("backup restore v --in-place --to v")
	s.holds("v", "abD")
}

func TestSecondSiteFollowsAllVolumes(t *testing.T) {
	t.Parallel()
	first := newSite(t, nil)
	second := newSite(t, first)
	for _, s := range []*site{first, second} {
		s.run("policy set mirror --every 5s --keep-last 3 --backup offsite")
	}
	protect := func(name, letters string) {
		first.create(name, letters, "")
		first.run("volume set " + name + " --policy mirror")
		first.awaitBackup(name)
	}
	protect("old", "a")
	second.create("new", "x", "")
	second.restores("backup follow mirror --all", "[{old restored}]")
	protect("new", "b")
	standby := "new-" + first.find("new").VolumeID[:8]
	await.Until(t, "the new volume's standby", func() bool {
		v, err := second.m.Find(t.Context(), standby)
		return err == nil && v.Protection != nil && v.Protection.Standby
	})

	first.write("old", "c")
	second.fails("volume promote --all", "was not changed")
	first.run("volume demote --all")
	second.run("volume promote --all")
	second.run("volume promote --all")
	second.holds("old", "c")
	second.holds(standby, "b")
	second.holds("new", "x")
	if list, _ := listVolumes(t.Context(), second.api, order{}, openapi.ListVolumesParams{}); len(list.volumes) != 3 {
		t.Errorf("the second site has %d volumes, want 3", len(list.volumes))
	}
}

// A volume's snapshots share their damaged objects with its disk.
func TestRestoreInPlaceRepairsADamagedVolume(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	for name, flags := range map[string]string{"same": "", "other": "", "salvaged": " --skip-damage"} {
		s.create(name, "ab", "")
		segments, _ := filepath.Glob(s.Disk("*") + "/copies/*/" + s.find(name).VolumeID + "/s/*")
		for _, snapshot := range []string{name + "@s0", name + "@s1"} {
			s.run("volume snapshot create " + snapshot)
			s.run("backup create " + snapshot)
			s.write(name, "..c")
		}
		if name == "other" { // s1 becomes the base
			s.run("volume snapshot rm other@s0")
		}
		for _, file := range segments {
			content, err := os.ReadFile(file)
			s.ok(nil, err)
			s.ok(nil, os.WriteFile(file, bytes.ReplaceAll(content, []byte("bbbb"), []byte("rot!")), 0o600))
		}
		s.fails("volume check "+name, "damaged")

		s.run("backup restore " + name + "@s0 --in-place" + flags)
		s.holds(name, "ab0")
	}
}

// A restore imports its backup, but the advice for an import does not fit it: the job has undone its work, and the
// command has other flags.
func TestFailedRestoreGivesNoAdviceForImports(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	local, tight := " --targets "+s.Targets(), " --store "+disk.Tmpfs(t, 96<<20)
	image := filepath.Join(t.TempDir(), "image")
	s.ok(nil, os.WriteFile(image, bytes.Repeat([]byte("d"), 3*region), 0o600))
	s.run("volume create large --format raw --capacity 64MiB --from " + image)
	s.run("backup create large")
	wantOnly := func(cause, line string) {
		t.Helper()
		_, said, _ := s.try(line)
		advice := regexp.MustCompile(`not served|snapshot rollback|whole image|no-space-check`).FindString(said)
		if advice != "" || !strings.Contains(said, cause) {
			t.Errorf("graven %s says %q, want only %q: %s", line, advice, cause, said)
		}
	}

	wantOnly("does not fit", "backup restore large --to new"+local+tight)
	s.ok(nil, os.Truncate(image, 8<<20))
	s.run("volume create small --format raw --capacity 64MiB --from " + image + tight)
	wantOnly("does not fit", "backup restore large --in-place --to small"+local)

	pieces, _ := filepath.Glob(s.folder + "/pieces/*/*/000002")
	s.ok(nil, os.Remove(pieces[0]))
	s.ok(nil, os.Mkdir(pieces[0], 0o700)) // like a refusal, this is neither damage nor an outage
	s.create("v", "xyz", "")
	wantOnly("is a directory", "backup restore large --in-place --to v")
	wantOnly("is a directory", "backup restore large --to new")
	s.holds("v", "xyz")
}

func TestVerifyGoesOnAfterAVolumeThatItMayNotRead(t *testing.T) {
	t.Parallel()
	s := newSite(t, nil)
	pieces := map[string]string{}
	for _, name := range []string{"denied", "rotten", "whole"} {
		s.create(name, "a", "")
		s.run("backup create " + name)
		found, _ := filepath.Glob(s.folder + "/pieces/" + s.find(name).VolumeID + "/*/000000")
		pieces[name] = found[0]
	}
	s.ok(nil, os.WriteFile(pieces["rotten"], []byte("rot"), 0o600))
	run := filepath.Dir(pieces["denied"]) // permissions would not stop root
	s.ok(nil, os.RemoveAll(run))
	s.ok(nil, os.WriteFile(run, nil, 0o600))

	for _, flags := range []string{"", " --targets " + s.Targets()} { // by agents, and by the command
		out, said, status := s.try("backup verify -o json" + flags)
		var list openapi.BackupList
		_ = json.Unmarshal([]byte(out), &list)
		if status != 1 || len(list.Items) != 2 || !strings.Contains(said, "1 backup can't be restored") ||
			!strings.Contains(said, "denied were not verified") {
			t.Errorf("with %q: exit status %d, and %d backups: %s", flags, status, len(list.Items), said)
		}
	}
}
