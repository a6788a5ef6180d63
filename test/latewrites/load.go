package latewrites

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/anishathalye/porcupine"
	"golang.org/x/sync/errgroup"
)

const clients, blocks = 8, 4

// Abandoned is set in each value whose answer its client does not wait for. A test's disk can delay these.
const Abandoned = 1 << 63

// Load is the clients of one disk, numbered from 0.
type Load struct {
	Seed uint64
	// Dial returns a connection after its handshake. It waits for a gateway.
	Dial func(client int) (net.Conn, error)
	// Evict returns when a client is fenced. Admit ends that.
	Evict, Admit func(client int) error
	// More says whether a client that has made so many steps makes another.
	More func(steps int) bool

	clock   atomic.Int64
	mu      sync.Mutex
	history [blocks][]porcupine.Operation
}

type operation struct {
	value            uint64
	isRead, doubtful bool
}

// Run returns the number of operations.
func (l *Load) Run() (operations int, _ error) {
	var all errgroup.Group
	for i := range clients {
		all.Go((&client{Load: l, id: i, random: rand.New(rand.NewPCG(l.Seed, uint64(i)))}).run)
	}
	if err := all.Wait(); err != nil {
		return 0, err
	}
	register := porcupine.Model{
		Init: func() any { return uint64(0) },
		Step: func(state, input, _ any) (bool, any) {
			op, _ := input.(operation)
			return !op.isRead || state == op.value, op.value
		},
	}
	for at, history := range l.history {
		if operations += len(history); !porcupine.CheckOperations(register, withoutUnseen(history)) {
			return operations, fmt.Errorf("the history of block %d is not linearizable", at)
		}
	}
	return operations, nil
}

// withoutUnseen drops the doubtful writes that no read has seen. The other writes have happened.
func withoutUnseen(history []porcupine.Operation) []porcupine.Operation {
	seen := map[uint64]bool{}
	for _, o := range history {
		if op, _ := o.Input.(operation); op.isRead {
			seen[op.value] = true
		}
	}
	return slices.DeleteFunc(history, func(o porcupine.Operation) bool { op, _ := o.Input.(operation); return op.doubtful && !seen[op.value] })
}

type client struct {
	*Load
	id     int
	random *rand.Rand
	conn   Conn
}

func (c *client) run() error {
	err := c.connect()
	for steps := 0; err == nil && c.More(steps); steps++ {
		former := c.conn
		if err = c.step(); c.conn != former || err != nil {
			_ = former.Close()
		}
	}
	if err == nil {
		c.conn.Disconnect()
	}
	return err
}

func (c *client) connect() (err error) {
	c.conn.Conn, err = c.Dial(c.id)
	return err
}

func (c *client) step() (err error) {
	at, call := c.random.IntN(blocks), c.clock.Add(1)
	op, arrive := operation{value: uint64(call)}, func() {}
	kind := c.random.IntN(20)
	switch {
	case kind < 2:
		arrive, op.doubtful = c.conn.Delay(at, op.value), true
	case kind < 4:
		op.value, op.doubtful = op.value|Abandoned, true
		_ = c.conn.Begin(at, op.value)
	case kind < 9:
		op.doubtful = c.conn.Put(at, op.value) != nil
	default:
		op.isRead = true
		if op.value, err = c.conn.Get(at); err != nil {
			return c.connect()
		}
	}
	evicts := kind < 4 && kind%2 == 0
	if evicts {
		err = c.Evict(c.id)
	} else if op.doubtful {
		err = c.connect()
	}
	c.mu.Lock()
	c.history[at] = append(c.history[at], porcupine.Operation{ClientId: c.id, Input: op, Call: call, Return: c.clock.Add(1)})
	c.mu.Unlock()
	if arrive(); !evicts || err != nil {
		return err
	}
	if err := c.Admit(c.id); err != nil {
		return err
	}
	return c.connect()
}
