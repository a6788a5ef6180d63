package nbdproxy

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// buffered is a connection whose socket takes all bytes at once.
type buffered struct{ net.Conn }

func (buffered) Write(p []byte) (int, error) { return len(p), nil }
func (buffered) CloseWrite() error           { return nil }

// The writes before DISC count, however long they wait for a limit. Those of a killed client don't.
func TestRelayAwaitsTheLastWrites(t *testing.T) {
	t.Parallel()
	for _, disconnects := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			guest, client := net.Pipe()
			server, gateway := net.Pipe()
			defer gateway.Close()
			go relay(t.Context(), client, buffered{server}, newTraffic(false))
			requests := request(nbdwire.CmdWrite, 1)
			if disconnects {
				requests = append(requests, request(nbdwire.CmdDisconnect, 0)...)
			}
			if _, err := guest.Write(requests); err != nil {
				t.Fatal(err)
			}
			_ = guest.Close()

			<-time.After(time.Hour)
			if _, err := gateway.Write(make([]byte, nbdwire.ReplySize)); (err == nil) != disconnects {
				t.Errorf("the late answer: %v, want a connection: %v", err, disconnects)
			}
		})
	}
}
