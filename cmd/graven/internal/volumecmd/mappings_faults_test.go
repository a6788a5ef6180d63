package volumecmd

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/network/nvmewire"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/nvmehost"
	"github.com/gravenio/graven/volume/manage"
)

func (s *site) awaitAlarm(kind openapi.AlarmKind, want bool) {
	s.t.Helper()
	await.Until(s.t, "the alarm "+string(kind)+" has begun or ended", func() bool {
		status, err := apicall.Answer[openapi.Status](s.api.GetStatusWithResponse(s.t.Context()))
		isIt := func(a openapi.Alarm) bool { return a.Kind == kind }
		return err == nil && slices.ContainsFunc(status.Alarms, isIt) == want
	})
}

// writeOnce does not try another path.
func (d mappedDisk) writeOnce(path int) error {
	return d.Path(path).IO.Start(nvmehost.Blocks(nvmewire.OpWrite, 0, 1), make([]byte, 512)).Wait()
}

func TestMappingsOfABackupWaitForAnOperator(t *testing.T) {
	s := newMappedSite(t)
	s.run("volume publish v --shared")
	former, kept := connectAll(t, s.mapTo("v", "h7", "")), connectAll(t, s.mapTo("v", "h8", ""))
	id, backup := s.find("v").VolumeID, s.Backup(t)
	former.Close() // as if its link had failed, with a write in its queue
	s.run("volume unmap v h7")
	kept.works(2)

	s.RestoreWithout(t, backup, id)
	s.awaitAlarm(openapi.AlarmMappingUnconfirmed, true)
	s.awaitAlarm(openapi.AlarmPublicationDown, false)
	former = connectAll(t, former.Mapping)
	for _, line := range []string{"volume map v h7", "volume map v h7 --host-nqn " + nqnOf("h7")} {
		s.fails(line, "--confirm") // an operator wants to see the lines, or a script maps at each run
	}
	if err := former.writeOnce(0); !errors.Is(err, nvmehost.StatusError(nvmewire.Inaccessible)) {
		t.Fatalf("a write of a mapping that has ended since the backup: %v, want that it waits", err)
	}

	s.run("volume map v h8 --confirm")
	kept.holds(2)
	s.run("volume map v h8")
	s.run("volume unmap v h7")
	former.isRefused()
	s.awaitAlarm(openapi.AlarmMappingUnconfirmed, false)
}

// An operator restores a backup that is too old, and then the newer one. The gateway of the first restore outlasts the
// second, and knows nothing about that backup's mappings.
func TestMappingsWaitAfterASecondRestore(t *testing.T) {
	s := newMappedSite(t)
	id, older := s.find("v").VolumeID, s.Backup(t)
	m := s.mapTo("v", "h7", "")
	newer := s.Backup(t)
	s.run("volume unmap v h7")

	epoch := s.find("v").Log.Epoch
	awaitGateway := func() {
		await.Until(t, "a gateway has reported", func() bool {
			v, err := s.m.Find(t.Context(), "v")
			return err == nil && v.Publication.State == openapi.PublicationServing && v.Log.Epoch > epoch
		})
	}
	s.RestoreWithout(t, older, id)
	awaitGateway()
	s.Restore(t, newer)
	awaitGateway()
	former := connectAll(t, m)
	if err := former.writeOnce(0); !errors.Is(err, nvmehost.StatusError(nvmewire.Inaccessible)) {
		t.Fatalf("a write of a mapping that has ended since the backup: %v, want that it waits", err)
	}
	s.run("volume map v h7 --confirm")
	former.works(1)
}

// A gateway that starts asks the API more often than an agent that has had no answer for some time.
func TestMappingsWaitAfterARollbackThatNoHeartbeatHasShown(t *testing.T) {
	s := newMappedSite(t)
	former := connectAll(t, s.mapTo("v", "h7", ""))
	former.Close() // as if its link had failed, with a write in its queue
	before, backup := s.find("v"), s.CopyEtcd(t)
	s.run("volume unmap v h7")
	connectAll(t, s.mapTo("v", "h8", "")).works(1)

	s.RollBackWithout(t, backup, before.VolumeID)
	await.Until(t, "a gateway has started, or has shown the rollback", func() bool {
		v, err := s.m.Find(t.Context(), "v")
		if err == nil && v.Publication.State == openapi.PublicationServing && v.Log.Epoch > before.Log.Epoch {
			t.Fatalf("a gateway has taken the clients of the copy; a write of the ended mapping gets the error %v",
				connectAll(t, former.Mapping).writeOnce(0))
		}
		return err == nil && v.Unreconciled
	})
}

// The restored etcd knows neither the publication nor the mapping, until the gateway reports them.
func TestMappingNewerThanABackupStays(t *testing.T) {
	s := newMappedSite(t)
	s.run("volume unpublish v")
	backup := s.Backup(t)
	d := connectAll(t, s.mapTo("v", "h7", ""))
	d.works(1)
	s.Restore(t, backup)
	for value := range uint64(3) {
		d.works(value)
	}
}

