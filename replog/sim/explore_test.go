package sim

import (
	"flag"
	"math/rand/v2"
	"strings"
	"testing"
)

var (
	deeper  = flag.Int("depth", 0, "how many more choices the exhaustive search looks ahead")
	choices = flag.String("choices", "", "choices that TestExhaustiveReplay repeats after the story of the search -search")
	named   = flag.String("search", "open", "the search whose story -choices go on from")
)

// search is one exhaustive search: its first state and its budget.
type search struct {
	name  string
	story string // choices that lead to its start
	left  budget
	lanes int // that many daemons lend their rings
	depth int // choices from there on
	hasty int // the same with the race detector; -short looks one choice less ahead
}

// The first states. Replicas are present and empty at first; the daemons are n0 to n2.
const (
	nothing = "start:w1"
	// opened: the first writer has sealed all three replicas.
	opened = nothing + " do:w1>n0 do:w1>n1 do:w1>n0 do:w1>n0 do:w1>n1 do:w1>n2 do:w1>n2"
	// passed: its record has reached only n0 when the second writer opens the log on n1 and n2.
	passed = opened + " append:w1 do:w1>n0 start:w2 do:w2>n1 do:w2>n2 do:w2>n1 do:w2>n1 do:w2>n2"
	// posted: its record is under way to all three rings when the second writer opens the log.
	posted = opened + " append:w1 start:w2"
	// overtaken: the same, and the second writer has opened the log on n1 and n2.
	overtaken = posted + " do:w2>n1 do:w2>n2 do:w2>n1 do:w2>n1 do:w2>n2"
	// loading: its record is acknowledged by n1 and n2. The second writer has the answers of n0
	// and n1, and is about to load from n1.
	loading = opened + " append:w1 do:w1>n1 do:w1>n1 do:w1>n2 do:w1>n2 start:w2 do:w2>n0 do:w2>n1"
)

// searches are the searches of TestExhaustive.
func searches() []search {
	return []search{
		{name: "to-the-end", story: nothing, left: budget{records: 1}, depth: 99, hasty: 10},
		{name: "open", story: opened, left: budget{records: 3}, depth: 11, hasty: 8},
		{name: "crash", story: opened, left: budget{records: 3, crashes: 1}, depth: 8, hasty: 6},
		{name: "flip", story: opened, left: budget{records: 3, crashes: 1, flips: 1, hints: 1}, depth: 9, hasty: 6},
		{name: "links", story: opened, left: budget{records: 3, breaks: 1, late: 1}, depth: 8, hasty: 6},
		{name: "beginning-crash", story: nothing, left: budget{records: 3, crashes: 1}, depth: 9, hasty: 6},
		{name: "passed-crash", story: passed, left: budget{records: 3, crashes: 1}, depth: 7, hasty: 5},
		{name: "lanes", story: posted, left: budget{records: 2, lands: 1}, lanes: 3, depth: 6, hasty: 4},
		{name: "lanes-overtaken", story: overtaken, left: budget{records: 3, breaks: 1, lands: 1}, lanes: 2, depth: 6, hasty: 4},
		{name: "loading-crash", story: loading, left: budget{records: 2, crashes: 1}, depth: 9, hasty: 6},
	}
}

// start brings a new explorer to the first state of the search.
func (s *search) start(t *testing.T) (*explorer, state) {
	t.Helper()
	e := newExplorer()
	st, broken, _ := e.run(e.begin(s.left, s.lanes), strings.Fields(s.story))
	if broken != nil {
		t.Fatalf("%s: %s violated by its story: %s", s.name, broken.Invariant, broken.Detail)
	}
	return e, st
}

// TestExhaustive tries everything that can happen to the small model within the depth. A
// violation is reported with the shortest list of choices that leads to it;
// TestExhaustiveReplay repeats them.
func TestExhaustive(t *testing.T) {
	t.Parallel()
	for _, s := range searches() {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			depth := s.depth
			if testing.Short() {
				depth = s.hasty - 1
			} else if raced {
				depth = s.hasty
			}
			e, st := s.start(t)
			e.explore(st, depth+*deeper)
			t.Log(&e.res)
			if broken := e.res.Violation; broken != nil {
				list := strings.Join(e.res.Choices, " ")
				t.Fatalf("%s: %s violated: %s\n%s-run TestExhaustiveReplay -v -search %s -choices %q", s.name, broken.Invariant, broken.Detail, told(t, &s, list), s.name, list)
			}
		})
	}
}

// told describes what happens in a list of choices.
func told(t *testing.T, s *search, list string) string {
	t.Helper()
	if *quiet {
		return ""
	}
	e, st := s.start(t)
	_, _, story := e.run(st, strings.Fields(list))
	return strings.Join(story, "\n") + "\n"
}

// TestExhaustiveReplay repeats the choices of -choices.
func TestExhaustiveReplay(t *testing.T) {
	if *choices == "" {
		t.Skip("needs -choices")
	}
	for _, s := range searches() {
		if s.name != *named {
			continue
		}
		e, st := s.start(t)
		st, broken, story := e.run(st, strings.Fields(*choices))
		if broken == nil {
			broken = e.audit(&st, smallWriters)
		}
		t.Logf("\n%s", strings.Join(story, "\n"))
		if broken != nil {
			t.Fatalf("%s: %s violated: %s", s.name, broken.Invariant, broken.Detail)
		}
		return
	}
	t.Fatalf("no search is named %q", *named)
}

// TestLookedUpIsTrue walks randomly through known states with real daemons, which take each
// step. Their answers and states must be those that were looked up.
func TestLookedUpIsTrue(t *testing.T) {
	t.Parallel()
	left := budget{records: 3, crashes: 1, flips: 1, breaks: 1, late: 1, hints: 1, lands: 2}
	e := newExplorer()
	taken := 0
	for seed := range uint64(100) {
		var daemons [smallReplicas]*daemon
		for i := range daemons {
			daemons[i] = newDaemon(i, i == 0)
		}
		e.watch = func(from, to int32, o op, answer int32) {
			if to == 0 {
				return
			}
			taken++
			d := daemons[e.daemons.all[from].index]
			a, _ := d.do(o, &e.requests.all[o.request], &e.requests.all[o.post])
			if got, want := keyOf(&a), keyOf(&e.replies.all[answer]); got != want {
				t.Fatalf("seed %d: daemon %d answers %s, looked up was %s", seed, d.index, got, want)
			}
			if e.daemons.of[d.sum(e.counted)] != to {
				t.Fatalf("seed %d: daemon %d is in another state than was looked up", seed, d.index)
			}
		}
		walk(t, e, e.begin(left, 1), seed)
	}
	if did := len(e.daemonDid) + len(e.served); did >= taken {
		t.Errorf("%d steps of daemons were taken for %d: nothing was looked up", did, taken)
	}
}

// walk makes random choices.
func walk(t *testing.T, e *explorer, st state, seed uint64) {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 1))
	for range 40 {
		all := e.choices(&st)
		if len(all) == 0 {
			return
		}
		next, broken, ok := e.take(st, all[rng.IntN(len(all))])
		if broken != nil {
			t.Fatalf("seed %d: %s violated: %s", seed, broken.Invariant, broken.Detail)
		}
		if ok {
			st = next
		}
	}
}
