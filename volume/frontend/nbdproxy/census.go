package nbdproxy

import (
	"fmt"
	"sync"
)

const (
	maxConnections = 2048
	maxStrangers   = 128 // connections from one address that have not authenticated
)

// Census limits the connections of a listener. The zero value is ready.
type Census struct {
	mu          sync.Mutex
	connections int
	strangers   map[string]int // by address
}

// Count counts a connection until leave is called, and as a stranger until known is called.
func (c *Census) Count(address string) (known, leave func(), _ error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.connections == maxConnections || c.strangers[address] == maxStrangers {
		return nil, nil, fmt.Errorf("too many connections: at most %d, and %d unauthenticated ones from one address",
			maxConnections, maxStrangers)
	}
	if c.strangers == nil {
		c.strangers = map[string]int{}
	}
	c.connections++
	c.strangers[address]++
	known = sync.OnceFunc(func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.strangers[address]--; c.strangers[address] == 0 {
			delete(c.strangers, address)
		}
	})
	return known, func() {
		known()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.connections--
	}, nil
}