// saysUnmapped reports whether unmap has found no mapping. It fails then, but promises as much as a success.
func saysUnmapped(said string) bool { return strings.Contains(said, "has no mapping for host") }

// A script repeats its command until the API is back. It must not hear that the volume is unpublished anyway.
func TestMappingNewerThanABackupEndsByTheFirstCommandThatSucceeds(t *testing.T) {
	t.Parallel()
	for _, line := range []string{"volume unmap v h7", "volume unpublish v --force"} {
		t.Run(line, func(t *testing.T) {
			s := newMappedSite(t)
			s.run("volume unpublish v")
			backup := s.Backup(t)
			d := connectAll(t, s.mapTo("v", "h7", ""))
			d.works(1)
			s.Restore(t, backup)
			await.Until(t, "the command succeeds", func() bool {
				_, said, status := s.try(line)
				return status == 0 || saysUnmapped(said)
			})
			if err := d.writeOnce(0); err == nil {
				t.Error("the host has written after the command")
			}
		})
	}
}

// The cluster can't tell a gateway that has ended from one that is cut off, and would report its mapping later.
func TestMappingNewerThanABackupEndsOnlyByAFence(t *testing.T) {
	s := newMappedSite(t)
	s.run("volume unpublish v")
	id, backup := s.find("v").VolumeID, s.Backup(t)
	s.mapTo("v", "h7", "")
	epoch := s.find("v").Log.Epoch
	s.RestoreWithout(t, backup, id)
	await.Until(t, "unmap succeeds", func() bool {
		_, said, status := s.try("volume unmap v h7")
		if strings.Contains(said, "volume reconcile v") { // unless an agent's repair has opened the log first
			s.try("volume reconcile v")
		}
		return status == 0 || saysUnmapped(said)
	})
	if now := s.find("v").Log.Epoch; now <= epoch {
		t.Errorf("the log has the epoch %d, which does not fence %d", now, epoch)
	}
}

func TestHostOfAnUnpublishedVolumeGetsErrors(t *testing.T) {
	s := newMappedSite(t)
	d := connectAll(t, s.mapTo("v", "h7", ""))
	d.works(1)
	s.run("volume unpublish v --force")
	for path := range 3 {
		await.Until(t, "the write is denied", func() bool {
			return errors.Is(d.writeOnce(path), nvmehost.StatusError(nvmewire.AccessDenied))
		})
	}
}

func TestHostWithOnePathRaisesAnAlarm(t *testing.T) {
	s := newMappedSite(t)
	m := s.mapTo("v", "h7", "--no-key")
	connectAll(t, m).Close()
	connect := func(path int, o nvmehost.Options) *nvmehost.Controller {
		o.Host, o.Subsystem = m.HostNqn, m.SubsystemNqn
		c, err := nvmehost.Connect(m.Paths[path].Address, o)
		s.ok(nil, err)
		t.Cleanup(c.Close)
		return c
	}
	hasStates := func(want ...string) {
		await.Until(t, "the paths have their states", func() bool { return slices.Equal(s.pathStates("v"), want) })
	}

	single := connect(0, nvmehost.Options{NoMultipath: true})
	hasStates("disconnected", "disconnected", "single")
	s.awaitAlarm(openapi.AlarmMappingPaths, false)
	single.Close()
	connect(0, nvmehost.Options{})
	s.awaitAlarm(openapi.AlarmMappingPaths, true)
	connect(1, nvmehost.Options{})
	s.awaitAlarm(openapi.AlarmMappingPaths, false)
}

// The volume is newer than the backup of etcd, so its mapping is lost. The host's old paths must not get the disk.
func TestMappingAfterAnAdoption(t *testing.T) {
	s := newMappedSite(t)
	backup := s.Backup(t)
	s.run("volume create new --size 16MiB --capacity 64MiB")
	former := connectAll(t, s.mapTo("new", "h7", ""))
	former.works(1)
	identity := former.identity(0)
	s.run("volume unpublish new --force")
	s.ok(s.m.Set(t.Context(), "new", manage.SetOptions{})) // waits for the description
	former.Close()

	s.Restore(t, backup)
	await.Until(t, "the adoption", func() bool {
		r, err := s.m.Adopt(t.Context(), apicall.ClusterStore, manage.AdoptOptions{All: true})
		return err == nil && len(r.Adopted) == 1
	})
	s.awaitPortals("new")
	d := connectAll(t, s.mapTo("new", "h7", ""))
	d.holds(1)
	if d.identity(0) != identity {
		t.Error("the adoption has changed the disk's identity")
	}
	if err := former.try(2); !errors.Is(err, nvmehost.StatusError(nvmewire.InvalidHost)) {
		t.Errorf("a write of the former mapping: %v, want that its connect is refused", err)
	}
}
