package faults

import (
	"context"
	"flag"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/e2e"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/test/testseed"
)

var failovers = flag.Int("failovers", 4, "how often the tests of published volumes kill an agent, a gateway or the servers")

// insist repeats f while gateways and servers come and go.
func insist(ctx context.Context, f func() error) (err error) {
	for end := time.Now().Add(3 * e2e.Patience); ; time.Sleep(50 * time.Millisecond) {
		if err = f(); err == nil || time.Now().After(end) || ctx.Err() != nil {
			return err
		}
	}
}

func TestSharedVolumeIsLinearizable(t *testing.T) {
	h := e2e.NewPublishedSite(t, e2e.ShortLease)
	h.Graven("volume", "set", "v1", "--shared")
	api := h.Show().Client().API()
	change := func(action openapi.ClientAction) func(int) error {
		return func(client int) error {
			return insist(t.Context(), func() error {
				_, err := apicall.Checked(api.ChangeVolumeClientWithResponse(t.Context(), "v1",
					openapi.ClientChange{Action: action, Client: e2e.ClientName(client)}))
				return err
			})
		}
	}
	var turn, steps atomic.Int64
	running, stop := context.WithCancel(t.Context())
	l := latewrites.Load{
		Seed: testseed.New(t), Evict: change(openapi.ClientEvict), Admit: change(openapi.ClientAdmit),
		Dial: func(client int) (conn net.Conn, _ error) {
			err := insist(t.Context(), func() (err error) { conn, err = h.Dial(client, int(turn.Add(1)%4)); return err })
			return conn, err
		},
		More: func(int) bool { steps.Add(1); return running.Err() == nil },
	}
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	load.Go(func() {
		n, err := l.Run()
		if t.Log(n, "operations"); err != nil {
			t.Error(err)
		}
	})
	for round := range *failovers {
		h.Fail(round)
		want := steps.Load() + 300
		h.Until("the clients continue", func() bool { return steps.Load() > want })
	}
}
