package nbdload

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// Load is clients that use a disk, and go on through all faults.
type Load struct {
	*Model
	Areas   []Sectors    // that they use
	Gate    sync.RWMutex // held while requests are under way; whoever locks it finds none
	Batches atomic.Int64
	stopped atomic.Bool
	Failed  chan error
	running sync.WaitGroup

	cmu     sync.Mutex
	Socket  string
	clients []*Client // the last connection of each client
}

// Start starts so many clients.
func (l *Load) Start(clients int, random *rand.Rand) {
	l.clients, l.Failed = make([]*Client, clients), make(chan error, clients)
	for i := range clients {
		c := &diskClient{Load: l, number: i, random: rand.New(rand.NewPCG(random.Uint64(), 0))}
		l.running.Go(func() {
			for !l.stopped.Load() {
				l.Gate.RLock()
				err := c.batch()
				l.Gate.RUnlock()
				if err != nil {
					l.Failed <- err
					return
				}
				l.Batches.Add(1)
			}
		})
	}
}

// Stop ends the clients, and waits for them.
func (l *Load) Stop() {
	l.stopped.Store(true)
	l.Drop(func() bool { return true })
	l.running.Wait()
}

// Drop ends connections as the death of a client does: nobody waits for the answers.
func (l *Load) Drop(which func() bool) {
	l.cmu.Lock()
	defer l.cmu.Unlock()
	for _, c := range l.clients {
		if c != nil && which() {
			_ = c.Close()
		}
	}
}

// Move sends all clients to another gateway.
func (l *Load) Move(socket string) {
	l.cmu.Lock()
	l.Socket = socket
	l.cmu.Unlock()
	l.Drop(func() bool { return true })
}

type diskClient struct {
	*Load
	number int
	random *rand.Rand
	conn   *Client // nil if it is lost
}

// connect connects as soon as a gateway is there, unless the load stops.
func (c *diskClient) connect() error {
	for begun := time.Now(); c.conn == nil && !c.stopped.Load(); {
		c.cmu.Lock()
		socket := c.Socket
		c.cmu.Unlock()
		conn, err := Dial(socket)
		if err != nil {
			if time.Since(begun) > Patience {
				return fmt.Errorf("no gateway answers: %w", err)
			}
			<-time.After(5 * time.Millisecond)
			continue
		}
		c.cmu.Lock()
		c.conn, c.clients[c.number] = conn, conn
		if c.stopped.Load() || c.Socket != socket {
			_ = conn.Close()
		}
		c.cmu.Unlock()
	}
	return nil
}

// batch sends some requests at once, and what follows from those that are not answered, until all is known.
func (c *diskClient) batch() error {
	todo := make([]*Request, 1+c.random.IntN(16))
	for i := range todo {
		todo[i] = c.pick()
		defer c.unlock(todo[i].Sectors)
	}
	for len(todo) > 0 {
		if err := c.connect(); err != nil || c.conn == nil {
			return err
		}
		if err := c.conn.Exchange(todo...); err != nil {
			return err
		}
		var next []*Request
		for _, r := range todo {
			if !r.Answered {
				c.conn = nil
				next = append(next, c.again(r))
			} else if err := c.Done(r); err != nil {
				return err
			}
		}
		todo = next
	}
	return nil
}

// pick returns a request for sectors that no other client works on.
func (c *diskClient) pick() *Request {
	commands := [...]uint16{Read, Read, Write, Write, Write, Write, Write, Trim, Zeroes}
	for {
		area := c.Areas[c.random.IntN(len(c.Areas))]
		most := uint64(1) << c.random.IntN(9)
		if c.random.IntN(100) == 0 {
			most = 3 << 20 / Sector // more than a record of the log
		}
		s := Sectors{First: area.First + c.random.Uint64N(area.End-area.First)}
		s.End = min(s.First+1+c.random.Uint64N(most), area.End)
		if c.random.IntN(2) == 0 { // whole blocks
			s = Sectors{s.First / BlockSectors * BlockSectors, (s.End + BlockSectors - 1) / BlockSectors * BlockSectors}
		}
		if c.lock(s) {
			return c.Request(commands[c.random.IntN(len(commands))], s)
		}
	}
}

// again returns what a client does about a request that was not answered: it sends a change again, as QEMU does, or looks whether
// it was done.
func (c *diskClient) again(r *Request) *Request {
	next := c.Request(r.Command, r.Sectors)
	next.maybe = r.maybe
	if r.Command != Read {
		c.mu.Lock()
		c.lost[r.ID] = true
		c.mu.Unlock()
		next.maybe = append(next.maybe, r)
		if c.random.IntN(2) == 0 {
			next.Command = Read
		}
	}
	return next
}
