package manage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/manage/internal/backup"
)

// reportTime is how long an operation that needs no cluster tries to tell the cluster what it has found.
const reportTime = 3 * time.Second

// InitTarget makes an existing folder or bucket a backup target, writes the target's file to [Options.Targets],
// and returns the target's URL. It needs no cluster.
func (m *Manager) InitTarget(ctx context.Context, name, place string) (string, error) {
	return m.InitTargetWithCA(ctx, name, place, "")
}

// InitTargetWithCA is [Manager.InitTarget] for an S3 server with a private certificate authority. The target's file,
// also an existing file, gets ca: the authority's certificates in PEM.
func (m *Manager) InitTargetWithCA(ctx context.Context, name, place, ca string) (_ string, err error) {
	defer classify(ctx, &err)
	if m.targets == "" {
		return "", fault.Invalidf("no folder is set for the files of targets")
	}
	if limits.IsNone(name) {
		return "", fault.Invalidf("the target is called %s, which in a policy means none: choose another name", name)
	}
	f, err := backup.InitWithCA(ctx, m.targets, name, place, ca)
	if err != nil {
		return "", err
	}
	return f.URL, nil
}

// ListBackups returns the backups in a target by series, the oldest first. An empty part of the name selects all.
// Like the other methods for backups, it needs the target's file in [Options.Targets], and no cluster. Jobs make
// backups, and restore them to volumes.
func (m *Manager) ListBackups(ctx context.Context, target string, of SnapshotName) ([]openapi.Backup, error) {
	return m.list(ctx, target, func(t *openTarget) ([]*backup.Backup, error) {
		if of.Volume == "" {
			defer t.noteRemains(ctx)
		}
		return t.List(ctx, of.query(nil))
	})
}

// list is inTarget for a result with all details.
func (m *Manager) list(
	ctx context.Context, target string, do func(*openTarget) ([]*backup.Backup, error),
) ([]openapi.Backup, error) {
	var found []*backup.Backup
	_, err := m.inTarget(ctx, target, func(t *openTarget) (_ []*backup.Backup, err error) {
		found, err = do(t)
		return nil, err
	})
	if err != nil {
		return nil, err
	}
	return backup.Listed(found), nil
}

func (t *openTarget) noteRemains(ctx context.Context) {
	all, _ := t.Remains(ctx) // the list has the same error
	for _, b := range all {
		t.notes.Infof("Volume %s has only an unfinished backup. Unless that still runs, `graven backup rm %s --all` "+
			"frees its space.", b.Volume.Name, b.Public().Series)
	}
}

// cleared reports that a deletion has found only unfinished backups.
func (t *openTarget) cleared(volume string, err error) error {
	if err == nil {
		t.notes.Infof("Volume %s had only an unfinished backup, whose space is free now.", volume)
	}
	return err
}

// VerifyBackups reads all data of backups. Damage is part of the result, and no error. If the target refuses access to
// the data of some volumes, the backups of the other volumes come with the error.
func (m *Manager) VerifyBackups(ctx context.Context, target string, of SnapshotName) ([]openapi.Backup, error) {
	var verified []openapi.Backup
	_, err := m.inTarget(ctx, target, func(t *openTarget) ([]*backup.Backup, error) {
		t.Outlast = commandOutageTime
		read, err := t.verify(ctx, of.query(nil))
		for _, b := range read {
			verified = append(verified, b.Public())
		}
		return nil, err
	})
	return verified, err
}

// DeleteBackups deletes a backup, or without a snapshot's name all backups of a volume, and frees their space.
func (m *Manager) DeleteBackups(ctx context.Context, target string, of SnapshotName) ([]openapi.Backup, error) {
	return m.inTarget(ctx, target, func(t *openTarget) ([]*backup.Backup, error) {
		return t.delete(ctx, of.query(nil))
	})
}

// ExportBackup writes a backup as a raw image; without a snapshot's name, the volume's newest backup.
func (m *Manager) ExportBackup(
	ctx context.Context, target string, of SnapshotName, out io.Writer,
) (*openapi.Backup, error) {
	written, _, err := m.exportBackup(ctx, target, of, out, false)
	return written, err
}

// SalvageBackup is [Manager.ExportBackup], but continues past damage. It returns the parts of the image that may have
// older data or zeroes.
func (m *Manager) SalvageBackup(
	ctx context.Context, target string, of SnapshotName, out io.Writer,
) (*openapi.Backup, []openapi.LostRange, error) {
	return m.exportBackup(ctx, target, of, out, true)
}

