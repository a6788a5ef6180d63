package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/objects"
)

// Backup is a backup as lists show it.
type Backup struct {
	*run
	header
	damaged bool
	salvage
}

// Public returns the backup as the API has it.
func (b *Backup) Public() openapi.Backup {
	return openapi.Backup{
		BackupID: b.id, Series: b.series, VolumeID: b.volumeID, Volume: b.Volume.Name, Snapshot: b.Snapshot,
		TakenAt: b.time, SizeBytes: b.Size, DataBytes: b.Data, AddedBytes: b.Added, Final: b.Final, Damaged: b.damaged,
		Together: b.Together,
	}
}

// Listed returns backups, which are sorted by their series, with all that a restore of many volumes must know. A job's
// result has less, because etcd stores it.
func Listed(backups []*Backup) []openapi.Backup {
	all := make([]openapi.Backup, len(backups))
	var described []*openapi.Backup // the newest of each writer of the series
	for i, b := range slices.Backward(backups) {
		one := &all[i]
		*one = b.Public()
		one.Frozen, one.ClusterID = imported.IsFrozen(b.SnapshotID), b.Cluster
		one.Identity, one.Origin, one.Followed, one.Number = b.identity, b.Origin, b.Followed, b.number
		one.Moment, one.TookOver, one.SourceID = b.Moment, b.TookOver, cmp.Or(b.Source,
			&openapi.StandbySource{}).VolumeID
		if one.Ended, one.DiscardNumber = b.ended, b.discardNumber; b.Discarded {
			one.Ended, one.DiscardNumber = true, cmp.Or(b.discardNumber, b.number)
		}
		one.SnapshotAt, one.PromotedAt, one.HandedOver = b.SnapshotAt, b.PromotedAt, b.HandedOver
		one.FirstBackupAt, one.Salvaged, one.ForkNumber = b.FirstBackupAt, b.Salvaged, b.ForkNumber
		if b.Together != "" || len(b.Partners) > 0 {
			one.Members, one.Partners, one.BackedUp = b.Members, ifAny(b.Partners), b.BackedUp
		}
		if b.Snapshot == "" {
			continue
		}

		if len(described) > 0 && described[0].Series != b.series {
			described = nil
		}
		if !slices.ContainsFunc(described, func(o *openapi.Backup) bool { return o.VolumeID == b.volumeID }) {
			s := b.Volume.Specification()
			s.Together = cmp.Or(s.Together, b.Together)
			one.Spec, described = &s, append(described, one)
		}
		for _, one := range described { // a promotion by 0.11.0 has recorded no policies
			if one.Policies == nil && len(one.Spec.Policies) > 0 {
				one.Policies = ifAny(b.Policies)
			}
		}
	}
	for first := 0; first < len(all); {
		count := 1
		for first+count < len(all) && all[first+count].Series == all[first].Series {
			count++
		}
		markDiscarded(timeline.Of(all[first : first+count]))
		first += count
	}
	return all
}

// markDiscarded marks the backups that a site has given up, unless they are in the past of a site that goes on.
func markDiscarded(series timeline.Series) {
	isGivenUp := func(b *openapi.Backup) bool { return b.DiscardNumber > 0 }
	if series.Last(isGivenUp) == nil {
		return
	}
	for _, b := range series {
		b.Discarded = isGivenUp(b)
	}
	for _, head := range series.Heads() {
		for _, b := range series.Past(head) {
			b.Discarded = false
		}
	}
}

// ifAny returns nil for an empty list. The lists of openapi.Backup are pointers, because programs may compare it.
func ifAny[T any](list []T) *[]T {
	if len(list) == 0 {
		return nil
	}
	return &list
}

// ListNewest returns the newest backup of each series, if its snapshot was taken after a time.
func (t *Target) ListNewest(ctx context.Context, after time.Time) ([]*Backup, error) {
	all, err := t.listAll(ctx, runsFolder)
	if err != nil {
		return nil, err
	}
	var newest listing
	for _, series := range slices.Sorted(maps.Keys(all)) {
		if r := all[series].backups().newest(); r != nil && r.time.After(after) {
			newest = append(newest, r)
		}
	}
	return t.describe(ctx, newest)
}

// Query selects backups.
type Query struct {
	// Volume is a name that a volume of the series has had, its ID, or the series; "" for all.
	Volume string
	// Snapshot is a snapshot's name or a backup's ID; "" for all.
	Snapshot string
	// Owns, unless nil, reports whether the client may use the backups of a volume with this owner and these groups.
	Owns func(owner string, groups []string) bool
}

func (q Query) String() string { return strings.TrimSuffix(q.Volume+"@"+q.Snapshot, "@") }

func (q Query) permits(b *Backup) bool {
	return q.Owns == nil || q.Owns(b.Volume.Owner, b.Volume.Groups)
}

// List returns backups by their series, the oldest first.
func (t *Target) List(ctx context.Context, q Query) (found []*Backup, _ error) {
	all, err := t.listAll(ctx, runsFolder)
	if err != nil {
		return nil, err
	}
	matches, err := t.match(ctx, all, q)
	if err != nil {
		return nil, err
	}
	for _, series := range matches {
		backups, err := t.describe(ctx, all[series].backups())
		if err != nil {
			return nil, err
		}
		damaged := all[series].damaged()
		for _, b := range backups {
			if !q.permits(b) || !slices.Contains([]string{"", b.Snapshot, b.id}, q.Snapshot) {
				continue
			}
			affected, err := t.isAffected(ctx, b.run, damaged)
			if err != nil {
				return nil, err
			}
			b.damaged, found = b.damaged || affected, append(found, b)
		}
	}
	return found, nil
}

