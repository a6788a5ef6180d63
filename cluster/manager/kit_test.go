package manager

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/volume/manage"
)

const far = Secret("target/far")

// newKitSite has a cluster of one host, whose etcd has the target far.
func newKitSite(t *testing.T) (*site, *testHost, *targetfile.File) {
	if testing.Short() {
		t.Skip("it starts etcd several times")
	}
	s := newSite(t)
	h, file := s.cluster(1, Policy{})[0], newTarget(t)
	h.give(far, file.Encode())
	_, err := h.BackupTarget(t.Context(), new("far"))
	must(t, err)
	return s, h, file
}

func newTarget(t *testing.T) *targetfile.File {
	folder := t.TempDir()
	var unused struct{ manage.Daemons } // a new target needs no cluster
	m, err := manage.New(manage.Options{API: &openapi.ClientWithResponses{}, Daemons: unused, Targets: folder})
	must(t, err)
	_, err = m.InitTarget(t.Context(), "far", t.TempDir())
	must(t, err)
	file, err := targetfile.Folder(folder).Read("far")
	must(t, err)
	return file
}

func (h *testHost) kit() *Kit {
	h.t.Helper()
	k, err := h.MakeKit(h.t.Context())
	must(h.t, err)
	must(h.t, h.RecordKit(h.t.Context(), k))
	return k
}

func (h *testHost) initFrom(k *Kit) {
	h.t.Helper()
	must(h.t, h.InitFromKit(h.t.Context(), h.setup(), Policy{}, k, func(err error) { h.t.Log(err) }))
}

// restoreFrom returns the warnings.
func (h *testHost) restoreFrom(ctx context.Context, k *Kit, file string) (said string, _ error) {
	r := Restore{File: file, Setup: h.setup(), Confirm: func(Source) error { return nil }}
	r.Warn = func(err error) { said += fmt.Sprintln(err) }
	err := h.RestoreFromKit(ctx, r, k)
	return said, err
}

func (h *testHost) wantSecret(s Secret, want []byte) {
	h.t.Helper()
	file, _ := s.File()
	if got, _ := h.Machine.Read(file); string(got) != string(want) {
		h.t.Errorf("%s has another file of %s, or none", h.name, s)
	}
}

// A cluster that began with a kit has the kit's authority for Graven, but its own for etcd.
func TestKitOfTheFormerClusterLeavesEtcdsAuthority(t *testing.T) {
	s, former, _ := newKitSite(t)
	k := former.kit()
	former.PowerOff()
	h := s.machine("h2")
	h.initFrom(k)
	own := h.read(machine.EtcdCAFile)

	_, err := h.restoreFrom(t.Context(), k, "")
	if h.read(machine.EtcdCAFile) != own {
		t.Fatalf("the host has got the former cluster's authority for etcd, and the restore has ended with %v", err)
	}
	wantError(t, err, "nothing to restore")
	_, err = h.restoreFrom(t.Context(), k, h.saved().File)
	must(t, err)
	if h.read(machine.EtcdCAFile) != own {
		t.Error("the restore has replaced the authority")
	}
}

func TestKitOfARehearsalRevokesNoRealHost(t *testing.T) {
	s, h, _ := newKitSite(t)
	spare := s.machine("h2")
	spare.initFrom(h.kit())
	_, err := h.restoreFrom(t.Context(), spare.kit(), h.saved().File)
	must(t, err)
	if len(h.ownRevoked().Entries()) > 0 {
		t.Errorf("the cluster has revoked %v", h.ownRevoked().Entries())
	}
}

func TestRepeatedInitKeepsLaterChanges(t *testing.T) {
	s, former, file := newKitSite(t)
	file.AccessKeyID, file.SecretAccessKey = "id", "outdated"
	former.give(far, file.Encode())
	k := former.kit()
	former.PowerOff()

	h := s.machine("h2")
	h.initFrom(k)
	file.SecretAccessKey = "valid"
	h.give(far, file.Encode())
	h.give(Target.Named("near"), newTarget(t).Encode())
	_, err := h.BackupTarget(t.Context(), new("near"))
	must(t, err)
	h.kit()
	recorded := h.get(kitKey)

	h.initFrom(k)
	h.wantSecret(far, file.Encode())
	if target := h.get(backupTargetKey); target != "near" || h.get(kitKey) != recorded {
		t.Errorf("etcd's target is %s, or the new kit counts no longer", target)
	}
}

