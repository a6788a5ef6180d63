package apiclient

import (
	"errors"
	"net/http/httptrace"
	"sync"
	"time"
)

// connectPatience is how long a call waits for a TCP connection while it has not tried all servers.
// A host that is switched off does not refuse connections.
const connectPatience = 200 * time.Millisecond

var errSlowToConnect = errors.New("no connection within " + connectPatience.String())

// connecting follows how far an attempt has come. The transport may call its hooks at any time.
type connecting struct {
	giveUp func(error) // nil if the attempt waits for the dialer's timeout

	mu        sync.Mutex
	reached   bool // the host has accepted a TCP connection
	connected bool // the request may have been sent
}

func (c *connecting) trace() *httptrace.ClientTrace {
	return &httptrace.ClientTrace{
		ConnectStart: func(_, _ string) {
			if c.giveUp != nil {
				time.AfterFunc(connectPatience, c.expire)
			}
		},
		ConnectDone: func(_, _ string, err error) { c.note(err == nil, false) },
		GotConn:     func(httptrace.GotConnInfo) { c.note(true, true) },
	}
}

func (c *connecting) note(reached, connected bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reached, c.connected = c.reached || reached, c.connected || connected
}

func (c *connecting) expire() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.reached {
		c.giveUp(errSlowToConnect)
	}
}

func (c *connecting) isConnected() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.connected
}
