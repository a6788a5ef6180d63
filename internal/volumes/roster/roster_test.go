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
		"enter a, suspend a, enter b, leave b, enter a":                           "[{a writer}]",
		"enter a, suspend a, enter b, claim b, leave b, !enter a, !claim a":       "[{a replaced}]",
		"enter a, suspend a, admit a, enter b, claim b":                           "[{b writer}]",
		"enter a, suspend a, share -":                                             "[{a replaced}]",
		"enter a, join b, suspend a, claim b":                                     "[{a replaced} {b writer}]",
		"enter a, join b, suspend b":                                              "[{a writer} {b replaced}]",
		"enter a, suspend a, enter b, join c, write c":                            "[{a replaced} {b replaced} {c writer}]",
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

func TestDormantClientsNeedTheSameDisk(t *testing.T) {
	t.Parallel()
	r := Roster{Dormant: []string{"a"}, Disk: "x"}
	for disk, want := range map[string]State{"x": "", "y": Replaced, "": Replaced} {
		if got := r.Resume(disk); got.StateOf("a") != want || got.IsDormant("a") != (want == "") {
			t.Errorf("disk %q: %+v", disk, got)
		}
	}
}

func TestInheritedClientsAreRefused(t *testing.T) {
	t.Parallel()
	former := Roster{Clients: []Client{{"a", Evicted}, {"b", Writer}, {"c", Replaced}}, Dormant: []string{"d"}}
	got := Roster{Clients: []Client{{"c", Evicted}}, Dormant: []string{"a", "e"}}.Inherit(former)
	if text := fmt.Sprint(got.Clients, got.Dormant); text != "[{a evicted} {b replaced} {c evicted} {d replaced}] [e]" {
		t.Error(text)
	}
}