// etcd is saved once a day, so a kit is often newer than the backup.
func TestRestoreTakesWhatTheKitKnowsBeyondTheBackup(t *testing.T) {
	s, lost, _ := newKitSite(t)
	old := MasterKey.Named("old")
	lost.give(old, masterkey.New())
	must(t, lost.RecordKit(t.Context(), lost.kit()))
	backup := lost.saved().File
	_, err := lost.TakeSecret(t.Context(), old)
	must(t, err)
	k := lost.kit()
	k.c.Lost = []kitKeyEntry{{Secret: Target.Named("gone"), Key: "a key of an older kit"}}
	lost.PowerOff()

	h := s.machine("h2")
	said, err := h.restoreFrom(t.Context(), k, backup)
	must(t, err)
	if said != "" {
		t.Errorf("the restore warns: %s", said)
	}
	if got := h.kit().Dropped(); !slices.Equal(got, k.Dropped()) {
		t.Errorf("a new kit warns of %v, want %v", got, k.Dropped())
	}
	if h.get(kitKey) == "" {
		t.Error("the cluster has forgotten its kit, so no alarm says when that is outdated")
	}
}

func TestRestoreHandsOutATargetThatWasReplacedSinceTheBackup(t *testing.T) {
	s, lost, _ := newKitSite(t)
	archive := Target.Named("archive")
	lost.give(archive, newTarget(t).Encode())
	backup := lost.saved().File
	_, err := lost.TakeSecret(t.Context(), archive)
	must(t, err)
	next := newTarget(t).Encode()
	lost.give(archive, next)
	k := lost.kit()
	lost.PowerOff()

	h := s.machine("h2")
	said, err := h.restoreFrom(t.Context(), k, backup)
	must(t, err)
	if said != "" {
		t.Errorf("the restore warns: %s", said)
	}
	h.wantSecret(archive, next)
}

func TestRestoreFailsUntilTheClusterHasTakenTheKitsFiles(t *testing.T) {
	s, lost, target := newKitSite(t)
	name, key := MasterKey.Named("k"), masterkey.New()
	lost.give(name, key)
	backup, k := lost.saved().File, lost.kit()
	lost.PowerOff()

	h := s.machine("h2")
	stray, _ := name.File()
	must(t, h.Machine.MakeDir(filepath.Dir(stray), machine.OnlyRoot))
	must(t, h.Machine.Write(stray, machine.OnlyRoot, masterkey.New()))
	_, err := h.restoreFrom(t.Context(), k, backup)
	wantError(t, err, "has refused a file of the kit")
	h.wantSecret(far, target.Encode())

	must(t, h.Machine.Remove(stray))
	_, err = h.restoreFrom(t.Context(), k, backup)
	must(t, err)
	h.wantSecret(name, key)
}

func TestKitWithAMistypedFileOnlyWarns(t *testing.T) {
	s, lost, _ := newKitSite(t)
	draft := Destination.Named("draft")
	k := lost.kit()
	k.c.Files[draft] = []byte("urll: x\n")
	if errs := k.Unusable(); len(errs) != 1 {
		t.Errorf("the kit's unusable files are %v", errs)
	}
	lost.PowerOff()

	var said string
	h := s.machine("h2")
	must(t, h.InitFromKit(t.Context(), h.setup(), Policy{}, k, func(err error) { said += err.Error() }))
	if !strings.Contains(said, draft.String()) {
		t.Errorf("the warnings are %q", said)
	}
}

func TestRepeatedRestoreHandsTheKitsSecretsOut(t *testing.T) {
	s, lost, _ := newKitSite(t)
	name, key := MasterKey.Named("k"), masterkey.New()
	lost.give(name, key)
	k := lost.kit()
	must(t, lost.CopyBackup(t.Context(), lost.backUp(), "far"))
	lost.PowerOff()

	h := s.machine("h2")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	h.Before = func() error {
		if st, err := h.load(); err == nil && st.Phase != restoring { // etcd works again
			interrupt()
		}
		return nil
	}
	if _, err := h.restoreFrom(ctx, k, ""); !errors.Is(err, context.Canceled) {
		t.Fatalf("the interrupted restore has ended with %v", err)
	}
	await.Until(t, "etcd has a leader", func() bool { return h.hasMajority(t.Context(), h.state()) })
	_, err := h.restoreFrom(t.Context(), k, "")
	must(t, err)
	h.wantSecret(name, key)
	_, err = h.restoreFrom(t.Context(), k, "")
	wantError(t, err, "nothing to restore")
}

func TestKitTakesNoBackupFromTheFuture(t *testing.T) {
	t.Parallel()
	now, file := time.Now().UTC(), newTarget(t).Encode()
	k := &Kit{c: kitContent{Files: map[Secret][]byte{far: file}}}
	add := func(text string, age time.Duration) {
		to := offsiteIn("far", file, k.c.Authorities, 0)
		must(t, to.Add(t.Context(), now.Add(-age).Format(backupName), strings.NewReader(text), keptBackups-1))
	}
	want := func(text string) {
		t.Helper()
		name, err := k.fetchBackup(t.Context(), t.TempDir(), Restore{Warn: func(err error) { t.Log(err) }}, 0, now)
		must(t, err)
		if got, _ := os.ReadFile(name); string(got) != text {
			t.Errorf("the restore takes the backup %q, want %q", got, text)
		}
	}
	add("of a wrong clock", -365*24*time.Hour)
	want("of a wrong clock") // this host's clock may be the wrong one
	add("older", 48*time.Hour)
	add("newest", time.Hour)
	want("newest")
}

