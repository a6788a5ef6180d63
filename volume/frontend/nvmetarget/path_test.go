package nvmetarget

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/gravenio/graven/test/mutate"
	"github.com/gravenio/graven/test/testseed"
)

// The model has a host that writes rising numbers to one block, its controllers, and a gateway. Each connection keeps
// its order, and delays its messages for any time. The end of a controller that the host has given up never arrives.
// The host keeps the limit of one Asynchronous Event Request, since no target could tell a delayed second from an echo.

// modelPath is a controller, with the messages that are under way.
type modelPath struct {
	path
	isLive bool // the host has not given it up

	writes   []int // from the host
	requests int   // Asynchronous Event Requests from the host
	events   int   // to the host
	link     *modelLink
}

// modelLink is a connection to the gateway.
type modelLink struct {
	of     *modelPath
	writes []int
}

type model struct {
	random *rand.Rand
	paths  []*modelPath
	links  []*modelLink // all that there ever were
	client *modelLink   // the one that the gateway reads

	disk, last int        // what the block has, and the host's newest write
	isDone     bool       // that write was completed
	sentOn     *modelPath // where the host waits for it, or nil
	completed  int
}

func (m *model) connect() {
	m.paths = append(m.paths, &modelPath{isLive: true, requests: 1})
}

// hostActs writes, repeats a write, answers an event, or gives a controller up.
func (m *model) hostActs(p *modelPath) {
	switch n := m.random.IntN(20); {
	case !p.isLive:
	case n == 0:
		if p.isLive = false; m.sentOn == p {
			m.sentOn = nil
		}
		m.connect()
	case n < 10 && p.events > 0:
		p.events--
		p.requests++
	case m.sentOn == nil:
		if m.isDone {
			m.last, m.isDone = m.last+1, false
		}
		m.sentOn, p.writes = p, append(p.writes, m.last)
	}
}

// end tells the host what has become of a write.
func (m *model) end(p *modelPath, write int, isDone bool) {
	if m.sentOn == p && write == m.last {
		if m.sentOn, m.isDone = nil, isDone; isDone {
			m.completed++
		}
	}
}

// targetActs does one step of what a controller does.
func (m *model) targetActs(p *modelPath) {
	switch n := m.random.IntN(40); {
	case n == 0 && p.state != standby && p.state != unavailable: // a timeout, or the end of its link
		m.lose(p)
	case n == 1:
		p.hasResized = true
	case n < 4 && p.state == unavailable:
		p.recover()
	case n < 12 && p.requests > 0:
		p.requests--
		p.hold()
	case n < 20:
		if _, some := p.nextEvent(); some {
			p.events++
		}
	case p.link != nil && p.link != m.client && n < 24:
		m.lose(p)
	case p.state == opening:
		p.link = &modelLink{of: p}
		m.client, m.links = p.link, append(m.links, p.link)
		p.endOpen(true)
	case len(p.writes) == 0 || p.beginOpen():
	case p.mayForward() && p.link != nil:
		p.link.writes, p.writes = append(p.link.writes, p.writes[0]), p.writes[1:]
	case p.state == unavailable:
		m.end(p, p.writes[0], false)
		p.writes = p.writes[1:]
	}
}

// lose fails the open commands, which may still be on their way to the gateway.
func (m *model) lose(p *modelPath) {
	p.lose()
	if p.link != nil {
		for _, write := range p.link.writes {
			m.end(p, write, false)
		}
	}
	p.link = nil
}

func (m *model) gatewayActs() error {
	l := m.client
	if l == nil || len(l.writes) == 0 {
		return nil
	}
	write := l.writes[0]
	if l.writes = l.writes[1:]; write < m.disk {
		return fmt.Errorf("violated: write %d has landed on write %d", write, m.disk)
	}
	if m.disk = write; l.of.link == l {
		m.end(l.of, write, true)
	}
	return nil
}

func TestPathsAtRandom(t *testing.T) {
	t.Parallel()
	completed := 0
	for seed := range mutate.Seeds(testseed.New(t), 300) {
		m := &model{random: rand.New(rand.NewPCG(seed, 0)), last: 1}
		m.connect()
		m.connect()
		for range 5000 {
			p := m.paths[max(0, len(m.paths)-1-m.random.IntN(5))]
			switch n := m.random.IntN(10); {
			case n < 2:
				m.hostActs(p)
			case n < 9:
				m.targetActs(p)
			default:
				if err := m.gatewayActs(); err != nil {
					t.Fatalf("seed %d: %v", seed, err)
				}
			}
			if p.state == opened && !p.anaChanged {
				t.Fatalf("seed %d: violated: a path has no event with which it could ask for its echo", seed)
			}
		}
		completed += m.completed
	}
	if completed == 0 {
		t.Error("violated: no write was completed")
	}
}

func pathMutations() []mutate.Mutation {
	one := func(rule, old, weak string) mutate.Mutation {
		patch := mutate.Patch{File: "volume/frontend/nvmetarget/path.go", Old: old, New: weak}
		return mutate.Mutation{Rule: rule, Patches: []mutate.Patch{patch}}
	}
	return []mutate.Mutation{
		one("a path needs an echo", "	if needsEcho {", "	if false {"),
		one("a path forwards nothing while it waits for its echo",
			"return p.state == active }", "return p.state >= opened }"),
		one("the question alone is no echo", "		p.become(asked)\n", "		p.become(active)\n"),
		one("the echo of an earlier event does not count",
			"true; p.state == asked {", "true; p.state == asked || p.state == opened {"),
		one("each connection needs its own echo", "	if needsEcho {", "	if needsEcho && p.changes == 0 {"),
	}
}

func TestPathMutationsFit(t *testing.T) {
	t.Parallel()
	for _, m := range pathMutations() {
		mutate.Fit(t, "../../..", m)
	}
}

func TestPathMutation(t *testing.T) {
	mutate.Worlds{Test: "TestPathsAtRandom", Most: 20000}.Notice(t, "../../..", pathMutations())
}
