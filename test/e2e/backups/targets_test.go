package backups

import (
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/faultproxy"
	"github.com/gravenio/graven/test/testport"
	"github.com/gravenio/graven/volume/manage"
)

// site is a cluster whose commands have no target's file, so that agents do all the work.
type site struct {
	*e2e.Dev
	t     *testing.T
	files targetfile.Folder // of the agents
	flags []string
}

func newSite(t *testing.T, flags ...string) site {
	dev := e2e.StartDev(t, t.TempDir(), append([]string{"--ttl", e2e.LongLease.String()}, flags...)...)
	s := site{dev, t, targetfile.Folder(filepath.Join(dev.Data, "targets")), []string{"--api", dev.API}}
	if dev.Own.CA != "" {
		s.flags = dev.As("admin")
	}
	return s
}

func (s site) ok(err error) {
	if s.t.Helper(); err != nil {
		s.t.Fatal(err)
	}
}

func (s site) args(line string, values ...any) []string {
	return append(strings.Fields(fmt.Sprintf(line, values...)), s.flags...)
}

func (s site) must(line string, values ...any) string {
	s.t.Helper()
	return e2e.Must(s.t, s.args(line, values...)...)
}

func (s site) fails(text, line string, values ...any) {
	s.t.Helper()
	_, errs, status := e2e.Run(s.t, nil, s.args(line, values...)...)
	if s.t.Log(errs); status == 0 || !strings.Contains(errs, text) {
		s.t.Errorf("%s: exit status %d, want an error with %q", line, status, text)
	}
}

func (s site) backups(line string, values ...any) []openapi.Backup {
	s.t.Helper()
	return e2e.Decoded[openapi.BackupList](s.t, s.must(line+" -o json", values...)).Items
}

// awaitTargets waits until the three agents each announce so many targets.
func (s site) awaitTargets(n int) {
	await.Until(s.t, "the agents' targets", func() bool {
		sum := 0
		for _, one := range e2e.Decoded[openapi.TargetList](s.t, s.must("target ls -o json")).Items {
			sum += len(one.Daemons)
		}
		return sum == 3*n
	})
}

func (s site) awaitAlarm(kind openapi.AlarmKind, raised bool) {
	s.t.Helper()
	await.Until(s.t, fmt.Sprint("the alarm ", kind, " to be ", raised), func() bool {
		return raised == slices.ContainsFunc(s.Show().Status().Alarms, func(a openapi.Alarm) bool {
			return a.Kind == kind
		})
	})
}

// use opens a volume as its gateway.
func (s site) use(name string, f func(*manage.Volume)) error {
	c := s.Show().Client()
	m, err := manage.New(manage.Options{API: c.API(), Daemons: c.Daemons})
	s.ok(err)
	dir, err := os.MkdirTemp("", "s")
	s.ok(err)
	defer func() { s.ok(os.RemoveAll(dir)) }()
	v, err := m.Open(s.t.Context(), name, manage.GatewayOptions{Socket: dir + "/s", MigrationListen: "127.0.0.1:0"})
	if err != nil {
		return err
	}
	f(v)
	return v.Close()
}

// write compares v1 with a disk, and then changes a range of both.
func (s site) write(disk []byte, off, n int) {
	s.t.Helper()
	s.ok(s.use("v1", func(v *manage.Volume) {
		got, err := io.ReadAll(io.NewSectionReader(v, 0, v.Size()))
		s.ok(err)
		e2e.Compare(s.t, got, disk)
		copy(disk[off:], e2e.RandomBytes(uint64(off+n), n))
		_, err = v.WriteAt(disk[off:off+n], int64(off))
		s.ok(err)
	}))
}

func (s site) wantSnapshot(name string, disk []byte) {
	s.t.Helper()
	e2e.Compare(s.t, []byte(s.must("volume export %s --format raw", name)), disk)
}

