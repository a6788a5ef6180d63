package backups

import (
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/fleet"
	"github.com/gravenio/graven/test/nbdload"
)

const resting = "--every=366d"

// nights is a volume under a writing guest, whose policy takes and backs up a snapshot every five seconds.
type nights struct {
	*e2e.CopiesSite
	every string            // the policy's present flag
	taken []string          // all snapshots that the policy has taken, the oldest first
	sums  map[string]uint32 // of their disks
}

// sum returns the checksum of the areas that the guest writes, and false if the export has failed.
func (n *nights) sum(api, snapshot string) (uint32, bool) {
	image := filepath.Join(n.Dir(), "image")
	defer n.RemoveAll(image)
	_, errs, status := e2e.Run(n.T, nil, "--api", api, "volume", "export", snapshot, "--format", "raw", "--out", image)
	if status != 0 {
		n.T.Log(errs)
		return 0, false
	}
	f, err := os.Open(image)
	n.OK(err)
	defer f.Close()
	sum := crc32.NewIEEE()
	for _, a := range append(slices.Clip(n.Areas), n.Filled) {
		_, err := io.Copy(sum,
			io.NewSectionReader(f, int64(a.First*nbdload.Sector), int64((a.End-a.First)*nbdload.Sector)))
		n.OK(err)
	}
	return sum.Sum32(), true
}

// look returns the policy's snapshots, and notes the new ones. The policy rests meanwhile, or on a slow machine it
// would delete snapshots before their exports.
func (n *nights) look() (names []string) {
	known := len(n.taken)
	for _, s := range e2e.Shown[openapi.SnapshotList](n.Site, "volume", "snapshot", "ls", "v1").Items {
		if !schedule.IsAutomatic(s.Name) {
			continue
		}
		if names = append(names, s.Name); !slices.Contains(n.taken, s.Name) {
			n.taken = append(n.taken, s.Name)
		}
	}
	if len(n.taken) > known+1 {
		n.Graven("policy", "set", "p", resting)
		defer n.Graven("policy", "set", "p", n.every)
	}
	for _, name := range n.taken[known:] {
		n.Until("an export of "+name, func() (ok bool) {
			n.sums[name], ok = n.sum(n.API, "v1@"+name)
			return ok
		})
	}
	return names
}

func (n *nights) backups() (names []string) {
	for _, b := range e2e.Shown[openapi.BackupList](n.Site, "backup", "ls").Items {
		names = append(names, b.Snapshot)
	}
	return names
}

func (n *nights) restart(p *fleet.Process) {
	n.OK(p.Kill())
	n.OK(p.Start())
}

// killBackup kills the owner of the next backup that it sees running.
func (n *nights) killBackup() {
	n.Until("a backup runs", func() bool {
		for _, j := range e2e.Shown[openapi.JobList](n.Site, "job", "ls").Items {
			for _, a := range n.Agents() {
				if j.Kind == openapi.JobBackup && j.State == openapi.JobRunning && j.Owner == "agent "+a.Name {
					n.restart(a.Process)
					return true
				}
			}
		}
		return false
	})
}

func (n *nights) killLeader() {
	for _, s := range n.Servers() {
		n.restart(s.Process)
		n.OK(s.Ready(n.Ctx()))
	}
}

func TestThirtyNights(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes")
	}
	const keep = 10
	s3 := e2e.StartS3(t)
	t.Setenv("GRAVEN_TARGETS", t.TempDir())
	e2e.Must(t, "target", "init", "offsite", "s3://volumes/backups?endpoint="+s3.Endpoint)
	n := &nights{CopiesSite: e2e.NewCopiesSite(t, e2e.ShortLease, 3, 3), sums: map[string]uint32{}}
	n.Graven("volume", "snapshot", "create", "v1@mine")
	n.every = "--every=5s"
	n.Graven("policy", "set", "p", n.every, fmt.Sprint("--keep-last=", keep), "--backup=offsite")
	n.Graven("volume", "set", "v1", "--policy=p")
	faults := []func(){n.killBackup, n.killLeader, func() { n.KillGateway(); n.Serve() }}
	for round := 0; len(n.taken) < 30; round++ {
		next := len(n.taken) + 2 + n.Random.IntN(2)
		n.Until("further nights", func() bool { n.look(); return len(n.taken) >= next })
		n.Nap(5 * time.Second)
		faults[round%len(faults)]()
	}
	n.CompareDisk(n.Areas...)

	n.every = resting
	n.Graven("policy", "set", "p", n.every)
	var snapshots, backups []string
	await.Until(t, func() string { return fmt.Sprint("snapshots ", snapshots, ", backups ", backups) }, func() bool {
		snapshots, backups = n.look(), n.backups()
		return slices.Equal(snapshots, n.taken[len(n.taken)-keep:]) && len(backups) == keep &&
			backups[keep-1] == snapshots[keep-1] &&
			len(e2e.Shown[openapi.JobList](n.Site, "job", "ls", "--unfinished").Items) == 0
	})
	n.Graven("volume", "snapshot", "rm", "v1@mine")
	n.Stop()

	fresh, disks := e2e.VolumeCluster(t, e2e.LongLease), map[uint32]bool{}
	for _, name := range backups {
		e2e.Must(t, "--api", fresh.API, "backup", "restore", "v1@"+name, "--to", "r")
		sum, ok := n.sum(fresh.API, "r@"+name)
		if disks[sum] = true; !ok || sum != n.sums[name] {
			t.Errorf("backup %s restores to the checksum %x, and its snapshot had %x", name, sum, n.sums[name])
		}
		e2e.Must(t, "--api", fresh.API, "volume", "rm", "r", "--snapshots", "--yes")
	}
	if len(disks) < keep/2 {
		t.Errorf("the guest has hardly written: the backups have %d different disks", len(disks))
	}
}
