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
	"time"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/volume/frontend/nbd"
)

// maxRemembered is how many processes a Memory names, the newest. A disk usually has one.
const maxRemembered = 32

// toolLinger is how long a gateway that stops waits for a program that is no guest to hang up. A program may have closed its connection before it stopped the
// gateway, while a child that it is just starting still has the socket open. Such a program must not count as a guest that waits.
const toolLinger = 500 * time.Millisecond

// Memory is what a gateway leaves to the next one on its socket. It must not outlast a restart of the host.
type Memory struct {
	// Entry is the ID of the host's last entry in the list.
	Entry string `json:"entry_id,omitempty"`
	// Alone says that this was the only entry.
	Alone bool `json:"alone,omitempty"`
	// Joined is 1 more than the cluster generation in which the host is the second, and 0 if it is not.
	Joined uint64 `json:"joined,omitempty"`
	// Departures rises when the volume has left this host or a command has changed its disk, also without clients. A client whose knowledge of the disk outlasts its process, such as
	// a disk of the kernel, was left behind if the number has changed.
	Departures uint64 `json:"departures,omitempty"`
	// Claim says under which tenure the clients were served.
	Claim hostlist.Claim `json:"claim,omitzero"`
	// Clients are connected, or were until a gateway ended their connection.
	Clients []Process `json:"clients,omitempty"`
}

// HasClients reports whether a client of this host still runs and waits for a gateway, and was not left behind.
func (m Memory) HasClients() bool {
	return slices.ContainsFunc(m.Clients, func(p Process) bool { return !p.Left && !p.Tool && !p.hasEnded() })
}

// ForAnotherVolume returns what the gateway of another volume on the socket has to know: the guests that may still connect there are stale.
func (m Memory) ForAnotherVolume() (next Memory) {
	for _, p := range m.Clients {
		if !p.Tool && !p.hasEnded() {
			p.Left = true
			next.Clients = append(next.Clients, p)
		}
	}
	return next
}

// WithGuest returns the memory with a process, if that runs a program that connects again by itself.
func (m Memory) WithGuest(pid int) Memory {
	m.Clients = slices.DeleteFunc(slices.Clone(m.Clients), Process.hasEnded)
	known := slices.ContainsFunc(m.Clients, func(p Process) bool { return p.PID == pid })
	if p, found := findProcess(pid); found && pid > 0 && !known && !isTool(pid) {
		m.Clients = append(m.Clients[max(0, len(m.Clients)+1-maxRemembered):], p)
	}
	return m
}

// Process is a client's process.
type Process struct {
	PID   int    `json:"pid"`             // 0 for all that can't be seen from here, as from a container
	Start string `json:"start,omitempty"` // tells it from a later one with the same ID; "" if it is hidden from this user
	Left  bool   `json:"left,omitempty"`  // it was left behind
	// Tool says that it is not known to wait for the next gateway: it is neither QEMU nor a disk of the kernel, and no gateway has ended under it in order.
	// After a crash, nothing tells whether it had hung up, and such a program may run for ever.
	Tool bool `json:"tool,omitempty"`
}

// guestPrograms begin the names of the programs that connect again by themselves, with the disk's contents in their memory; read-only.
var guestPrograms = []string{"qemu", "kvm", "nbd-client", "graven"}

// isTool reports whether a process is known to run another program than these.
func isTool(pid int) bool {
	name, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/comm")
	own, _ := os.ReadFile("/proc/self/comm") // the keeper of a disk has the same name
	return err == nil && !bytes.Equal(name, own) && !slices.ContainsFunc(guestPrograms, func(p string) bool { return bytes.HasPrefix(name, []byte(p)) })
}

// findProcess returns false if no process has the ID.
func findProcess(pid int) (Process, bool) {
	if pid <= 0 {
		return Process{}, true
	}
	if errors.Is(syscall.Kill(pid, 0), syscall.ESRCH) {
		return Process{}, false
	}
	const state, start = 0, 19 // of the fields after the program's name
	stat, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	if fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]); len(fields) > start {
		return Process{PID: pid, Start: string(fields[start])}, string(fields[state]) != "Z"
	}
	return Process{PID: pid}, true
}

func (p Process) hasEnded() bool {
	now, ok := findProcess(p.PID)
	return !ok || now.Start != p.Start
}

