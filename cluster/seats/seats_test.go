package seats

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/testseed"
)

// parse reads hosts such as "voter,down,rack=r1", named h1, h2 and so on.
func parse(text string) (hosts []Host) {
	for i, word := range strings.Fields(text) {
		h := Host{Name: fmt.Sprint("h", i+1), Up: true, Ready: true}
		for part := range strings.SplitSeq(word, ",") {
			switch key, value, _ := strings.Cut(part, "="); key {
			case "voter", "learner":
				h.Seat = Seat(key)
			case "down":
				h.Up, h.Ready = false, false
			case "starting":
				h.Ready = false
			case "stuck":
				h.Ready, h.Stuck = false, true
			case "repaired":
				h.Stuck = true
			case "leaving":
				h.Leaving = true
			case "gone":
				h.Gone, h.Up = true, false
			case "rack":
				h.Rack = value
			case "zone":
				h.Zone = value
			}
		}
		hosts = append(hosts, h)
	}
	return hosts
}

func TestNext(t *testing.T) {
	t.Parallel()
	add := func(names ...string) Step { return Step{Add: names} }
	for _, c := range []struct {
		hosts string
		most  int
		want  Step
	}{
		{"voter -", 3, Step{}},
		{"voter - -", 3, add("h2", "h3")},
		{"voter - down", 3, Step{}},
		{"voter learner learner,starting", 3, Step{}},
		{"voter learner learner", 3, Step{Promote: []string{"h2", "h3"}}},
		{"voter learner learner,down", 3, Step{Remove: "h2"}},
		{"voter learner learner,stuck", 3, Step{Promote: []string{"h2"}}},
		{"voter learner,stuck learner,stuck", 3, Step{}},
		{"voter voter learner,stuck", 3, Step{}},
		{"voter voter learner,stuck down", 3, Step{}},
		{"voter voter learner,stuck stuck", 3, Step{}},
		{"voter voter learner,repaired -", 3, Step{Promote: []string{"h3"}}},
		{"voter learner learner,stuck -", 3, Step{Remove: "h3"}},
		{"voter learner stuck -", 3, add("h4")},
		{"voter voter voter,leaving learner,stuck", 3, Step{}},
		{"voter,rack=a voter,rack=a voter,rack=b learner,stuck,rack=c", 3, Step{Remove: "h4"}},
		{"voter,rack=a voter,rack=a voter,rack=b stuck,rack=c", 3, Step{}},
		{"voter voter voter - -", 3, Step{}},
		{"voter voter voter -", 5, Step{}},
		{"voter voter voter - -", 5, add("h4", "h5")},
		{"voter voter voter,down -", 3, Step{}},
		{"voter voter voter,gone -", 3, Step{Remove: "h3"}},
		{"voter voter gone -", 3, add("h4")},
		{"voter voter gone", 3, Step{}},
		{"voter voter voter,leaving -", 3, add("h4")},
		{"voter voter voter,leaving voter", 3, Step{Remove: "h3"}},
		{"voter voter,down voter,leaving voter", 3, Step{}},
		{"voter,leaving", 3, Step{}},
		{"voter,leaving -", 3, add("h2")},
		{"voter,leaving voter,starting", 3, Step{}},
		{"voter voter,down voter voter voter", 3, Step{Remove: "h2"}},
		{"voter,rack=a rack=a rack=b rack=b rack=c", 3, add("h3", "h5")},
		{"voter,rack=a voter,rack=a voter,rack=b rack=c", 3, add("h4")},
		{"voter,rack=a voter,rack=a voter,rack=b,down rack=c", 3, Step{}},
		{"voter,rack=a voter,rack=a voter,rack=b voter,rack=c", 3, Step{Remove: "h2"}},
		{"voter,zone=y,rack=a voter,zone=z,rack=a zone=y,rack=b zone=x,rack=a", 3, add("h4")},
	} {
		if got := Next(parse(c.hosts), c.most); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s, at most %d: %+v, want %+v", c.hosts, c.most, got, c.want)
		}
	}
}

// apply carries out a step.
func apply(hosts []Host, s Step) {
	for i := range hosts {
		switch h := &hosts[i]; {
		case slices.Contains(s.Add, h.Name):
			h.Seat = Learner
		case slices.Contains(s.Promote, h.Name):
			h.Seat = Voter
		case s.Remove == h.Name:
			h.Seat = None
		}
	}
}

func hasMajority(hosts []Host) bool {
	voters := having(hosts, Voter)
	return 2*len(slices.DeleteFunc(slices.Clone(voters), func(h Host) bool { return !h.Up })) > len(voters)
}

// From any state the steps end, and none of them costs the majority.
func TestStepsEndAndKeepTheMajority(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(testseed.New(t), 0))
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	for range 20000 {
		text, most := "voter", 3+2*random.IntN(2)
		for range random.IntN(9) {
			text += " " + strings.Join([]string{pick("-", "-", "voter", "learner"), pick("-", "-", "-", "-", "down", "leaving", "gone", "stuck"), pick("rack=a", "rack=b", "rack=c"), pick("zone=y", "zone=z")}, ",")
		}
		hosts := parse(text)
		if !hasMajority(hosts) {
			continue
		}
		for steps := 0; !Next(hosts, most).IsZero(); steps++ {
			if apply(hosts, Next(hosts, most)); steps > 30 || !hasMajority(hosts) {
				t.Fatalf("%s, at most %d: after %d steps: %+v", text, most, steps, hosts)
			}
		}
		staying := slices.DeleteFunc(slices.Clone(hosts), func(h Host) bool { return h.Leaving || h.Gone })
		voters := len(having(hosts, Voter))
		if allReady(staying) && (voters != len(having(staying, Voter)) || voters > most || voters < min(most, len(staying)-1) || !Settled(hosts, most)) {
			t.Fatalf("%s, at most %d: ends with %+v", text, most, hosts)
		}
	}
}