func (m *Manager) exportBackup(
	ctx context.Context, target string, of SnapshotName, out io.Writer, skipsDamage bool,
) (_ *openapi.Backup, lost []openapi.LostRange, _ error) {
	written, err := m.inTarget(ctx, target, func(t *openTarget) ([]*backup.Backup, error) {
		t.Outlast = commandOutageTime
		found, err := t.findExactly(ctx, of.query(nil))
		if err != nil {
			return nil, err
		}
		b, err := t.newest(ctx, found, of, of.Volume)
		if err != nil {
			return nil, err
		}
		if skipsDamage {
			err = t.salvage(ctx, b)
		}
		if lost = t.lost; err == nil {
			err = t.WriteImage(ctx, b, out)
		}
		t.tellOfDamage(ctx, b, err)
		if err == nil && b.Volume.BlockSize == BlockSize {
			t.notes.Notef("volume %s has blocks of %d bytes, which a raw image does not record: give a volume with "+
				"this image --block-size %[2]d", b.Volume.Name, BlockSize)
		}
		return []*backup.Backup{b}, err
	})
	if err != nil {
		return nil, nil, err
	}
	return &written[0], lost, nil
}

// salvage prepares a restore that continues past damage.
func (t *openTarget) salvage(ctx context.Context, b *backup.Backup) (err error) {
	if t.lost, err = t.Salvage(ctx, b, t.notes); len(t.lost) > 0 {
		t.tellCluster(ctx, []*backup.Backup{b})
	}
	return err
}

// sendBackups answers an API server that lists a target for a client.
func (m *Manager) sendBackups(ctx context.Context, r transfer.Request, out io.Writer) error {
	var list openapi.BackupList
	var err error
	if r.Admin && !r.NewestAfter.IsZero() {
		list.Items, err = m.list(ctx, r.Target, func(t *openTarget) ([]*backup.Backup, error) {
			return t.ListNewest(ctx, r.NewestAfter)
		})
	} else {
		q := backup.Query{Volume: r.Volume, Owns: rightsOf(r.Client, r.Groups, r.Admin)}
		list, err = m.listWhole(ctx, r.Target, q)
	}
	if err != nil {
		return err
	}
	return json.NewEncoder(out).Encode(list)
}

// listWhole also lists the unfinished first backups, unless the query names a volume. It looks for them first, so that
// it misses none that ends meanwhile.
func (m *Manager) listWhole(ctx context.Context, target string, q backup.Query) (list openapi.BackupList, err error) {
	list.Items, err = m.list(ctx, target, func(t *openTarget) ([]*backup.Backup, error) {
		if q.Volume == "" {
			unfinished, err := t.Unfinished(ctx, q)
			if list.Unfinished = backup.Listed(unfinished); err != nil {
				return nil, err
			}
		}
		return t.List(ctx, q)
	})
	return list, err
}

func (n SnapshotName) query(owns func(string, []string) bool) backup.Query {
	return backup.Query{Volume: n.Volume, Snapshot: n.Snapshot, Owns: owns}
}

// rightsOf returns the test whether a client owns a volume; nil for an admin.
func rightsOf(name string, groups []string, admin bool) func(string, []string) bool {
	if admin {
		return nil
	}
	roles := []identity.Role{identity.RoleClient}
	return identity.Principal{Name: name, Groups: groups, Roles: roles, Via: identity.ViaToken}.Owns
}

// openTarget is a backup target during one operation.
type openTarget struct {
	*backup.Target
	m      *Manager // shows no progress, because only the target knows how much is left
	notes  *feedback.Sink
	caller identity.Principal  // see backup.Site
	lost   []openapi.LostRange // by salvage
}

// inTarget runs an operation on a target, and shows its progress.
func (m *Manager) inTarget(
	ctx context.Context, name string, do func(*openTarget) ([]*backup.Backup, error),
) (_ []openapi.Backup, err error) {
	defer classify(ctx, &err)
	t := m.withoutTarget()
	if t.Target, err = m.openTarget(ctx, name); err != nil {
		return nil, err
	}
	defer t.Close()
	defer t.notes.Track(feedback.Backup, t.progress)()
	found, err := do(t)
	if err != nil {
		return nil, err
	}
	all := []openapi.Backup{}
	for _, b := range found {
		if b != nil {
			all = append(all, b.Public())
		}
	}
	return all, nil
}

func (m *Manager) withoutTarget() *openTarget {
	quiet := *m
	t := &openTarget{m: &quiet, notes: m.begin().Feedback}
	quiet.notify, quiet.progress = t.notes.Pass, nil
	return t
}

func (m *Manager) openTarget(ctx context.Context, name string) (*backup.Target, error) {
	f, err := m.targets.Read(name)
	if err != nil {
		return nil, err
	}
	t, err := backup.Open(ctx, f)
	if err != nil {
		host, _ := os.Hostname() // the user of a job is elsewhere
		return nil, fmt.Errorf("on host %s: %w", host, err)
	}
	return t, nil
}

func (t *openTarget) progress() feedback.Progress {
	done, total := t.Progress.Done.Load(), t.Progress.Total.Load()
	total = max(done, total)
	if err := t.Outage(); err != nil {
		return feedback.Progress{Text: "waiting for " + err.Error(), Done: done, Left: total - done}
	}
	if total == 0 {
		return feedback.Progress{Text: "working with target " + t.Name}
	}
	return feedback.Progress{Text: words.Size(done) + " of " + words.Size(total), Done: done, Left: total - done}
}

