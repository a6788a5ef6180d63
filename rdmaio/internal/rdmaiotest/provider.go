package rdmaiotest

import (
	"context"
	"testing"
	"time"

	"github.com/gravenio/graven/rdmaio"
)

// Provider creates both sides of sessions.
type Provider struct {
	// Transport is the transport of posts once a session has fenced, as in rdmaio.Route. A
	// session that does not report it uses tcp.
	Transport string

	// Serve serves the host until the test ends. Its clients end a session when the daemon owes
	// an answer and sends nothing for deadAfter; 0 means the default. deadAfter is at least a
	// second, and a daemon that is working must say so several times in it.
	Serve func(tb testing.TB, host rdmaio.Host, deadAfter time.Duration) Link
}

// Link connects to a host.
type Link struct {
	Dial func(ctx context.Context, h rdmaio.Hello, ev rdmaio.Events) (rdmaio.Session, rdmaio.Welcome, error)

	// Hold stops all traffic, in both directions and on every transport, until it is called
	// with false. No bytes are lost and no connection is closed. Nil if the provider does not
	// support it.
	Hold func(on bool)
}

// Run tests that a provider keeps the contract.
func Run(t *testing.T, p Provider) {
	t.Run("contract", func(t *testing.T) {
		for _, c := range []struct {
			name string
			run  func(t *testing.T, p Provider)
		}{
			{"hello", hello},
			{"refused hello", refusedHello},
			{"posts", posts},
			{"large post", largePost},
			{"empty post", emptyPost},
			{"requests", requests},
			{"requests after posts", requestsAfterPosts},
			{"posts after requests", postsAfterRequests},
			{"reads", reads},
			{"refusals", refusals},
			{"read only", readOnly},
			{"contexts", contexts},
			{"buffers after completion", buffersAfterCompletion},
			{"buffers after close", buffersAfterClose},
			{"failures", failures},
			{"close beside everything", closeBesideEverything},
			{"silence", silence},
			{"busy", busy},
			{"fence", fence},
			{"fence beside posts", fenceBesidePosts},
			{"fence unheard of", fenceUnheardOf},
		} {
			t.Run(c.name, func(t *testing.T) {
				t.Parallel()
				c.run(t, p)
			})
		}
	})
}