func TestTwoSites(t *testing.T) {
	e2e.Long(t)
	a, b, disk := newSite(t), newSite(t), make([]byte, 36<<20)
	a.must("target init offsite %s --targets %s", t.TempDir(), a.files)
	f, err := a.files.Read("offsite")
	a.ok(err)
	b.ok(b.files.Write(f))
	a.awaitTargets(1)
	b.awaitTargets(1)
	a.must("volume create v1 --size 36MiB --capacity 64MiB --block-size 4096")
	a.must("volume set v1 --together guest")
	a.write(disk, 26<<20, 8<<20)
	a.must("backup create v1")
	b.must("policy set mirror --every 5s --keep-last 1 --backup offsite")
	b.must("backup restore v1 --to v1 --standby --policy mirror")
	if err := b.use("v1", func(*manage.Volume) {}); err == nil || b.Volume("v1").BlockSizeBytes != 4096 {
		t.Fatal("a gateway serves the standby, or it has another block size")
	}
	if b.Volume("v1").Protection.Together != "guest" || !strings.Contains(b.must("volume ls"), "standby") {
		t.Error("the standby lacks its primary's group, or the list lacks its role")
	}
	b.fails("is a standby", "volume resize v1 40MiB")
	a.must("volume resize v1 40MiB")
	disk = append(disk, make([]byte, 4<<20)...)
	a.write(disk, 37<<20, 4096)
	b.awaitFollowed(a.backups("backup create v1")[0])
	b.fails("--force", "volume promote v1")

	for i, s := range [][2]site{{a, b}, {b, a}} {
		s[0].write(disk, 32<<20-4096-i, 8192)
		sent := append(s[0].backups("volume demote v1 --target offsite"), s[1].backups("volume promote v1")...)
		if len(sent) != 2 || sent[0].AddedBytes+sent[1].AddedBytes > 12288 {
			t.Errorf("switch %d has sent %+v", i, sent)
		}
	}

	b.must("volume promote v1 --force")
	lost := slices.Clone(disk)
	b.write(lost, 27<<20, 4096)
	a.write(disk, 33<<20, 4096)
	b.must("backup create v1")
	b.must("volume set v1 --policy none")
	a.must("backup create v1")
	a.awaitAlarm(openapi.AlarmVolumeSplit, true)
	kept := b.backups("volume demote v1")[0]
	newest := a.backups("backup create v1")[0]
	b.must("volume set v1 --policy mirror")
	b.fails("--discard", "volume promote v1")
	b.awaitAlarm(openapi.AlarmVolumeSplit, true)
	b.must("volume demote v1 --discard")
	b.awaitFollowed(newest)
	b.wantSnapshot("v1@"+kept.Snapshot, lost)
	b.wantSnapshot("v1@"+newest.Snapshot, disk)
	a.must("backup create v1") // only a backup looks at the target
	a.awaitAlarm(openapi.AlarmVolumeSplit, false)
	b.awaitAlarm(openapi.AlarmVolumeSplit, false)
}

func TestSwitchThatCantBegin(t *testing.T) {
	e2e.Long(t)
	s := newSite(t)
	s.must("volume create v1 --size 4MiB --capacity 64MiB")
	s.must("policy set p --every 366d --keep-last 1 --backup offsite")
	s.must("volume set v1 --policy p")
	s.fails("no agent has it", "volume demote v1")
	g := s.ServeVolume(t, "v1") // no job has locked the volume
	s.must("target init offsite %s --targets %s", t.TempDir(), s.files)
	s.awaitTargets(1)
	s.fails("systemctl stop graven-volume@v1", "volume demote v1")
	g.Stop()
	s.must("volume demote v1")
	s.fails("graven volume promote v1", "volume serve v1 --socket %s/s", t.TempDir())
}

func (s site) awaitFollowed(b openapi.Backup) {
	s.t.Helper()
	await.Until(s.t, "the standby to follow", func() bool {
		return s.Volume("v1").Protection.Backups[0].Snapshot == b.Snapshot
	})
}

func TestRightsAndDamageThroughAgents(t *testing.T) {
	e2e.Long(t)
	s, place := newSite(t, "--tls"), t.TempDir()
	ann, bob := s.client("ann"), s.client("bob")
	s.must("target init offsite %s --targets %s", place, s.files)
	s.awaitTargets(1)
	ann.must("volume create v1 --size 4MiB --capacity 64MiB")
	disk := make([]byte, 4<<20)
	s.write(disk, 0, 1<<20)
	first := ann.backups("backup create v1")[0]
	if len(bob.backups("backup ls")) != 0 || len(ann.backups("backup ls")) != 1 || len(s.backups("backup ls v1")) != 1 {
		t.Error("only the owner and admins must see the backup")
	}
	for _, line := range []string{"restore v1 --to mine", "verify v1", "rm " + first.Series + " --all --yes"} {
		bob.fails("no backup", "backup %s", line)
	}
	pieces, _ := filepath.Glob(place + "/pieces/*/*/*")
	s.ok(os.Truncate(pieces[0], 1<<19))
	ann.fails("damaged", "backup restore v1 --to v2")
	ann.fails("can't be restored", "backup verify")
	s.awaitAlarm(openapi.AlarmBackupDamaged, true)
	second := ann.backups("backup create v1")[0]
	ann.must("backup rm v1@%s", first.Snapshot)
	s.awaitAlarm(openapi.AlarmBackupDamaged, false)
	ann.must("volume rm v1 --snapshots --yes")
	ann.must("backup restore v1 --to v2 --standby")
	ann.wantSnapshot("v2@"+second.Snapshot, disk)
	own := targetfile.Folder(t.TempDir())
	s.ok(os.Rename(s.files.Path("offsite"), own.Path("offsite")))
	s.awaitTargets(0)
	ann.fails("only an agent or an admin", "backup restore v1 --to v3 --standby --targets %s", own)
	s.fails("no agent has it", "backup ls --target offsite")
}

// client returns the site as a client with a new certificate sees it.
func (s site) client(name string) site {
	files := s.Files(name)
	r := identity.Request{Principal: identity.Principal{Name: name, Roles: []identity.Role{identity.RoleClient}}}
	e2e.Issue(s.t, e2e.OpenAuthority(s.t, filepath.Dir(files.CA)), r, files.Cert, files.Key)
	s.flags = s.As(name)
	return s
}

func TestStalledBucketAndLostCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts an S3 server and two clusters")
	}
	e2e.Install(t)
	s, s3 := newSite(t), e2e.StartS3(t) // in this order, the agents have no S3 keys in their environment
	proxy := faultproxy.Start(t, strings.TrimPrefix(s3.Endpoint, "http://"))
	s.must("target init far s3://volumes/b?endpoint=http://%s --targets %s", proxy.Addr(), s.files)
	s.must("target init near %s --targets %s", t.TempDir(), s.files)
	t.Setenv("AWS_SECRET_ACCESS_KEY", "")
	s.awaitTargets(2)
	s.must("volume create v1 --size 4MiB --capacity 64MiB")
	s.must("volume snapshot create v1@empty")
	proxy.Hold(true)
	s.must("backup create v1@empty --target far --no-wait")
	jobs := apiclient.NewJobs(s.Show().Client().API())
	var last *openapi.Job
	for range 30 { // more than all agents' lanes hold
		var err error
		last, err = jobs.Start(t.Context(), openapi.JobRequest{Kind: openapi.JobVerify, Volume: "x", Target: "far"}, "")
		s.ok(err)
	}
	disk := make([]byte, 4<<20)
	s.write(disk, 4096, 1<<20)
	s.must("volume snapshot create v1@full")
	s.must("backup create v1@full --target near")
	if now, err := jobs.Get(t.Context(), last.JobID); err != nil || now.State != openapi.JobWaiting {
		t.Errorf("the other work has waited for the stalled target's jobs: %+v, %v", now, err)
	}
	proxy.Hold(false)
	await.Until(t, "the stalled jobs", func() bool {
		return len(e2e.Decoded[openapi.JobList](t, s.must("job ls --unfinished -o json")).Items) == 0
	})
	s.must("backup create v1@full --target far")
	s.wantNoSecret("far")

	file := fmt.Sprintf("--target far --targets %s", s.files)
	fresh := newSite(t)
	fresh.must("backup restore v1 --to v1 %s", file)
	fresh.write(disk, 0, 0)
	s.flags = []string{"--api", testport.Reserve(t)}
	s.must("backup rm v1@empty %s", file)
	if left := s.backups("backup verify %s", file); len(left) != 1 {
		t.Errorf("the backups are %+v", left)
	}
	e2e.Compare(t, []byte(s.must("backup restore v1 --out - %s", file)), disk)
}

// wantNoSecret stops the cluster. It searches answers, a support archive, etcd's files and the logs.
func (s site) wantNoSecret(target string) {
	f, err := s.files.Read(target)
	s.ok(err)
	archive := filepath.Join(s.t.TempDir(), "support.tar.gz")
	s.must("support --settings %s %s", s.files, archive)
	unpacked, err := gzip.NewReader(strings.NewReader(e2e.TextOf(s.t, archive)))
	s.ok(err)
	support, err := io.ReadAll(unpacked)
	s.ok(err)
	texts := map[string]string{
		"the support archive": string(support), "the jobs": s.must("job ls -o json"),
		"the targets": s.must("target ls -o json --targets %s", s.files), "the log": s.Process.Stderr(),
	}
	s.ok(s.Stop())
	for _, pattern := range []string{"etcd/data/member/*/*", "*/*.log"} {
		paths, _ := filepath.Glob(filepath.Join(s.Data, pattern))
		if len(paths) == 0 {
			s.t.Errorf("the cluster has no files %s", pattern)
		}
		for _, path := range paths {
			texts[path] = e2e.TextOf(s.t, path)
		}
	}
	for what, text := range texts {
		if strings.Contains(text, f.Identity) || strings.Contains(text, f.SecretAccessKey) {
			s.t.Errorf("%s has a secret", what)
		}
	}
}

// Linux finds a partition table only with its block size, which neither a raw image nor the kernel's client tells.
func TestBackupWithoutAVolumeNamesItsBlockSize(t *testing.T) {
	e2e.Long(t)
	s := newSite(t)
	s.must("target init offsite %s --targets %s", t.TempDir(), s.files)
	s.awaitTargets(1)
	for _, size := range []int{512, 4096} {
		s.must("volume create v%d --size 1MiB --capacity 64MiB --block-size %[1]d", size)
		s.must("backup create v%d", size)
		_, ofImage, _ := e2e.Run(t, nil, s.args("backup restore v%d --out - --targets %s", size, s.files)...)
		p := e2e.Start(t, nil, s.args("backup serve v%d --socket %s/s --targets %s", size, t.TempDir(), s.files)...)
		p.Await(t, "is ready at")
		p.Send(t, syscall.SIGINT)
		p.Exit(t)
		for text, notes := range map[string]string{"--block-size 4096": ofImage, "--sector-size 4096": p.Stderr()} {
			if strings.Contains(notes, text) != (size == 4096) {
				t.Errorf("for blocks of %d bytes, the notes are %q", size, notes)
			}
		}
	}
}
