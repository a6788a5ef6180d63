package main

import (
	"context"
	"encoding/xml"
	"errors"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/test/latewrites"
	"github.com/gravenio/graven/internal/test/testseed"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/nbd"
)

// insist repeats f while gateways and servers come and go.
func insist(ctx context.Context, f func() error) (err error) {
	for end := time.Now().Add(3 * patience); ; time.Sleep(50 * time.Millisecond) {
		if err = f(); err == nil || time.Now().After(end) || ctx.Err() != nil {
			return err
		}
	}
}

func TestSharedVolumeIsLinearizable(t *testing.T) {
	h := newPublishedSite(t)
	h.graven("volume", "set", "v1", "--shared")
	api := h.show().client().API()
	change := func(action openapi.ClientAction) func(int) error {
		return func(client int) error {
			return insist(t.Context(), func() error {
				_, err := apicall.Checked(apiclient.VolumeOps(api).ChangeVolumeClientWithResponse(t.Context(), "v1", openapi.ClientChange{Action: action, Client: clientName(client)}))
				return err
			})
		}
	}
	var turn, steps atomic.Int64
	running, stop := context.WithCancel(t.Context())
	l := latewrites.Load{
		Seed: testseed.New(t), Evict: change(openapi.ClientEvict), Admit: change(openapi.ClientAdmit),
		Dial: func(client int) (conn net.Conn, _ error) {
			err := insist(t.Context(), func() (err error) { conn, err = h.dial(client, int(turn.Add(1)%4)); return err })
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
		h.fail(round)
		want := steps.Load() + 300
		h.until("the clients continue", func() bool { return steps.Load() > want })
	}
}

// bridge starts `volume serve` as a host.
func (h *publishedSite) bridge(host string) (_ *process, socket string) {
	h.t.Helper()
	socket = filepath.Join(h.t.TempDir(), "s")
	p := start(h.t, nil, "volume", "serve", "v1", "--hostname", host, "--socket", socket, "--api", h.api)
	p.await(h.t, "Ctrl-C")
	return p, socket
}

func (h *publishedSite) fence(input string, want int) string {
	h.t.Helper()
	settings := filepath.Join(h.t.TempDir(), "volume.env")
	writeFile(h.t, settings, "GRAVEN_API="+strings.Join(h.URLs(), ", ")+"\nGRAVEN_REPLACE_AFTER=1h\n")
	p := startProgram(h.t, strings.NewReader("agent=fence_graven\n"+input), "env", "GRAVEN_CONFIG="+settings, "../../deploy/pacemaker/fence_graven")
	if status := p.exit(h.t); status != want {
		h.t.Fatalf("%q: exit status %d, want %d\n%s", input, status, want, p.stderr())
	}
	return p.stdout()
}

func TestHostsShareAVolumeAndAreFenced(t *testing.T) {
	h := newPublishedSite(t)
	h.graven("volume", "rm", "v1", "--yes")
	h.graven("volume", "create", "v1", "--size", "1GiB", "--capacity", "64MiB", "--shared")
	connect := func(socket string) latewrites.Conn {
		conn, err := net.Dial("unix", socket)
		h.ok(err)
		t.Cleanup(func() { _ = conn.Close() })
		link, err := nbd.NewLink(t.Context(), conn, "")
		h.ok(err)
		return latewrites.Conn{Conn: link}
	}
	first, socket1 := h.bridge("h1")
	_, socket2 := h.bridge("h2")
	h.ok(connect(socket1).Put(0, 1))
	v := h.served(0)
	h.ok(h.agentOf(v.Publication.DaemonID).Kill()) // also their first proxy
	h1, h2 := connect(socket1), connect(socket2)
	if got, err := h2.Get(0); got != 1 {
		t.Errorf("%d, %v", got, err)
	}
	h.wantFailure("while it has clients", "volume", "set", "v1", "--shared=false")

	const node = "volumes= v1,\nplug=h2\naction="
	h.ok(xml.Unmarshal([]byte(h.fence("action=metadata", 0)), new(struct{})))
	h.fence(node+"status", 0)
	h.fence(node+"reboot", 1)
	h.fence(node+"off", 0)
	h.fence(node+"status", 2)
	h.fence(node+"on", 0)
	if err := h2.Put(0, 2); !errors.Is(err, latewrites.ErrRefused) {
		t.Errorf("a write on the connection from before the eviction: %v", err)
	}
	connect(socket2).Disconnect()

	h.ok(h1.Close()) // as Linux does
	h.until("h1 has disconnected", func() bool { return h.volume().Clients.Items[0].Connection == nil })
	first.signal(t, syscall.SIGTERM)
	first.exit(t)
	h.graven("volume", "unpublish", "v1")
}
