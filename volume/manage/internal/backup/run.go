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

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/imported"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/volume/objects"
)

// writer makes one backup.
type writer struct {
	*Site
	of Snapshot
	// moment and partners are "" and nil unless the backup is part of a change of roles.
	moment   string
	partners []string
	// discards is for a final backup.
	final, discards bool
	// endsUntil is the number up to which the backups of all other writers end with this one.
	endsUntil int64
	refresh   time.Duration
	// allows, unless nil, must accept the listing that follows the manifest.
	allows func(context.Context, listing) error

	local history
	runs  listing
	// existed says that the target had the snapshot's backup, so the run has only inspected it.
	existed bool
}

// switches reports whether the backup is part of a change of roles.
func (w *writer) switches() bool { return w.moment != "" }

// write returns the snapshot's backup, which may have existed.
func (w *writer) write(ctx context.Context) (m *manifest, err error) {
	if w.local, err = w.history(ctx); err != nil {
		return nil, err
	}
	if w.runs, err = w.list(ctx, w.series()); err != nil {
		return nil, err
	}
	parent, err := w.inspectedParent(ctx)
	if err != nil {
		return nil, err
	}
	var base Snapshot
	if parent.run != nil {
		base = w.local.find(parent.identity)
		needsOwn := w.endsUntil > 0 && (w.isForeign(parent.run) || parent.ended) // or the series would have no head
		if base.ID == w.of.ID && !parent.needsAny(w.runs.damaged()) && !needsOwn {
			w.existed = true
			return parent, nil
		}
	}
	if err := w.checkOrder(base); err != nil {
		return nil, err
	}
	from := source{isBase: base.ID == w.of.ID}
	if !from.isBase {
		from.base = base.Name
	}
	reader, err := w.Volume.Open(ctx, w.of, from.base)
	if err != nil {
		return nil, err
	}
	defer reader.Close()
	from.Snapshot = reader
	return w.writeFrom(objects.InBackground(ctx), from, parent)
}

// inspectedParent returns the newest backup whose snapshot the volume has. Its lost pieces have markers in w.runs.
func (w *writer) inspectedParent(ctx context.Context) (*manifest, error) {
	parent, err := w.newestReadable(ctx, w.runs.backups().where(w.local.has))
	if err != nil || parent.run == nil {
		return parent, err
	}
	marked, err := w.inspect(ctx, parent, w.runs.damaged())
	if marked {
		w.runs, err = w.list(ctx, w.series())
	}
	return parent, err
}

// newestReadable returns an empty manifest without a run if none of the runs has an intact manifest.
func (t *Target) newestReadable(ctx context.Context, runs listing) (*manifest, error) {
	for _, r := range slices.Backward(runs) {
		m, err := t.manifest(ctx, r)
		if !errors.Is(err, ErrDamaged) {
			return m, err
		}
		t.markManifest(ctx, r, err)
	}
	return &manifest{}, nil
}

// checkOrder refuses a snapshot that is older than the newest backup: restores and standbys would go back in time.
func (w *writer) checkOrder(base Snapshot) error {
	isOlder := w.local.position(w.of) < w.local.position(base)
	if r := w.runs.backups().where(w.isOwn).newest(); r != nil && !w.local.has(r) && !w.switches() {
		isOlder = isOlder || w.of.takenAt().Before(r.time) && !schedule.IsFuture(r.time, w.now())
	}
	if isOlder {
		return fault.Invalidf("snapshot %s is older than the newest backup of volume %s in target %s: "+
			"back up a new snapshot, or use `graven volume export`", w.of.Name, w.Description.Name, w.Name)
	}
	return nil
}

