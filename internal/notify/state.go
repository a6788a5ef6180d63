package notify

import (
	"context"
	"encoding/json"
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

	Notices []*notice `json:"notices,omitempty"`
	delivery
}

// decodeRecord takes what it can from a damaged record: the worst result is a repeated message.
func decodeRecord(e Entry) (r record) {
	_ = json.Unmarshal(e.Value, &r)
	valid := r.Notices[:0]
	for _, n := range r.Notices {
		if n != nil && n.Told != nil && len(n.Alarms) > 0 {
			valid = append(valid, n)
		}
	}
	r.Notices = valid
	return r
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