// newSuccessor returns a cluster that began with a kit, of a member and another host; and that kit.
func newSuccessor(t *testing.T) (s *site, member, other *testHost, former *Kit) {
	s, lost, _ := newKitSite(t)
	former = lost.kit()
	lost.PowerOff()
	member = s.machine("h2")
	member.initFrom(former)
	return s, member, s.add(member, "h3"), former
}

// With the former cluster's authority for etcd, a host can't see that etcd works.
func TestKitOfTheFormerClusterStopsNoWorkingEtcd(t *testing.T) {
	s, member, other, former := newSuccessor(t)
	backup, own := member.saved().File, member.kit()
	_, err := other.restoreFrom(t.Context(), former, "")
	wantError(t, err, "h2 has another authority for etcd")
	_, err = other.restoreFrom(t.Context(), own, "")
	wantError(t, err, "nothing to restore")

	fresh := s.machine("h4")
	_, err = fresh.restoreFrom(t.Context(), former, backup)
	wantError(t, err, "h2 has another authority for etcd")
	_, err = fresh.restoreFrom(t.Context(), own, backup)
	wantError(t, err, "cluster works")
}

func TestMemberReturnsAfterARestoreWithTheFormerKit(t *testing.T) {
	s, member, other, former := newSuccessor(t)
	backup := member.saved().File
	member.PowerOff()
	_, err := other.restoreFrom(t.Context(), former, backup)
	must(t, err)
	member.PowerOn()
	other.awaitVoters(member, other, s.add(other, "h4"))
}

func TestSurvivingHostTakesTheBackupOfItsKit(t *testing.T) {
	_, member, other, _ := newSuccessor(t)
	await.Until(t, "the other host has a backup", func() bool { return len(other.backups()) > 0 })
	k := member.kit()
	member.put("k", "saved")
	member.ahead.Store(int64(2 * time.Second)) // the names of backups have whole seconds
	newest := member.backUp()
	must(t, member.CopyBackup(t.Context(), newest, "far"))
	member.PowerOff()

	_, err := other.restoreFrom(t.Context(), k, "")
	must(t, err)
	if got := other.get("k"); got != "saved" {
		t.Errorf("etcd has %q, which is not the newest backup", got)
	}
}

// A rehearsal's host finds the real cluster's backups with the real cluster's kit.
func TestSurvivingHostTakesNoBackupOfAnotherCluster(t *testing.T) {
	s, first, _ := newKitSite(t)
	k, spare := first.kit(), s.machine("h2")
	spare.initFrom(k)
	other := s.add(spare, "h3")
	spare.put("k", "own")
	await.NoError(t, func() error { _, err := other.SaveBackup(t.Context()); return err })
	first.ahead.Store(int64(2 * time.Second))
	must(t, first.CopyBackup(t.Context(), first.backUp(), "far"))
	first.PowerOff()
	spare.PowerOff()

	_, err := other.restoreFrom(t.Context(), k, "")
	must(t, err)
	if got := other.get("k"); got != "own" {
		t.Errorf("etcd has %q, so it is that of the other cluster", got)
	}
}

// A new host has not mounted the folder yet, and a former target still has the backups of last year.
func TestKitTakesNoOldBackupWhileItsTargetFails(t *testing.T) {
	s, lost, file := newKitSite(t)
	lost.give(Target.Named("former"), newTarget(t).Encode())
	must(t, lost.CopyBackup(t.Context(), lost.backUp(), "former"))
	k := lost.kit()
	lost.PowerOff()
	folder := strings.TrimPrefix(file.URL, "file://")
	must(t, os.Rename(folder, filepath.Join(t.TempDir(), "away")))

	h := s.machine("h2")
	_, err := h.restoreFrom(t.Context(), k, "")
	wantError(t, err, "can't look for backups of etcd")
	r := Restore{FromBackup: true, Setup: h.setup(), Confirm: func(Source) error { return nil }, Warn: func(error) {}}
	must(t, h.RestoreFromKit(t.Context(), r, k))
}

