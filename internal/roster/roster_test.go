package roster

import (
	"fmt"
	"strings"
	"testing"
)

func TestActions(t *testing.T) {
	t.Parallel()
	for steps, want := range map[string]string{ // ! marks a step that is refused
		"enter a, !enter b, leave a, enter b":                                     "[{b writer}]",
		"enter a, takeover b, leave a, release a, !enter a, !join a":              "[{a evicted} {b writer}]",
		"evict a, admit a, enter a, admit a":                                      "[{a writer}]",
		"!join b, enter a, !join a, join b, !join c, !write a, write b, !enter a": "[{a replaced} {b writer}]",
		"enter a, join b, write b, join a":                                        "[{a joining} {b writer}]",
		"enter a, join b, join a":                                                 "[{a joining} {b writer}]",
		"enter a, join b, leave a":                                                "[{b writer}]",
		"enter a, join b, leave b":                                                "[{a writer}]",
		"share -, enter a, join b, !takeover c, !share -":                         "[{a writer} {b writer}]",
	} {
		var r Roster
		for step := range strings.SplitSeq(steps, ", ") {
			step, refused := strings.CutPrefix(step, "!")
			action, name, _ := strings.Cut(step, " ")
			next, err := r.Apply(Action(action), name)
			if action == "share" {
				next, err = r.Share(!r.Shared)
			}
			if refused != (err != nil) || refused != (next.Number == r.Number) {
				t.Errorf("%s: %s: number %d, %v", steps, step, next.Number, err)
			}
			r = next
		}
		if got := fmt.Sprint(r.Clients); got != want {
			t.Errorf("%s: %s, want %s", steps, got, want)
		}
	}
}

func TestFullRosterStillEvicts(t *testing.T) {
	t.Parallel()
	r := Roster{Shared: true}
	for i := range MaxClients + 1 {
		r, _ = r.Apply(Enter, fmt.Sprint(i))
	}
	if r, err := r.Apply(Evict, "0"); err != nil || len(r.Active()) != MaxClients-1 {
		t.Errorf("%d clients, %v", len(r.Active()), err)
	}
}
