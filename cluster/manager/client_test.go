package manager

import (
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

// busyUntil is a member that answers no greeting before that time.
type busyUntil time.Time

func (b busyUntil) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := wait.Sleep(r.Context(), time.Until(time.Time(b))); err != nil {
		return nil, err
	}
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(`{"serving":true}`))}, nil
}

func TestCommandWaitsForABusyMember(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		st := &state{Peers: []netip.Addr{netip.IPv6Loopback()}}
		for busy, want := range map[time.Duration][]netip.Addr{5 * time.Second: st.Peers, time.Minute: nil} {
			c := &client{state: func() (*state, error) { return st, nil }}
			c.http = &http.Client{Transport: busyUntil(time.Now().Add(busy))}
			if got := c.membersSoon(t.Context(), st); !slices.Equal(got, want) {
				t.Errorf("busy for %s: the members are %v, want %v", busy, got, want)
			}
		}
	})
}