func (w *writer) writeFrom(ctx context.Context, from source, parent *manifest) (*manifest, error) {
	changed, err := from.changes(ctx)
	if err != nil {
		return nil, err
	}
	m := w.newManifest(int64(from.Size()), parent)
	if err := w.addPromotion(ctx, &m.header); err != nil {
		return nil, err
	}
	if err := m.plan(ctx, from, changed, parent, w.staleness()); err != nil {
		return nil, err
	}
	begun, sent, err := w.unfinished(ctx, m.Parent)
	if err == nil && begun == nil {
		err = w.announce(ctx, m, parent)
	}
	if m = cmp.Or(begun, m); err == nil {
		err = w.send(ctx, m, from, changed, sent)
	}
	if err != nil {
		return nil, err
	}
	return m, w.put(ctx, m.object()+doneSuffix, nil)
}

func (w *writer) lastNumber() int64 { return cmp.Or(w.runs.newest(), &run{}).number }

// nextNumber is above all listed numbers. The clock also lifts it above those of deleted runs, which can come back from
// a bucket's versions or a folder's snapshot, and would then pass for the newest.
func (w *writer) nextNumber() int64 {
	const latest = 9e9 // it leaves room in ten digits
	return max(w.lastNumber()+1, min(w.now().Unix(), latest))
}

// writtenAt returns when a run has begun. A restored snapshot has the time of its original, but the number tells,
// unless an older release has chosen it.
func (r *run) writtenAt() time.Time {
	if numbered := time.Unix(r.number, 0).UTC(); numbered.After(r.time) {
		return numbered
	}
	return r.time
}

func (w *writer) newManifest(size int64, parent *manifest) *manifest {
	r := newRun(w.series(), w.nextNumber(), w.Description.VolumeID, w.of)
	return &manifest{run: r, contents: contents{[]string{}, []region{}}, header: header{
		Version: manifestVersion, Object: r.object(), Volume: w.described(), Snapshot: w.of.Name, SnapshotID: w.of.ID,
		Size: size, Parent: cmp.Or(parent.run, &run{}).identity, Followed: w.Record.Followed, Final: w.final,
		MasterKey: w.MasterKey, Together: w.Record.Together, Source: w.Record.Source,
		Policies: w.Policies, Partners: w.partnersOfMoment(), Cluster: w.Record.ClusterID, Members: w.Record.Members,
		Origin: cmp.Or(parent.Origin, w.origin()), Discarded: w.discards, HandedOver: recovery.IsHandedOver(&w.Record),
		SnapshotAt: w.of.lateTime(), BackedUp: w.backedUp(),
		Moment: w.momentOfSnapshot(), TookOver: w.recorded().TookOver,
		FirstBackupAt: cmp.Or(parent.FirstBackupAt, append(w.runs.manifests(), r)[0].writtenAt()),
		Salvaged:      cmp.Or(parent.Salvaged, w.salvaged()),
	}}
}

// addPromotion records when, where and in which group the volume's timeline has begun. The user may delete
// the snapshot of the promotion, so each backup also takes that from the one before it.
func (w *writer) addPromotion(ctx context.Context, to *header) error {
	last := w.local.last(func(s Snapshot) bool {
		return s.isImported() ||
			strings.HasPrefix(s.Name, timeline.Promoted)
	})
	if !last.isImported() {
		to.PromotedAt = last.Time.UTC()
	}
	if w.Record.Followed == "" {
		return nil
	}
	to.PromotedIn, to.ForkNumber = new(w.Record.Together), w.forkNumber()
	previous := w.runs.backups().where(w.isOwn).newest()
	if previous == nil {
		return nil
	}
	h, err := w.header(ctx, previous)
	if h.Followed == w.Record.Followed && previous.discardNumber == 0 {
		to.ForkNumber = h.ForkNumber
	}
	if !h.Final && h.Followed == w.Record.Followed {
		to.PromotedIn = h.PromotedIn
		if h.PromotedAt.After(to.PromotedAt) {
			to.PromotedAt = h.PromotedAt
		}
	}
	return unlessDamage(err)
}

// origin returns the identity of the volume's oldest imported snapshot, or "".
func (w *writer) origin() string {
	if i := slices.IndexFunc(w.local, Snapshot.isImported); i >= 0 {
		return w.local[i].identity()
	}
	return ""
}

