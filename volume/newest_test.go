package volume

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies/scope"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/needs"
	"github.com/gravenio/graven/volume/manage/adoption"
	"github.com/gravenio/graven/volume/objects"
)

// Five callers look for a volume's newest checkpoint. This table has all their differences.
//
// In a store, c2 is checkpoint 2 and d2 its second copy; "later" is a segment of a later gateway.
// A result is the checkpoint's number, 0 for none, or ! for an error. An audit's ?2 means that it
// needs checkpoint 2 and can't read it.
func TestWhichCheckpointIsNewest(t *testing.T) {
	t.Parallel()
	for _, one := range []struct {
		store    string
		recorded uint64
		want     string // of a check, a recovery, an adoption, an audit and the guard of clones
	}{
		{"later", 0, "0 0 0 0 0"},
		{"c1 d1 c2 d2", 1, "2 2 2 2 2"},
		// Uncommitted.
		{"c1", 0, "0 0 1 0 1"},
		{"c1 later", 0, "0 0 1 0 1"},
		{"c1 d1 c2", 1, "1 1 2 1 2"},
		{"c1 d1 c2 later", 1, "1 1 1 1 2"},
		{"c1 d1 c2 later", 2, "2 2 1 2 2"},
		// Missing.
		{"c1 d1 d2", 1, "2 2 2 2 2"},
		{"c1 d1", 2, "1 1 1 ?2 1"},
		{"c2", 1, "0 ! 2 2 2"},
		{"c1", 2, "0 ! 1 ?2 1"},
		// Damaged.
		{"c1 d1 c2:damaged d2", 1, "2 2 2 2 2"},
		{"c1 d1 c2 d2:damaged", 1, "2 2 2 2 2"},
		{"c1 d1 c2:damaged d2:damaged", 1, "1 1 1 ?2 1"},
		{"c1 d1 c2:unreadable d2:unreadable", 1, "1 1 1 ?2 1"},
		{"c1 c2:damaged d2:damaged later", 0, "0 ! ! ?2 1"},
		// Perhaps intact.
		{"c1 d1 c2:refused d2", 1, "2 2 2 2 2"},
		{"c1 d1 c2:refused d2:refused", 1, "1 ! ! ?2 1"},
		{"c1 d1 c2:refused d2:damaged", 1, "1 ! ! ?2 1"},
		{"c1 d1 c2:damaged d2:refused", 1, "1 ! ! ?2 1"},
		{"c1 d1 c2:newer d2:newer", 1, "! ! ! ! 1"},
		{"c1 d1 d2:newer", 1, "! ! ! ! 1"},
		// Map-only.
		{"c1 d1 c2:map", 1, "1 1 1 1 1"},
		{"c1 d1 c2:map c3 later", 1, "1 1 1 1 3"},
		{"c1 d1 c2:map d2:map c3 d3", 1, "3 3 3 3 3"},
		{"c1 d1 c2:map d2:map c3 later", 1, "3 3 3 3 3"},
		{"c1 d1 c2:map d2:map", 1, "1 1 1 ?3 1"},
		{"c2:map d2:map", 0, "0 ! ! ?3 0"},
		{"c2:map d2:map c4", 1, "0 ! 4 4 4"},
		{"d1:map c2 d3:map later", 0, "2 2 2 ?4 2"},
	} {
		s := newCheckpointShelf(t, one.store, one.recorded)
		got := strings.Join([]string{s.check(), s.recovery(), s.adoption(), s.audit(), s.guard()}, " ")
		if got != one.want {
			t.Errorf("%q with %d on record: %q, want %q", one.store, one.recorded, got, one.want)
		}
	}
}

// checkpointShelf is a store whose checkpoint n has n MiB, needs segment n, and lists snapshot n.
type checkpointShelf struct {
	objects.Store
	t        *testing.T
	id       format.ID
	recorded format.Number
	fails    map[string]error
}

