package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
)

// ErrQuotaExceeded means that an owner or a group would get more than its quota allows.
var ErrQuotaExceeded = errors.New("store: the quota would be exceeded")

// The kinds of a QuotaHolder.
const (
	QuotaOwner = "owner"
	QuotaGroup = "group"
)

const maxQuotas = 10000

// QuotaHolder is an owner or a group.
type QuotaHolder struct{ Kind, Name string }

func (h QuotaHolder) String() string { return h.Kind + " " + h.Name }
func (h QuotaHolder) key() string    { return schema.PrefixQuotas + h.Kind + "/" + h.Name }

// holderOf returns the holder for the end of its key.
func holderOf(id string) QuotaHolder {
	kind, name, _ := strings.Cut(id, "/")
	return QuotaHolder{kind, name}
}

func (h QuotaHolder) check() error {
	if h.Kind != QuotaOwner && h.Kind != QuotaGroup {
		return refuse.Invalid("kind", "must be owner or group, not %q", refuse.Clip(h.Kind))
	}
	if caller.CheckName(h.Name) != nil {
		return refuse.Invalid("name", records.NameRule, refuse.Clip(h.Name))
	}
	return nil
}

// holdersOf returns those against whose quotas a volume counts.
func holdersOf(owner string, groups []string) (all []QuotaHolder) {
	if owner != "" {
		all = append(all, QuotaHolder{QuotaOwner, owner})
	}
	for i, name := range groups {
		if !slices.Contains(groups[:i], name) { // a token may name a group twice
			all = append(all, QuotaHolder{QuotaGroup, name})
		}
	}
	return all
}

// QuotaAmount is a number of volumes, and the sum of their sizes.
type QuotaAmount = schema.QuotaAmount

// Quota is what a holder may have, and has. A zero in Most is no bound.
type Quota struct {
	QuotaHolder
	Most, Used QuotaAmount
}

// Exceeded reports whether the holder has more than it may have.
func (q *Quota) Exceeded() bool {
	return exceeds(q.Used.SizeBytes, q.Most.SizeBytes) || exceeds(q.Used.Volumes, q.Most.Volumes) ||
		exceeds(q.Used.LogBytes, q.Most.LogBytes)
}

func exceeds(n, most int64) bool { return most > 0 && n > most }

// SetQuota creates or replaces a quota, also below the present use, and returns it.
//
// Errors: ErrInvalid; ErrConflict; ErrUnavailable.
func (s *Store) SetQuota(ctx context.Context, h QuotaHolder, most QuotaAmount) (Quota, error) {
	if most.SizeBytes < 0 || most.Volumes < 0 || most.LogBytes < 0 || most == (QuotaAmount{}) {
		return Quota{}, refuse.Invalid("size_bytes", "must be positive, or volumes; to have no bound, delete the quota")
	}
	if err := s.view.checkRoomForQuota(h); err != nil {
		return Quota{}, err
	}
	if err := s.changeQuota(ctx, h, most); err != nil {
		return Quota{}, err
	}
	s.view.core.RLock()
	defer s.view.core.RUnlock()
	return s.view.t.withUse(map[QuotaHolder]QuotaAmount{h: most})[0], nil
}

// DeleteQuota removes a quota.
//
// Errors: ErrInvalid; ErrNotFound; ErrUnavailable.
func (s *Store) DeleteQuota(ctx context.Context, h QuotaHolder) error {
	return s.changeQuota(ctx, h, QuotaAmount{})
}

// changeQuota compares nothing, since each new volume rewrites the key. Only the journal's text depends on the read.
func (s *Store) changeQuota(ctx context.Context, h QuotaHolder, most QuotaAmount) error {
	if err := h.check(); err != nil {
		return err
	}
	return s.db.Run(ctx, fmt.Sprintf("quota of %s", h), func(ctx context.Context, tx *txn.Txn) error {
		row, err := txn.Get[schema.QuotaRecord](ctx, s.db, h.key())
		if err != nil {
			return err
		}
		write := txn.Put(h.key(), schema.QuotaRecord{Header: schema.NewHeader(), QuotaAmount: most})
		switch removes := most == (QuotaAmount{}); {
		case removes && !row.Exists():
			return fmt.Errorf("quota of %s: %w", h, ErrNotFound)
		case removes:
			write = clientv3.OpDelete(h.key())
		case most == row.Rec.QuotaAmount:
			return nil
		}
		detail := fmt.Sprintf("%s: %s; before: %s", h, describeQuota(most), describeQuota(row.Rec.QuotaAmount))
		tx.Journal(JournalEntry{Kind: JournalQuotaChanged, Detail: detail})
		tx.Do(write)
		return tx.Commit(ctx)
	})
}

func describeQuota(most QuotaAmount) string {
	var parts []string
	if most.SizeBytes > 0 {
		parts = append(parts, words.Size(most.SizeBytes))
	}
	if most.Volumes > 0 {
		parts = append(parts, words.Count(uint64(most.Volumes), "volume"))
	}
	if most.LogBytes > 0 {
		parts = append(parts, "logs of "+words.Size(most.LogBytes))
	}
	return cmp.Or(strings.Join(parts, " and "), "no quota")
}

func (v *View) checkRoomForQuota(h QuotaHolder) error {
	v.core.RLock()
	defer v.core.RUnlock()
	if _, has := v.t.quotas[h]; !has && len(v.t.quotas) >= maxQuotas {
		return fmt.Errorf("the cluster has %d quotas, which is the limit; remove some: %w", maxQuotas, ErrConflict)
	}
	return nil
}

// Quotas returns all quotas, sorted by kind and name.
func (v *View) Quotas() []Quota {
	v.core.RLock()
	defer v.core.RUnlock()
	return v.t.withUse(v.t.quotas)
}

// withUse adds up the volumes of some holders.
func (t *tables) withUse(bounds map[QuotaHolder]QuotaAmount) []Quota {
	quotas := make(map[QuotaHolder]Quota, len(bounds))
	for h, most := range bounds {
		quotas[h] = Quota{QuotaHolder: h, Most: most}
	}
	for id := range t.Volumes {
		l := t.copies.LogOfVolume(id)
		if l == nil {
			continue
		}
		for _, h := range holdersOf(l.Rec.Owner, l.Rec.Groups) {
			if q, ok := quotas[h]; ok {
				q.Used.Volumes++
				q.Used.SizeBytes += t.chargedSize(id)
				quotas[h] = q
			}
		}
	}
	for _, l := range t.Logs {
		if l.Rec == nil {
			continue
		}
		for _, h := range holdersOf(l.Rec.Owner, l.Rec.Groups) {
			if q, ok := quotas[h]; ok {
				q.Used.LogBytes += l.Rec.CapacityBytes
				quotas[h] = q
			}
		}
	}
	return slices.SortedFunc(maps.Values(quotas), func(a, b Quota) int {
		return cmp.Or(strings.Compare(a.Kind, b.Kind), strings.Compare(a.Name, b.Name))
	})
}

// chargedSize returns a volume's size, or the larger size that its writer has reserved; 0 if there is no such volume.
func (t *tables) chargedSize(id string) int64 {
	l := t.copies.LogOfVolume(id)
	if l == nil {
		return 0
	}
	size := t.Volumes[id].Rec.SizeBytes
	if g := t.growth[id]; l.Writer != nil && g.Epoch == l.Rec.Epoch {
		return max(size, g.SizeBytes)
	}
	return size
}
