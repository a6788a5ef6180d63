package backup

import (
	"context"
	"errors"
	"slices"
)

// A standby that is behind skips backups, but never goes back. A failover needs a moment that all standbys of the guest
// have, so a standby stops at these on its way:
//
//   - Each frontier of its group, which another standby is importing, or has imported last.
//   - The newest moment of which all partners of its primary have a backup. A slow partner may never get a later one.

// firstStop returns the first stop before a backup, or nil. Across a change of writers, only [Site.next] knows the way.
func (s *Site) firstStop(ctx context.Context, runs listing, local history, to *run) (*run, error) {
	at := local.anchor()
	if s.Record.Discard || s.Record.Primary == nil || !at.isImported() {
		return nil, nil
	}
	since, from := s.timeOf(at), ""
	if r := runs.firstOf(at); r != nil {
		since, from = r.time, r.name
	}
	way := runs.backups().where(func(r *run) bool {
		return r.time.After(since) && r.name > from && r.name <= to.name && !local.has(r)
	})
	if len(way) < 2 || slices.ContainsFunc(way, func(r *run) bool { return r.volumeID != s.formerPrimary() }) {
		return nil, nil
	}

	common, err := s.newestOfPartners(ctx, way)
	for _, r := range way {
		if r != to && (r == common || slices.ContainsFunc(s.Record.Frontiers, r.time.Equal)) {
			return r, err
		}
	}
	return nil, err
}

// newestOfPartners returns the newest of some runs whose moment all partners of the primary have, or nil.
func (s *Site) newestOfPartners(ctx context.Context, common listing) (*run, error) {
	for _, series := range s.Record.Primary.Partners {
		theirs, err := s.list(ctx, series)
		if err == nil {
			theirs, err = s.intact(ctx, theirs)
		}
		if errors.Is(err, ErrDenied) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		common = common.where(func(r *run) bool { return slices.ContainsFunc(theirs, r.sharesMoment) })
	}
	return common.newest(), nil
}