// isUnknownLeft reports whether any client that can't be seen may be one that was left behind.
func isUnknownLeft(p Process) bool { return p.PID == 0 && p.Left }

// clients knows who uses the disk.
type clients struct {
	remember func(Memory)

	mu        sync.Mutex
	memory    Memory
	connected map[*nbd.Visitor]bool // without those that were left behind
	open      map[int]int           // connections by process, with those that were left behind
	returning map[int]bool          // processes in open that have not connected since the gateway has ended one of their connections
	asked     map[*nbd.Visitor]bool // to connect again
	cut       bool                  // the gateway has ended the last connection, which had outlasted its process
}

func (c *clients) init(m Memory, remember func(Memory)) {
	c.memory, c.remember = m, remember
	c.open, c.returning, c.connected, c.asked = map[int]int{}, map[int]bool{}, map[*nbd.Visitor]bool{}, map[*nbd.Visitor]bool{}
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

// any reports whether a client that was served here still runs, and was not left behind.
func (c *clients) any() (found bool) {
	c.change(func(m *Memory) {
		found = len(c.connected) > 0 || slices.ContainsFunc(m.Clients, func(p Process) bool { return !p.Left })
	})
	return found
}

// wereCut reports whether the gateway has ended a connection that had outlasted its process, as those of the kernel's NBD disks do, and no client has
// come since.
func (c *clients) wereCut() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cut
}

// knows reports whether a process has been served here.
func (c *clients) knows(pid int) bool {
	return pid > 0 && slices.ContainsFunc(c.recall().Clients, func(p Process) bool { return p.PID == pid })
}

// isStale reports whether a process was left behind.
func (c *clients) isStale(pid int) bool {
	return slices.ContainsFunc(c.recall().Clients, func(p Process) bool { return p.PID == pid && p.Left })
}

// forgetTools forgets the processes that are not connected, and are not known to wait.
func (c *clients) forgetTools() {
	c.change(func(m *Memory) {
		m.Clients = slices.DeleteFunc(m.Clients, func(p Process) bool {
			for v := range c.connected {
				if v.PID == p.PID {
					return false
				}
			}
			return p.Tool && !p.Left
		})
	})
}

// leaveBehind refuses all requests of the present clients, for as long as they run.
func (c *clients) leaveBehind() {
	c.change(func(m *Memory) {
		for i := range m.Clients {
			m.Clients[i].Left = true
		}
		for v := range c.connected {
			v.Refuse()
		}
		clear(c.connected)
	})
}

// add returns what to call when the client's connection has ended.
func (c *clients) add(v *nbd.Visitor) (leave func(byClient bool)) {
	same, tool := func(p Process) bool { return p.PID == v.PID }, isTool(v.PID)
	if tool && v.Linger != nil {
		v.Linger(toolLinger)
	}
	c.change(func(m *Memory) {
		c.open[v.PID]++
		delete(c.returning, v.PID)
		i := slices.IndexFunc(m.Clients, same)
		if i >= 0 && m.Clients[i].Left {
			v.Refuse()
			return
		}
		c.connected[v], c.cut = true, false
		if p, found := findProcess(v.PID); found && i < 0 {
			p.Tool = tool
			m.Clients = append(m.Clients[max(0, len(m.Clients)+1-maxRemembered):], p)
		} else if i >= 0 {
			m.Clients[i].Tool = tool
		}
	})
	return func(byClient bool) {
		c.change(func(m *Memory) {
			c.cut = c.cut || c.connected[v] && !byClient && !slices.ContainsFunc(m.Clients, same)
			if i := slices.IndexFunc(m.Clients, same); i >= 0 && !byClient && !c.asked[v] {
				m.Clients[i].Tool = false
			}
			delete(c.connected, v)
			delete(c.asked, v)
			c.returning[v.PID] = c.returning[v.PID] || !byClient
			if c.open[v.PID]--; c.open[v.PID] > 0 {
				return
			}
			if !c.returning[v.PID] {
				m.Clients = slices.DeleteFunc(m.Clients, same)
			}
			delete(c.open, v.PID)
			delete(c.returning, v.PID)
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
			c.asked[v] = true
			v.Disconnect()
		}
	}
}
