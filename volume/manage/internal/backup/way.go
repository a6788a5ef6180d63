package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/timeline"
	"github.com/gravenio/graven/openapi"
)

// way says which backups a standby may import. It goes on with the writer of its anchor, and never goes back. It goes
// over to another writer only if that has the only head, and an end covers the anchor.
type way struct {
	*Site
	*sight
	local history
	// The anchor's backup has this writer and this number in the target. The number is 0 if it is unknown.
	writer string
	number int64

	// head is nil unless the series has exactly one, or the user has chosen a site.
	head *openapi.Backup
	// steps are the backups that the standby may equal, the oldest first.
	steps timeline.Series
	// doubt says why the standby may not have the disk of the site that goes on. If it is "", isSure says that it has.
	doubt  string
	isSure bool

	// These are of an import.
	to      *Backup
	equal   history
	hasLeft bool
}

func (s *Site) findWay(ctx context.Context, cluster string) (w *way, err error) {
	w = &way{Site: s}
	if w.local, err = s.undo(ctx); err != nil {
		return nil, err
	}
	runs, err := s.list(ctx, s.series())
	if err != nil {
		return nil, err
	}
	w.locate(runs)
	since := w.number
	if cluster != "" || s.Record.Discard {
		since = 0
	}
	if w.sight, err = s.look(ctx, runs, since); err != nil {
		return nil, err
	}

	if cluster == "" {
		w.choose()
	} else if w.head = w.OfCluster(cluster); w.head == nil {
		return nil, fault.Invalidf("in target %s, volume %s goes on in no cluster whose ID begins with %.64q",
			s.Name, s.Description.Name, cluster)
	} else {
		w.steps, w.isSure = w.Past(w.head), true
	}
	return w, nil
}

// locate finds the anchor's backup. The record knows it even after its deletion.
func (w *way) locate(runs listing) {
	at, has := w.local.anchor(), w.recorded()
	if w.writer = w.formerPrimary(); !at.isImported() {
		w.writer = w.Description.VolumeID
	}
	if has.Snapshot == at.Name && has.Target == w.Name {
		w.number = has.Number
	}
	isIt := func(r *run) bool { return r.identity == at.identity() && w.isOwn(r) != at.isImported() }
	if r := runs.backups().where(isIt).newest(); r != nil {
		w.writer, w.number = r.volumeID, r.number
	}
}

// choose sets the steps and the doubt.
func (w *way) choose() {
	heads := w.Heads()
	if len(heads) == 1 {
		w.head = heads[0]
	}
	own, isHome := heads.Newest(w.writer), !w.switchesElsewhere() || !w.usesTarget(w.Record.Target)
	switch {
	case w.Record.Discard && w.head != nil && isHome: // another target may lag, and so show another survivor
		w.steps, w.isSure = w.Past(w.head), true
	case w.Record.Discard:
		w.isSure = len(heads) < 2 && isHome
	case own != nil:
		w.steps, w.isSure = w.ahead(w.Past(own)), len(heads) == 1
	case w.head != nil && w.isCovered():
		w.steps, w.isSure = w.since(w.Past(w.head)), true
	case w.head != nil: // the rest of its own writer's timeline may lead to the fork
		w.steps = w.ahead(w.Past(w.head))
	}

	isGivenUp := slices.ContainsFunc(w.runs, func(r *run) bool {
		return r.volumeID == w.writer && r.number >= w.number && r.discardNumber > 0
	})
	switch {
	case w.isSure:
	case len(heads) > 1, len(heads) == 0 && isHome && isGivenUp && len(w.Series) > 0:
		w.doubt = w.DescribeSplit()
	case w.head != nil && isHome && !w.Record.Discard && cmp.Or(w.recorded().Target, w.Name) == w.Name:
		w.doubt = "it has writes that the site which goes on may lack (" + timeline.Describe(heads) + ")"
	}
}

// isCovered reports whether the writes of the anchor have been taken over, or given up.
func (w *way) isCovered() bool {
	at := w.local.anchor()
	isListed := w.Last(func(b *openapi.Backup) bool { return b.Identity == at.identity() }) != nil
	isOfEarlierRelease := w.number == 0 && at.isImported() && w.recorded().Target == "" && !w.switchesElsewhere()
	isTaken := w.head.TookOver || w.head.HandedOver ||
		(w.head.Moment == "" && strings.HasPrefix(at.Name, timeline.Demoted))
	return isListed || (isTaken && w.head.Followed == at.identity()) ||
		(w.number > 0 && w.runs.covers(w.writer, w.number)) ||
		(isOfEarlierRelease && w.head.HandedOver)
}

// since returns a past from the anchor on. If the anchor is not in it, its writes are given up, and any backup will do.
func (w *way) since(past timeline.Series) timeline.Series {
	isOlder := func(b *openapi.Backup) bool { return b.VolumeID == w.writer && !w.isAhead(b) }
	for i, b := range slices.Backward(past) {
		if isOlder(b) {
			return past[i+1:]
		}
	}
	return past
}

// ahead returns the anchor's backup, and the later ones of its writer.
func (w *way) ahead(past timeline.Series) timeline.Series {
	return slices.DeleteFunc(past, func(b *openapi.Backup) bool { return b.VolumeID != w.writer || !w.isAhead(b) })
}

// isAhead is for a backup by the anchor's writer. The numbers of two targets can't be compared. So if this one lacks
// the anchor, the times of that writer's snapshots say whether it lags.
func (w *way) isAhead(b *openapi.Backup) bool {
	at := w.local.anchor()
	if w.number > 0 || b.Identity == at.identity() {
		return b.Number >= w.number
	}
	return at.isImported() && w.local.find(b.Identity).Name == "" && b.TakenAt.After(w.timeOf(at))
}

// timeOf returns when a snapshot's original was taken. An imported snapshot itself has the time of its import.
func (s *Site) timeOf(at Snapshot) time.Time {
	for _, b := range s.Record.Backups {
		if b.SnapshotID == at.ID.String() && b.TakenAt != nil {
			return *b.TakenAt
		}
	}
	return at.takenAt()
}

// reportDoubt leaves the alarm alone if the target tells nothing.
func (w *way) reportDoubt(ctx context.Context) error {
	if w.doubt == "" && !w.isSure && len(w.Series) > 0 {
		return nil
	}
	return w.reportSplit(ctx, w.doubt)
}
