package roster

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/gravenio/graven/test/testseed"
)

// Whatever happens, a mapping lasts exactly as long as its client stays active, and its ID never returns.
func TestMappingLastsAsLongAsItsClient(t *testing.T) {
	t.Parallel()
	random, names := rand.New(rand.NewPCG(testseed.New(t), 0)), []string{"a", "b", "c"}
	actions := []Action{Enter, Write, Claim, Leave, Suspend, Takeover, Join, Release, Evict, Admit}
	var r Roster
	want, mapped := map[string]string{}, 0
	for step := range 20000 {
		before, name := r, names[random.IntN(len(names))]
		kept := slices.Clone(before.Mappings)
		switch n := random.IntN(len(actions) + 6); {
		case n < len(actions):
			r, _ = r.Apply(actions[n], name)
		case n == len(actions):
			r, _ = r.Share(!r.Shared)
		case n == len(actions)+1:
			r = []Roster{r.EvictAll(), r.SuspendAll(), r.ReleaseAll()}[random.IntN(3)]
		default:
			id := strconv.Itoa(step)
			if next, err := r.Map(Mapping{Client: name, ID: id, Host: name}); err == nil {
				if r = next; want[name] == "" {
					want[name] = id
					mapped++
				}
			}
		}
		for _, name := range names {
			if !r.StateOf(name).IsActive() {
				delete(want, name)
			}
			if got := r.MappingOf(name).ID; got != want[name] {
				t.Fatalf("step %d: client %s has the mapping %q, want %q: %+v, before %+v", step, name, got, want[name],
					r, before)
			}
		}
		if !slices.EqualFunc(kept, before.Mappings, func(a, b Mapping) bool { return a.ID == b.ID }) {
			t.Fatalf("step %d has changed its argument", step)
		}
	}
	if mapped < 100 {
		t.Errorf("only %d mappings were made", mapped)
	}
}
