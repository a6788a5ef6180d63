package redundancy

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/store/placement"
)

// parse reads copies such as "a1" (rack a, host a1), each with marks: - down, ~ incomplete, > leaving, ! lacks
// objects, ? doubtful, x without the required label.
func parse(text string) (copies []Copy) {
	for _, word := range strings.Fields(text) {
		has := func(mark string) bool { return strings.Contains(word[2:], mark) }
		labels := map[string]string{"rack": word[:1], "host": word[:2], "ssd": "yes"}
		if has("x") {
			delete(labels, "ssd")
		}
		copies = append(copies, Copy{
			Disk: &placement.Daemon{ID: word, Labels: labels}, Available: !has("-"), Complete: !has("~"),
			Leaving: has(">"), Lacks: has("!"), Doubtful: has("?"),
		})
	}
	return copies
}

func names(copies []Copy, s Set) string {
	var all []string
	for i := range copies {
		if s.Has(i) {
			all = append(all, copies[i].Disk.ID[:2])
		}
	}
	return strings.Join(all, " ")
}

func TestOf(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		wanted                                int
		copies, independent, misplaced, going string
	}{
		{2, "a1 b1", "a1 b1", "", ""},
		{2, "a1 b1-", "a1", "", ""},
		{2, "a1 b1! c1~", "a1", "", ""},
		{2, "a1> b1>", "a1 b1", "", "a1 b1"},
		{2, "a1 a2", "a1", "a2", ""}, // nothing goes before another copy is there
		{2, "a1! a2", "a2", "a1", ""},
		{2, "a1x b1x", "", "a1 b1", ""},
		{2, "a1 a2 b1~", "a1", "a2", "a2"},
		{2, "a1~ b1 a2", "b1 a2", "a1", "a1"}, // a host has returned after its rebuild
		{2, "a1 a2~ b1-", "a1", "a2", ""},     // a draining copy would not be filled
		{2, "a1> b1> a2", "b1 a2", "", "a1"},  // b1 waits, or a gateway might remove it first
		{2, "a1> b1x c1", "a1 c1", "b1", "b1"},
		{2, "a1> b1 a2x", "a1 b1", "a2", "a2"},
		{3, "a1 a2 b1> b2", "a1 b2", "a2", "b1"},
	} {
		copies := parse(c.copies)
		a := Of(Rules{Wanted: c.wanted, FailureDomain: placement.Rack, Labels: map[string]string{"ssd": "yes"}}, copies)
		got := [3]string{names(copies, a.Independent), names(copies, a.Misplaced), names(copies, a.Going)}
		if want := [3]string{c.independent, c.misplaced, c.going}; got != want {
			t.Errorf("%s: independent, misplaced and going are %q, want %q", c.copies, got, want)
		}
	}
}

func TestHostsThatAreNeeded(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		copies          string
		onOneHost, left int
	}{{"a1 b1", -1, 1}, {"a1 a1", 0, 0}, {"a1? b1", 1, 1}, {"b1 a1 a1", -1, 1}, {"a1 b1 c1", -1, 2}} {
		a := Of(Rules{Wanted: 2, FailureDomain: placement.SingleDaemon}, parse(c.copies))
		if _, left := WithoutBusiestHost(parse(c.copies)); a.OnOneHost != c.onOneHost || left != c.left {
			t.Errorf("%+v: on one host %d, and %d left", c, a.OnOneHost, left)
		}
	}
}
