package backups

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/faultproxy"
)

// wantNextBackup waits until a policy has backed up a new snapshot and keeps two, and compares that backup.
func (s site) wantNextBackup(name string, disk []byte) {
	s.t.Helper()
	since, series := time.Now(), s.Volume(name).VolumeID
	await.Until(s.t, "the next backup of "+name+", and two of the policy's snapshots", func() bool {
		kept := e2e.Decoded[openapi.SnapshotList](s.t, s.must("volume snapshot ls %s -o json", name)).Items
		kept = slices.DeleteFunc(kept, func(s openapi.Snapshot) bool { return !schedule.IsAutomatic(s.Name) })
		return len(kept) == 2 && slices.ContainsFunc(s.backups("backup ls"), func(b openapi.Backup) bool {
			return b.Series == series && b.TakenAt.After(since)
		})
	})
	e2e.Compare(s.t, []byte(s.must("backup restore %s --out - --targets %s", series, s.files)), disk)
}

func TestPolicyFollowsAChangingVolume(t *testing.T) {
	e2e.Long(t)
	s, disk := newSite(t), make([]byte, 8<<20)
	s.must("target init offsite %s --targets %s", t.TempDir(), s.files)
	s.must("policy set p --every 5s --keep-last 2 --backup offsite")
	create := func() {
		s.must("volume create v1 --size 8MiB --capacity 64MiB")
		s.must("volume set v1 --policy p")
	}
	create()
	s.write(disk, 3<<20, 2<<20)
	s.must("volume snapshot create v1@mine")
	s.wantNextBackup("v1", disk)

	s.must("volume resize v1 4MiB --shrink --yes")
	s.wantNextBackup("v1", disk[:4<<20])
	s.must("volume resize v1 40MiB")
	s.wantNextBackup("v1", slices.Concat(disk[:4<<20], make([]byte, 36<<20)))
	s.must("volume rollback v1@mine --yes")
	s.wantNextBackup("v1", disk)
	s.must("volume rename v1 v2")
	create()
	s.wantNextBackup("v2", disk)
	series := s.Volume("v2").VolumeID
	s.must("volume rm v2 --snapshots --yes")
	s.wantNextBackup("v1", make([]byte, 8<<20))
	e2e.Compare(t, []byte(s.must("backup restore %s --out - --targets %s", series, s.files)), disk)
}

func TestMigrationDuringABackup(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts an S3 server")
	}
	e2e.Install(t)
	s, s3 := newSite(t), e2e.StartS3(t)
	proxy := faultproxy.Start(t, strings.TrimPrefix(s3.Endpoint, "http://"))
	s.must("target init far s3://volumes/b?endpoint=http://%s --targets %s", proxy.Addr(), s.files)
	s.awaitTargets(1)
	s.must("volume create v1 --size 256MiB --capacity 64MiB")
	disk := make([]byte, 256<<20)
	for off := 0; off < len(disk); off += 64 << 20 { // more regions than a backup reads at a time
		s.write(disk, off, 4<<20)
	}
	source := s.ServeVolume(t, "v1", "--hostname=h1", "--migration-listen=127.0.0.1:0")
	source.Must("read 0 4k")
	proxy.ToServer(faultproxy.Faults{Delay: 200 * time.Millisecond})
	job := e2e.Decoded[openapi.Job](t, s.must("backup create v1 --no-wait -o json"))
	await.Until(t, "the backup's manifest", func() bool {
		_, err := os.Stat(s3.Folder("volumes", "b/runs"))
		return err == nil
	})
	proxy.Hold(true)
	s.must("volume join v1 --hostname h2")
	s.ServeVolume(t, "v1", "--hostname=h2", "--migration-listen=127.0.0.1:0").Must("write -P 1 192M 4M")
	source.Stop()
	if now := e2e.Decoded[openapi.Job](t, s.must("job show %s -o json", job.JobID)); now.State != openapi.JobRunning {
		t.Errorf("after the migration, the backup is %s", now.State)
	}
	proxy.Hold(false)
	proxy.ToServer(faultproxy.Faults{})
	s.must("job wait %s", job.JobID)
	e2e.Compare(t, []byte(s.must("backup restore v1 --out - --targets %s", s.files)), disk)
}
