package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// A query finds a whole series, to which a volume and its promoted standbys have written. Deletions and restores
// must tell these writers apart.

// writersNamed returns the IDs of the volumes that have an ID or a name. A former name counts only if it is no
// volume's last name.
func writersNamed(series []*Backup, name string) []string {
	last, ever := map[string]bool{}, map[string]bool{}
	for _, b := range series {
		delete(last, b.volumeID)
		if b.volumeID == name || b.Volume.Name == name {
			last[b.volumeID], ever[b.volumeID] = true, true
		}
	}
	if len(last) == 0 {
		last = ever
	}
	return slices.Sorted(maps.Keys(last))
}

func writtenBy(all []*Backup, writers []string) []*Backup {
	return slices.DeleteFunc(slices.Clone(all), func(b *Backup) bool { return !slices.Contains(writers, b.volumeID) })
}

// ToDelete is FindExactly for the backups that the named volume itself has written.
func (t *Target) ToDelete(ctx context.Context, q Query) ([]*Backup, error) {
	found, err := t.FindExactly(ctx, q)
	if err != nil || (q.Snapshot != "" && q.Volume == found[0].series) {
		return found, err
	}
	series := found
	if q.Snapshot != "" {
		if series, err = t.List(ctx, Query{Volume: found[0].series, Owns: q.Owns}); err != nil {
			return nil, err
		}
	}

	writers := writersNamed(series, q.Volume)
	own := writtenBy(found, writers)
	switch {
	case len(own) == 0:
		err = fault.Mark(fmt.Errorf("target %s has no backup of %s", t.Name, q), ErrNoBackup)
		return nil, fault.WithHint(err, "to delete what volume %s has written, name %s",
			found[0].Volume.Name, found[0].volumeID)
	case len(writers) > 1 && q.Snapshot == "":
		return nil, fault.Invalidf("%d volumes called %s have written to target %s: name %s",
			len(writers), q, t.Name, strings.Join(writers, " or "))
	}
	return own, nil
}

// WantNoFormerName returns an error if ToDelete finds the backups of a volume that has had another name since.
func (t *Target) WantNoFormerName(ctx context.Context, q Query) error {
	found, err := t.ToDelete(ctx, q)
	if errors.Is(err, ErrNoBackup) || uuid.Validate(q.Volume) == nil {
		return nil
	} else if err != nil {
		return err
	}

	id := found[0].volumeID
	all, err := t.List(ctx, Query{Volume: found[0].series, Owns: q.Owns})
	if own := writtenBy(all, []string{id}); len(own) > 0 && own[len(own)-1].Volume.Name != q.Volume {
		return fault.Invalidf("the remaining backups with the name %s are of the volume that was renamed to %s: "+
			"to delete them, name %s", q.Volume, own[len(own)-1].Volume.Name, id)
	}
	return err
}

// WarnOfFormerSeries is for the deletion of all backups in a volume's own series. That series has the volume's ID, so
// the user may have meant only the series; but an adopted former standby has written to another series before.
func (t *Target) WarnOfFormerSeries(ctx context.Context, q Query, deleted *Backup, notes *feedback.Sink) {
	id := deleted.volumeID
	if q.Snapshot != "" || deleted.series != id {
		return
	}
	all, _ := t.List(ctx, Query{Volume: id, Owns: q.Owns}) // the deletion has succeeded either way
	if left := writtenBy(all, []string{id}); len(left) > 0 && left[0].series != id {
		notes.Warnf("volume %s still has %s in its former series %s: `graven backup rm %s --all --target %s` deletes "+
			"them", deleted.Volume.Name, words.Count(uint64(len(left)), "backup"), left[0].series, id, t.Name)
	}
}

// Newest returns, of what FindExactly has found, the backup that a volume's name or ID means. A writer's ID means that
// writer, unless it is also the series. Otherwise the cluster's primary of the series decides, if there is one, and
// else the only head.
func Newest(found []*Backup, volume string, primary *recovery.Volume) (*Backup, error) {
	series := timeline.Of(Listed(found))
	var b *openapi.Backup
	switch heads := series.Heads(); {
	case volume != found[0].series && series.Newest(volume) != nil:
		b = series.Newest(volume)
	case primary != nil:
		b = cmp.Or(series.Newest(primary.ID), series.Followed(primary.ID, primary.Protection.Followed))
		if b != nil && b.VolumeID == primary.ID && b.Ended && b.Followed != primary.Protection.Followed {
			b = series.Followed(primary.ID, primary.Protection.Followed) // it has no backup since its promotion
		}
	case len(heads) == 1:
		b = heads[0]
	}
	if b == nil {
		err := fault.Invalidf("volume %s: %s; name the backup that you want", volume, series.DescribeSplit())
		return nil, fault.Mark(err, ErrSplit)
	}
	return found[slices.Index(series, b)], nil
}

// HasSeveralWriters reports whether a standby has been promoted, and has written one of the backups.
func HasSeveralWriters(found []*Backup) bool {
	return len(writtenBy(found, []string{found[0].volumeID})) < len(found)
}

// MayFollow refuses a standby of a volume that has left the query's client since a backup.
func (t *Target) MayFollow(ctx context.Context, q Query, b *Backup) error {
	if q.Owns == nil {
		return nil
	}
	series, err := t.Find(ctx, Query{Volume: b.series})
	if err != nil {
		return err
	}
	heads := timeline.Of(Listed(series)).Heads()
	isForeign := func(o *Backup) bool {
		head := heads.Newest(o.volumeID)
		return head != nil && head.BackupID == o.id && !q.permits(o)
	}
	if own := writtenBy(series, []string{b.volumeID}); len(own) > 0 && q.permits(own[len(own)-1]) &&
		!slices.ContainsFunc(series, isForeign) {
		return nil
	}
	return fault.Invalidf("volume %s has another owner now, so you can't follow it: restore the backup without "+
		"--standby", b.Volume.Name)
}