func wantVolume(q backup.Query) error {
	if q.Volume == "" {
		return fault.Invalidf("%q names no volume: write VOLUME or VOLUME@SNAPSHOT", q)
	}
	return nil
}

func (t *openTarget) findExactly(ctx context.Context, q backup.Query) ([]*backup.Backup, error) {
	if err := wantVolume(q); err != nil {
		return nil, err
	}
	found, err := t.FindExactly(ctx, q)
	for _, b := range slices.Backward(found) {
		if b.Volume.Name == q.Volume {
			t.warnOfNamesake(ctx, q.Volume, b.Public().VolumeID)
			break
		}
	}
	return found, err
}

// warnOfNamesake tells a user who may mean another volume than the one that had the name at its backup.
func (t *openTarget) warnOfNamesake(ctx context.Context, name, writerID string) {
	if named, writerExists := t.namesake(ctx, name, writerID); named != nil && writerExists {
		t.notes.Warnf("The backups with the name %s are of volume %s, which has another name now. "+
			"For those of today's %[1]s, name %[3]s.", name, writerID, named.VolumeID)
	}
}

func (t *openTarget) verify(ctx context.Context, q backup.Query) ([]*backup.Backup, error) {
	found, err := t.Find(ctx, q)
	if err != nil {
		return nil, err
	}
	defer t.tellCluster(ctx, found)
	return t.Verify(ctx, found, t.notes)
}

func (t *openTarget) delete(ctx context.Context, q backup.Query) ([]*backup.Backup, error) {
	all := q.Snapshot == "" && q.Owns == nil // unfinished runs may be those of another owner
	if all {
		if cleared, err := t.Clear(ctx, q.Volume); cleared || err != nil {
			return nil, t.cleared(q.Volume, err)
		}
	}
	if err := wantVolume(q); err != nil {
		return nil, err
	}
	found, err := t.ToDelete(ctx, q)
	if all && errors.Is(err, backup.ErrNoBackup) {
		if cleared, err := t.ClearNamed(ctx, q.Volume); cleared || err != nil {
			return nil, t.cleared(q.Volume, err)
		}
	}
	if err == nil && q.Snapshot == "" {
		err = t.wantNoNamesake(ctx, q.Volume, found[0].Public().VolumeID)
	}
	if err == nil && q.Snapshot == "" { // a repeated command would find the volume that had the name before
		err = t.WantNoFormerName(ctx, q)
	}
	if err != nil {
		return nil, err
	}
	defer t.tellCluster(ctx, found)
	if err = t.Delete(ctx, found, all, t.notes); err == nil {
		t.WarnOfFormerSeries(ctx, q, found[0], t.notes)
	}
	return found, err
}

// wantNoNamesake refuses a name that means another volume in the cluster than in the target, unless the backups'
// volume is gone. A standby's name is refused in any case: its primary may be in another cluster.
func (t *openTarget) wantNoNamesake(ctx context.Context, name, writerID string) error {
	named, writerExists := t.namesake(ctx, name, writerID)
	if named == nil || (!writerExists && (named.Protection == nil || named.Protection.Followed == "")) {
		return nil
	}
	return fault.Invalidf("the backups with the name %s in target %s are of another volume than today's %[1]s: "+
		"to delete them, name %[3]s", name, t.Name, writerID)
}

// namesake returns the volume that has a name in the cluster, unless that volume has written the name's backups, or no
// cluster answers. writerExists is false if the cluster is known not to have the writer.
func (t *openTarget) namesake(ctx context.Context, name, writerID string) (_ *openapi.Volume, writerExists bool) {
	ctx, cancel := context.WithTimeout(ctx, reportTime)
	defer cancel()
	named, err := t.m.Find(ctx, name)
	if err != nil || named.VolumeID == writerID {
		return nil, false
	}
	_, err = t.m.Find(ctx, writerID)
	return named, !errors.Is(err, ErrNotFound)
}

// tellOfDamage raises the alarm if a restore has ended with damage.
func (t *openTarget) tellOfDamage(ctx context.Context, b *backup.Backup, err error) {
	if errors.Is(err, backup.ErrDamaged) {
		t.tellCluster(ctx, []*backup.Backup{b})
	}
}

// tellCluster updates the records of the volumes that have written some backups, if a cluster answers and has
// these volumes. Otherwise their next backups do that.
func (t *openTarget) tellCluster(ctx context.Context, backups []*backup.Backup) {
	writers := map[string]bool{}
	for _, b := range backups {
		writers[b.Public().VolumeID] = true
	}
	for id := range writers {
		soon, cancel := context.WithTimeout(ctx, reportTime)
		s, err := t.site(soon, id, false)
		if cancel(); err == nil {
			err = s.ReportState(ctx)
		} else if !openapi.IsProblem(err, openapi.ProblemNotFound) {
			return
		}
		t.m.cluster.Logger.Debug("reported the backups of a volume", "volume", id, "err", err)
	}
}