func newCheckpointShelf(t *testing.T, content string, recorded uint64) *checkpointShelf {
	t.Helper()
	all := map[string][]byte{}
	s := &checkpointShelf{Store: &memory{objects: all}, t: t, id: format.ID{1}, fails: map[string]error{}}
	if recorded > 0 {
		s.recorded = s.name(format.KindCheckpoint, recorded).Number
	}
	for word := range strings.FieldsSeq(content) {
		if word == "later" {
			n := s.name(format.KindSegment, 9)
			n.Epoch++
			all[n.String()] = []byte{0}
			continue
		}
		_, state, _ := strings.Cut(word, ":")
		n := uint64(word[1] - '0')
		name := s.name(format.Kind(word[0]), n).String()
		all[name] = s.encode(n, state)
		s.fails[name] = map[string]error{"refused": objects.ErrRefused, "unreadable": objects.ErrUnreadable}[state]
	}
	return s
}

func (s *checkpointShelf) name(kind format.Kind, n uint64) format.Name {
	return format.Name{Volume: s.id, Kind: kind, Number: format.Number{Number: n, Term: format.Term{Epoch: 1}}}
}

func (s *checkpointShelf) encode(n uint64, state string) []byte {
	name, size := s.name(format.KindCheckpoint, n), n<<20
	top := &format.Checkpoint{
		Size: size, Pages: make([]format.Ref, format.PagesOf(size)), LastSegment: n,
		Authors: []format.Author{{Volume: s.id, Term: name.Term}},
		Objects: []format.Object{{First: format.SegmentRef(n, 0), Number: n, Blocks: 1, Version: format.Version2}},
		Snapshots: []format.Snapshot{
			{ID: format.ID{byte(n)}, Name: "s", At: 1, Size: size, Checkpoint: name.Number, LastSegment: n},
		},
	}
	switch state {
	case "damaged":
		return []byte("damaged")
	case "map":
		top = top.Map()
	case "newer":
		return withVersion(top.Encode(format.Trailer{Name: name}), 99)
	}
	return top.Encode(format.Trailer{Name: name})
}

func (s *checkpointShelf) Get(ctx context.Context, name string, off int64, p []byte) error {
	return errors.Join(s.fails[name], s.Store.Get(ctx, name, off, p))
}

func (s *checkpointShelf) Tail(ctx context.Context, name string, most int64) ([]byte, error) {
	if err := s.fails[name]; err != nil {
		return nil, err
	}
	return s.Store.Tail(ctx, name, most)
}

func (s *checkpointShelf) check() string {
	c := &checker{store: s, id: s.id, recorded: s.recorded.String()}
	if _, _, err := c.needed(s.t.Context()); err != nil {
		return "!"
	}
	return fmt.Sprint(c.top.Number)
}

func (s *checkpointShelf) recovery() string {
	o := newDisk(s.t).options()
	o.Store = s
	r, err := FindRecovery(s.t.Context(), o, s.recorded.String())
	if err != nil {
		return "!"
	}
	return fmt.Sprint(r.number.Number)
}

func (s *checkpointShelf) adoption() string {
	c := adoption.NewCatalog(&openapi.VolumeList{})
	if err := c.ReadStore(s.t.Context(), s); err != nil || c.Volumes()[0].Err != nil {
		return "!"
	}
	return fmt.Sprint(c.Volumes()[0].Size >> 20)
}

func (s *checkpointShelf) audit() string {
	has := listed(s.t, s, s.id, true)
	found, err := needs.OfCopy(s.t.Context(), s.Tail, s.id, has, needs.Reported{Checkpoint: s.recorded})
	if err != nil {
		return "!"
	}
	if len(found.Unusable) > 0 {
		return fmt.Sprint("?", found.Unusable[0].Number.Number)
	}
	for n := range found.Sizes {
		if n.Kind == format.KindSegment {
			return fmt.Sprint(n.Number.Number)
		}
	}
	return "0"
}

func (s *checkpointShelf) guard() string {
	for n := range byte(5) {
		switch _, err := scope.New().Listable(s.t.Context(), s, scope.Snapshot{Volume: s.id, ID: format.ID{n}}); {
		case err == nil:
			return fmt.Sprint(n)
		case !errors.Is(err, scope.ErrOutside):
			return "!"
		}
	}
	return "0"
}
