package pace

import "time"

const (
	// Floor is the rate below which a rebuild never falls, in bytes a second, unless its ceiling is lower.
	Floor = 512 << 10

	// A latency is high above twice its usual value plus slack.
	slack = 500 * time.Microsecond

	cut        = 0.6    // of the rate, when a latency is high
	climb      = 1.5    // of the rate in each step, until then
	creep      = 0.0003 // afterwards, times the steps since the cut: it takes 58 steps to reach the old rate again
	wary       = 16     // divides creep after two cuts at about the same rate: that is a bottleneck, and no noise
	highSteps  = 2      // in a row that cause a cut; one is noise
	floorSteps = 4      // in a row at the floor, after which high latencies are not the rebuild's fault
)

// curve decides the rate of a rebuild, step by step. It does no I/O.
type curve struct {
	ceiling, rate float64
	lastCut       float64 // the rate before it
	bottleneck    bool

	usual, last map[any]time.Duration // by sensor
	high        int                   // steps in a row
	calm        int                   // steps since the last cut; -1 while the rate climbs
}

func newCurve(ceiling float64) *curve {
	c := &curve{ceiling: ceiling}
	c.restart()
	return c
}

// restart returns to the floor, where the latencies are as they would be without the rebuild.
func (c *curve) restart() {
	c.rate, c.high, c.calm = min(Floor, c.ceiling), 0, -1
	c.usual, c.last = map[any]time.Duration{}, map[any]time.Duration{}
}

// step takes the latencies of one step, by sensor, and the rate that the rebuild has reached in it.
func (c *curve) step(latencies map[any]time.Duration, reached float64) {
	high, rising := false, false
	for sensor, now := range latencies {
		usual, known := c.usual[sensor]
		switch {
		case !known:
			c.usual[sensor] = now
		case now < usual:
			c.usual[sensor] -= (usual - now) / 16
		case now > 2*usual+slack:
			high, rising = true, rising || now > c.last[sensor]*3/4 // else a queue drains
		default:
			c.usual[sensor] += (now - usual) / 256
		}
		c.last[sensor] = now
	}
	if !high {
		c.high = 0
		c.grow(reached)
		return
	}
	switch c.high++; {
	case c.rate <= Floor && c.high >= floorSteps:
		c.restart()
	case c.rate > Floor && c.high >= highSteps && rising:
		at := min(c.rate, max(reached, c.rate/2))
		c.bottleneck, c.lastCut = at > c.lastCut*3/4 && at < c.lastCut*4/3, at
		c.rate, c.high, c.calm = max(Floor, cut*at), 0, 0
	}
}

func (c *curve) grow(reached float64) {
	factor := climb
	if c.calm >= 0 {
		c.calm++
		if factor = min(climb, 1+creep*float64(c.calm)); c.bottleneck {
			factor = 1 + (factor-1)/wary
		}
	}
	if reached >= c.rate/2 { // else a higher rate would be untested
		c.rate = min(c.ceiling, c.rate*factor)
	}
}