// match returns the series that a query names. It looks for a former name only if no volume has the name now.
func (t *Target) match(ctx context.Context, all map[string]listing, q Query) (found []string, _ error) {
	var newest, older listing
	for _, series := range slices.Sorted(maps.Keys(all)) {
		writers := map[string]bool{}
		for _, r := range slices.Backward(all[series].backups()) {
			if writers[r.volumeID] {
				older = append(older, r)
			} else {
				writers[r.volumeID], newest = true, append(newest, r)
			}
		}
		if q.Volume == "" || q.Volume == series || writers[q.Volume] {
			found = append(found, series)
		}
	}
	for _, runs := range []listing{newest, older} {
		if len(found) > 0 || uuid.Validate(q.Volume) == nil {
			break
		}
		backups, err := t.describe(ctx, runs)
		if err != nil {
			return nil, err
		}
		for _, b := range backups {
			if b.Volume.Name == q.Volume && q.permits(b) {
				found = append(found, b.series)
			}
		}
	}
	return slices.Compact(found), nil
}

// describe reads the headers of runs. One that is damaged gets the volume of another run by the same writer.
func (t *Target) describe(ctx context.Context, runs listing) ([]*Backup, error) {
	all := make([]*Backup, len(runs))
	for i, r := range runs {
		all[i] = &Backup{run: r}
	}
	err := each(ctx, all, func(ctx context.Context, b *Backup) (err error) {
		b.header, err = t.header(ctx, b.run)
		if b.damaged = err != nil; errors.Is(err, objects.ErrNotExist) {
			b.run = nil
		}
		return unlessDamage(err)
	})
	all = slices.DeleteFunc(all, func(b *Backup) bool { return b.run == nil })
	last := map[string]*Backup{} // by the writers
	for _, b := range all {
		if b.damaged {
			continue
		}
		if before := last[b.volumeID]; before != nil && recovery.IsDeletedDisk(b.Volume.Name, b.volumeID) {
			b.takePlaceOf(&before.header)
		}
		last[b.volumeID] = b
	}
	for _, b := range all {
		if b.damaged {
			b.Volume = cmp.Or(last[b.volumeID], &Backup{}).Volume
		}
	}
	return all, err
}

// takePlaceOf is for a backup that has begun while its disk was being deleted. The disk had lost its name, its group
// and its policies by then, and a restore must bring them back.
func (h *header) takePlaceOf(before *header) {
	h.Volume.Name, h.Policies = before.Volume.Name, before.Policies
	h.Together, h.Members, h.Partners = before.Together, before.Members, before.Partners
	now, was := &h.Volume.Spec, &before.Volume.Spec
	now.Together, now.Policies, now.DefaultPolicy = was.Together, was.Policies, was.DefaultPolicy
}

// Find is List, but fails without a backup.
func (t *Target) Find(ctx context.Context, q Query) ([]*Backup, error) {
	found, err := t.List(ctx, q)
	if err != nil || len(found) > 0 {
		return found, err
	}

	text := fmt.Sprintf("target %s has no backup of %s", t.Name, cmp.Or(q.String(), "a volume"))
	if ids := t.nameless(ctx, q); len(ids) > 0 {
		text += ", unless it is among those that damage has left without a name: " + words.List(ids)
	}
	return nil, fault.WithHint(fault.Mark(errors.New(text), ErrNoBackup),
		"`graven backup ls --target %s` lists those that you may use", t.Name)
}

// nameless returns the IDs of the volumes that a query can't find by a name, because all their manifests are damaged.
func (t *Target) nameless(ctx context.Context, q Query) (ids []string) {
	if q.Volume == "" || uuid.Validate(q.Volume) == nil {
		return nil
	}
	newest, _ := t.ListNewest(ctx, time.Time{}) // the result only adds to an error
	for _, b := range newest {
		if !b.damaged {
			continue
		}
		all, _ := t.List(ctx, Query{Volume: b.series, Owns: q.Owns})
		if len(all) > 0 && all[len(all)-1].Volume.Name == "" {
			ids = append(ids, b.volumeID)
		}
	}
	return ids
}

// FindExactly is Find, but fails if the volume's name stands for several series, or the snapshot's name for
// several backups.
func (t *Target) FindExactly(ctx context.Context, q Query) ([]*Backup, error) {
	found, err := t.Find(ctx, q)
	// An adopted volume can have written to a former series, too. Its ID means its own, or nothing could name that.
	if slices.ContainsFunc(found, func(b *Backup) bool { return b.series == q.Volume }) {
		found = slices.DeleteFunc(found, func(b *Backup) bool { return b.series != q.Volume })
	}

	var choices []string
	for i, b := range found {
		if q.Snapshot != "" {
			choices = append(choices, fmt.Sprintf("%s@%s (%s)", b.series, b.id, words.Time(b.time)))
		} else if i == len(found)-1 || found[i+1].series != b.series {
			choices = append(choices, fmt.Sprintf("%s (until %s)", b.series, words.Time(b.time)))
		}
	}
	if len(choices) > 1 {
		return nil, fault.Invalidf("%s is ambiguous in target %s: name %s", q, t.Name, strings.Join(choices, " or "))
	}
	return found, err
}