// Beside three members, a host has only the backups from the time of its join.
func TestSurvivingHostTakesNoOldBackupWhileItsTargetFails(t *testing.T) {
	s, member, file := newKitSite(t)
	other := s.add(member, "h2")
	await.Until(t, "the other host has a backup", func() bool { return len(other.backups()) > 0 })
	k := member.kit()
	member.PowerOff()
	folder := strings.TrimPrefix(file.URL, "file://")
	must(t, os.Rename(folder, filepath.Join(t.TempDir(), "away")))

	declined := errors.New("declined")
	r := Restore{Confirm: func(Source) error { return declined }, Warn: func(error) {}}
	if err := other.RestoreFromKit(t.Context(), r, k); !errors.Is(err, declined) {
		t.Errorf("a recent backup is not offered: %v", err)
	}
	other.ahead.Store(int64(3 * other.state().Policy.BackupEvery()))
	_, err := other.restoreFrom(t.Context(), k, "")
	wantError(t, err, "can't look for backups of etcd")
	r.FromBackup, r.Confirm = true, func(Source) error { return nil }
	must(t, other.RestoreFromKit(t.Context(), r, k))
}

func TestKitWarnsOfWhatAKitOfTheLastReleaseMayHave(t *testing.T) {
	_, h, _ := newKitSite(t)
	h.kit()
	if got := h.kit().Dropped(); len(got) > 0 {
		t.Errorf("after a kit of this release, a kit lacks %v", got)
	}

	_, err := h.etcdClient().Delete(t.Context(), kitFilesKey)
	must(t, err)
	h.kit()
	k := h.kit()
	if got := k.Dropped(); !slices.Equal(got, []Secret{UnlistedKeys}) || !k.ForgetDropped("0.11.0") {
		t.Errorf("the second kit after one of 0.11.0 lacks %v", got)
	}
	must(t, h.RecordKit(t.Context(), k))
	if got := h.kit().Dropped(); len(got) > 0 {
		t.Errorf("after --forget-lost, a kit lacks %v", got)
	}
}

// The spare host can't reach the real cluster, so both go on, and both send backups of etcd.
func TestRehearsalExpiresNoBackupOfTheRealCluster(t *testing.T) {
	s, first, _ := newKitSite(t)
	k := first.kit()
	first.put("k", "real")
	must(t, first.CopyBackup(t.Context(), first.backUp(), "far"))
	first.PowerOff()

	twin := s.machine("h2")
	_, err := twin.restoreFrom(t.Context(), k, "")
	must(t, err)
	twin.put("k", "rehearsal")
	for range keptBackups + 1 {
		twin.ahead.Add(int64(2 * time.Second)) // the names of backups have whole seconds
		must(t, twin.CopyBackup(t.Context(), twin.backUp(), "far"))
	}
	twin.PowerOff()

	h := s.machine("h3")
	_, err = h.restoreFrom(t.Context(), k, "")
	wantError(t, err, "generation 0 (the kit's)", fmt.Sprint("generation ", twin.state().Generation))
	r := Restore{Generation: new(int64(0)), Setup: h.setup(), Confirm: func(Source) error { return nil }}
	r.Warn = func(err error) { t.Log(err) }
	must(t, h.RestoreFromKit(t.Context(), r, k))
	if got := h.get("k"); got != "real" {
		t.Fatalf("etcd has %q, which is not of the real cluster", got)
	}

	h.put("k", "restored")
	must(t, h.CopyBackup(t.Context(), h.backUp(), "far"))
	k = h.kit()
	h.PowerOff()
	last := s.machine("h4")
	_, err = last.restoreFrom(t.Context(), k, "")
	must(t, err)
	if got := last.get("k"); got != "restored" {
		t.Errorf("with a new kit, etcd has %q", got)
	}
}

func TestKitTakesNoGenerationByAGuess(t *testing.T) {
	t.Parallel()
	now, file := time.Now().UTC(), newTarget(t).Encode()
	k := &Kit{c: kitContent{Files: map[Secret][]byte{far: file}}}
	for i, generation := range []int64{0, 7} {
		name := now.Add(time.Duration(i-2) * time.Hour).Format(backupName)
		to := offsiteIn("far", file, k.c.Authorities, generation)
		must(t, to.Add(t.Context(), name, strings.NewReader(fmt.Sprint(generation)), 0)) // it keeps no older backup
	}
	for _, c := range []struct {
		known int64
		named *int64
		want  string // "" for a refusal
	}{
		{0, nil, ""},
		{7, nil, "7"},
		{9, nil, ""},
		{0, new(int64(0)), "0"},
		{0, new(int64(7)), "7"},
		{7, new(int64(8)), ""},
	} {
		name, err := k.fetchBackup(t.Context(), t.TempDir(), Restore{Generation: c.named}, c.known, now)
		if got, _ := os.ReadFile(name); string(got) != c.want || errors.Is(err, errGeneration) != (c.want == "") {
			t.Errorf("%+v: got %q and %v", c, got, err)
		}
	}
}
