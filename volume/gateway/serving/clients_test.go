package serving

import (
	"os"
	"testing"

	"github.com/gravenio/graven/volume/frontend/nbd"
)

// A guest that is forgotten can't become stale. So it stays known while it may repeat any of its connections.
func TestGuestWithTwoConnectionsIsRemembered(t *testing.T) {
	t.Parallel()
	for _, byClient := range [][2]bool{{false, false}, {false, true}, {true, false}, {true, true}} {
		var c clients
		c.init(Memory{}, func(Memory) {})
		connect := func() (leave func(bool)) { return c.add(&nbd.Visitor{PID: os.Getpid()}) }
		first, second := connect(), connect()
		first(byClient[0])
		second(byClient[1])
		if waits := c.recall().HasClients(); waits == (byClient[0] && byClient[1]) {
			t.Errorf("ended by the client: %v; the guest waits: %v", byClient, waits)
		}
		if connect()(true); c.recall().HasClients() {
			t.Errorf("ended by the client: %v; the guest waits after it has come back and closed its disk", byClient)
		}
	}
}
