package notify

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/openapi"
)

// The keys of the records. The name of a destination, or a kind of alarm, follows.
const (
	destinationKeys = "destinations/"
	silenceKeys     = "silences/"
)

// AllKinds stands for every kind of incident in a silence.
const AllKinds = "all"

// Entry is a record as etcd has it. Its revision is 0 if there is none.
type Entry struct {
	Value    []byte
	Revision int64
}

// Records are the records that all API servers share.
type Records interface {
	// Read returns the records whose keys begin with a prefix.
	Read(ctx context.Context, prefix string) (map[string]Entry, error)
	// Swap replaces a record, or deletes it if the value is nil, unless it has another revision. A negative revision
	// matches any. Swap returns the new revision, or 0 if it has changed nothing.
	Swap(ctx context.Context, key string, value []byte, revision int64) (int64, error)
}

// record is the state of a destination.
type record struct {
	// SenderID is that of the server's process; "" if the next server may take over at once.
	SenderID string           `json:"sender_id,omitempty"`
	Sender   string           `json:"sender"`
	Kind     Kind             `json:"kind"`
	Host     string           `json:"host"`
	Severity openapi.Severity `json:"severity"`

	// URLMark changes with the destination's URL. It is too short to confirm a guess of a secret.
	URLMark string `json:"url_mark,omitempty"`
	// Cluster is only in a server's own record.
	Cluster string `json:"cluster,omitempty"`
	// Offered says that the sender's last attempt has failed, so that another server may try.
	Offered bool `json:"offered,omitempty"`
	// At is the sender's time. It relates the other times to the clock of the next sender.
	At time.Time `json:"at,omitzero"`
	// Serial counts the writes of the record, also across a restore of etcd.
	Serial int64 `json:"serial,omitempty"`

	Notices []*notice            `json:"notices,omitempty"`
	Recent  map[string]time.Time `json:"recent,omitempty"`
	delivery
}

// decodeRecord takes what it can from a damaged record: the worst result is a repeated message.
func decodeRecord(e Entry) (r record) {
	_ = json.Unmarshal(e.Value, &r)
	r.Notices = slices.DeleteFunc(r.Notices, func(n *notice) bool { return n == nil || len(n.Alarms) == 0 })
	return r
}

func urlMarkOf(d *Destination) string { return fmt.Sprintf("%.2x", sha256.Sum256([]byte(d.URL))) }

// resumeFor is resume without the pauses for which another URL has asked.
func (r *record) resumeFor(d *Destination, written time.Time) *outbox {
	b := r.resume(written)
	if r.URLMark != "" && r.URLMark != urlMarkOf(d) {
		b.endPauses()
	}
	return b
}

// resume returns the outbox with which the next sender goes on. By its clock, the record was written at a time.
//
// Servers may take turns, or restart, faster than an incident's delay passes, so the record's times go on. They begin
// anew if the record has no time of its own to relate them to.
func (r *record) resume(written time.Time) *outbox {
	shift := func(t time.Time) time.Time {
		if t.IsZero() {
			return t
		}
		return written.Add(t.Sub(r.At))
	}
	b := &outbox{tracker: tracker{notices: r.Notices}, delivery: r.delivery}
	b.NotBefore = shift(r.NotBefore)
	if r.At.IsZero() {
		for _, n := range b.notices {
			n.Absent, n.Untold, n.Mild = nil, time.Time{}, time.Time{}
		}
		return b
	}

	for _, n := range b.notices {
		n.Untold, n.Mild = shift(n.Untold), shift(n.Mild)
		for key, since := range n.Absent {
			n.Absent[key] = shift(since)
		}
	}
	for key, at := range r.Recent {
		b.remember(key, shift(at))
	}
	return b
}

// alertIDsIn returns the IDs of the open alerts of all Alertmanagers, by the keys of their alarms.
func alertIDsIn(entries map[string]Entry) map[string]string {
	ids := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		if r := decodeRecord(entries[key]); r.Kind == Alertmanager {
			for _, n := range told(r.Notices) {
				for alarm := range n.Alarms {
					ids[alarm] = n.Told.ID
				}
			}
		}
	}
	return ids
}

type silence struct {
	Until time.Time `json:"until"`
}

// Silences has the ends of the silences, by the kind of incident or AllKinds.
type Silences map[string]time.Time

func silencesIn(entries map[string]Entry) Silences {
	all := Silences{}
	for key, e := range entries {
		var s silence
		if kind, ok := strings.CutPrefix(key, silenceKeys); ok && json.Unmarshal(e.Value, &s) == nil {
			all[kind] = s.Until
		}
	}
	return all
}

func (s Silences) cover(kind openapi.AlarmKind, now time.Time) bool {
	return now.Before(s[AllKinds]) || now.Before(s[string(kind)])
}

// stillness measures for how long a record has not changed, by this server's clock. Its zero value knows no record.
type stillness struct {
	revision int64
	since    time.Time
}

func (s *stillness) see(revision int64, now time.Time) time.Duration {
	if revision != s.revision || s.since.IsZero() {
		*s = stillness{revision, now}
	}
	return now.Sub(s.since)
}
