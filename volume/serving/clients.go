package serving

import (
	"bytes"
	"errors"
	"os"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"syscall"

	"github.com/gravenio/graven/volume/nbd"
)

// maxRemembered is how many processes a Memory names, the newest. A disk usually has one.
const maxRemembered = 32

// Memory is what a gateway leaves to the next one on its socket. It must not outlast a restart of the host.
type Memory struct {
	// Entry is the ID of the host's last entry in the list.
	Entry string `json:"entry_id,omitempty"`
	// Joined is 1 more than the cluster generation in which the host is the second, and 0 if it is not.
	Joined uint64 `json:"joined,omitempty"`
	// Clients are connected, or were until a gateway ended their connection.
	Clients []Process `json:"clients,omitempty"`
}

// Process is a client's process.
type Process struct {
	PID   int    `json:"pid"`
	Start string `json:"start,omitempty"` // tells it from a later one with the same ID; "" if it is hidden from this user
}

// findProcess returns false if no process has the ID.
func findProcess(pid int) (Process, bool) {
	if pid <= 0 || errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
		return Process{}, false
	}
	const state, start = 0, 19 // of the fields after the program's name
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]); len(fields) > start {
		return Process{pid, string(fields[start])}, string(fields[state]) != "Z"
	}
	return Process{PID: pid}, true
}

func (p Process) hasEnded() bool {
	now, ok := findProcess(p.PID)
	return !ok || now != p
}

// clients knows who uses the disk.
type clients struct {
	remember func(Memory)

	mu        sync.Mutex
	memory    Memory
	connected map[*nbd.Visitor]bool
}

// change changes the memory, and stores it if it differs then.
func (c *clients) change(f func(m *Memory)) Memory {
	c.mu.Lock()
	defer c.mu.Unlock()
	m := c.memory
	m.Clients = slices.DeleteFunc(slices.Clone(m.Clients), Process.hasEnded)
	f(&m)
	if len(m.Clients) == 0 {
		m.Clients = nil
	}
	if !reflect.DeepEqual(m, c.memory) {
		c.memory = m
		c.remember(m)
	}
	return m
}

func (c *clients) recall() Memory { return c.change(func(*Memory) {}) }

// any reports whether a client that was served here still runs.
func (c *clients) any() (found bool) {
	c.change(func(m *Memory) { found = len(m.Clients)+len(c.connected) > 0 })
	return found
}

// knows reports whether a process is such a client.
func (c *clients) knows(pid int) bool {
	return slices.ContainsFunc(c.recall().Clients, func(p Process) bool { return p.PID == pid })
}

// add returns what to call when the client's connection has ended.
func (c *clients) add(v *nbd.Visitor) (leave func(byClient bool)) {
	p, found := findProcess(v.PID)
	c.change(func(m *Memory) {
		c.connected[v] = true
		if found && !slices.Contains(m.Clients, p) {
			m.Clients = append(m.Clients[max(0, len(m.Clients)+1-maxRemembered):], p)
		}
	})
	return func(byClient bool) {
		c.change(func(m *Memory) {
			delete(c.connected, v)
			for other := range c.connected {
				byClient = byClient && other.PID != v.PID
			}
			m.Clients = slices.DeleteFunc(m.Clients, func(other Process) bool { return byClient && other == p })
		})
	}
}

// Reconnect ends the connections of the clients that may connect again, and so learn the disk's size.
func (g *Gateway) Reconnect() {
	c := &g.clients
	c.mu.Lock()
	defer c.mu.Unlock()
	for v := range c.connected {
		if v.Reconnects {
			v.Disconnect()
		}
	}
}
