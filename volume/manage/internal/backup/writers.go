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
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// A query finds a whole series, to which a volume and its promoted standbys have written. Deletions and restores
// must tell these writers apart: a standby may have been promoted only for a drill.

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

// Newest returns, of what FindExactly has found, the newest state of the named volume, and a warning. If the cluster
// has that volume as a primary, its past decides. Otherwise it is the volume's own newest backup, unless the volume has
// handed over. What a site has discarded counts only if the site's own ID is named. If the name may mean another site's
// backup, the backup comes with an error that lists the choices.
func Newest(found []*Backup, volume string, here recovery.Here) (_ *Backup, warning string, _ error) {
	// The series is also the ID of its first writer, but lists and errors offer it in place of an ambiguous name.
	if own := writtenBy(found, []string{volume}); len(own) > 0 && volume == own[0].series {
		volume = own[len(own)-1].Volume.Name
	}
	return newestOf(found, volume, here)
}

func newestOf(found []*Backup, volume string, here recovery.Here) (_ *Backup, warning string, _ error) {
	listed := Listed(found)
	var states []*Backup
	for _, i := range recovery.States(listed, here) {
		states = append(states, found[i])
	}
	goesOn := func(b *Backup) bool { return !b.Final && !recovery.HasHandedOver(listed, slices.Index(found, b)) }

	if own := writtenBy(found, []string{volume}); here.Volume == nil && len(own) > 0 && volume != own[0].series {
		if last := own[len(own)-1]; goesOn(last) || last.isDiscarded() {
			return last, laterThan(last, states), nil
		}
	}
	if len(states) == 0 { // such as a backup that the user has named
		last := found[len(found)-1]
		if last.isDiscarded() {
			warning = "its site has given this backup up with `demote --discard`"
		}
		return last, warning, nil
	}

	b := states[len(states)-1]
	own := writtenBy(states, writersNamed(states, volume))
	if n := len(own); here.Volume == nil && n > 0 && goesOn(own[n-1]) && !hasGivenWay(found, own[n-1]) {
		b = own[n-1]
	}
	i := slices.Index(found, b)
	if why := cmp.Or(recovery.Contest(listed, here, i), laterThan(b, states)); why != "" {
		return b, "", fault.Invalidf("volume %s: %s; name the backup that you want, such as %s@%s",
			cmp.Or(b.Volume.Name, volume), why, b.series, b.id)
	}
	return b, recovery.GivenUp(listed, here, i), nil
}

// laterThan describes the later backups if a backup is not the newest of some states, and else "".
func laterThan(b *Backup, states []*Backup) string {
	if len(states) == 0 || states[len(states)-1].name <= b.name {
		return ""
	}
	last := states[len(states)-1]
	return fmt.Sprintf("volume %s at another site has later backups of it, until %s; unless that is a drill, "+
		"restore %s@%s", last.Volume.Name, words.Time(last.time), last.series, last.id)
}

// hasGivenWay reports whether a backup's volume has ended with `demote --discard`.
func hasGivenWay(all []*Backup, b *Backup) bool {
	own := writtenBy(all, []string{b.volumeID})
	return own[len(own)-1].isDiscarded()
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
	if newest, _, _ := newestOf(series, b.volumeID, recovery.Here{}); q.permits(newest) {
		return nil
	}
	return fault.Invalidf("volume %s has another owner now, so you can't follow it: restore the backup without "+
		"--standby", b.Volume.Name)
}