// salvaged returns the name of that snapshot if a restore has skipped damage, or "".
func (w *writer) salvaged() string {
	if i := slices.IndexFunc(w.local, Snapshot.isImported); i >= 0 && recovery.IsSalvaged(w.local[i].Name) {
		return w.local[i].Name
	}
	return ""
}

func (w *writer) backedUp() *[]string {
	if w.Record.Members == nil {
		return nil
	}
	return new(append([]string{}, w.Record.MembersIn[w.Name]...))
}

// momentOfSnapshot tells a guest's snapshot from snapshots that a user has taken of each disk under one name. A job
// gives the IDs of all its snapshots the same beginning. A policy uses no name twice.
func (w *writer) momentOfSnapshot() string {
	switch {
	case w.switches():
		return w.moment
	case schedule.IsAutomatic(w.of.Name), timeline.IsOfSwitch(w.of.Name):
		return timeline.Named(w.Record.ClusterID, w.of.Name)
	}
	return timeline.Named(imported.MomentOf(w.of.ID), w.of.Name)
}

func (w *writer) partnersOfMoment() []string {
	if w.switches() {
		return w.partners
	}
	if policy, _ := schedule.ParseSnapshot(w.of.Name); policy != "" {
		return w.Record.Partners[policy]
	}
	return slices.Sorted(maps.Values(w.Record.Guest))
}

// staleness returns a function that reports whether a region's list has a damaged piece, or is due for a refresh.
func (w *writer) staleness() func(int32, []string) bool {
	damaged := w.runs.damaged()
	return func(region int32, runs []string) bool {
		if w.refresh > 0 {
			// A wrong clock may have dated the run in the future.
			if first, _ := parseRun("", runs[0]); w.now().Sub(first.time).Abs() >= w.refresh {
				return true
			}
		}
		return slices.ContainsFunc(runs, func(run string) bool { return damaged.has(run, region) })
	}
}

// unfinished returns an earlier owner's run that can be continued, and its pieces; or nil. Only a piece proves
// that the run has passed announce.
func (w *writer) unfinished(ctx context.Context, parent string) (*manifest, pieceSet, error) {
	r := w.runs.manifests().newest()
	if r == nil || r.isDone() || r.ended || !w.isOwn(r) || r.identity != w.of.identity() || w.switches() {
		return nil, nil, nil
	}
	sent, err := w.listPieces(ctx, r.series, r.name)
	if err != nil || len(sent) == 0 {
		return nil, nil, err
	}
	m, err := w.manifest(ctx, r)
	if err != nil || m.Parent != parent || m.Final || m.needsAny(w.runs.damaged()) {
		return nil, nil, unlessDamage(err)
	}
	return m, sent, nil
}

// announce writes the manifest, which keeps sweeps from the pieces that it names. It then makes sure that no
// sweep has come first.
func (w *writer) announce(ctx context.Context, m, parent *manifest) error {
	sealed, err := w.newSealer(0).seal(m.encode)
	if err != nil {
		return err
	}
	// One attempt: a request that has failed may still arrive, and would bring a deleted backup back.
	if err := w.store.Put(ctx, m.object(), sealed); err != nil {
		return w.failed(err)
	}
	if err = w.Volume.Confirm(ctx); err == nil {
		err = w.recheck(ctx, m, parent)
	}
	if err != nil {
		_ = w.store.Delete(ctx, m.object()) // or the next backup removes it
	}
	return err
}

func (w *writer) recheck(ctx context.Context, m, parent *manifest) error {
	now, err := w.list(ctx, m.series)
	if err != nil {
		return err
	}
	switch newest := cmp.Or(now.backups().newest(), &run{}); {
	case parent.run != nil && !now.has(parent.name):
		return fmt.Errorf("the backup %s in target %s was deleted while the next one began: repeat the backup",
			parent.Snapshot, w.Name)
	case !now.has(m.name), newest.number > w.lastNumber():
		return fmt.Errorf("target %s has listed only a part of its objects, or another site has made a backup "+
			"at the same time: repeat the backup", w.Name)
	case w.allows != nil:
		return w.allows(ctx, now)
	}
	return nil
}
