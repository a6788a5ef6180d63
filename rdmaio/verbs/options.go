package verbs

import (
	"fmt"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/rdmaio/card"
	"github.com/gravenio/graven/rdmaio/internal/verbs"
	"github.com/gravenio/graven/rdmaio/tcp"
)

// Mode selects the transport of posts.
type Mode string

// The modes.
const (
	Auto  Mode = "auto"  // TCP if the connection has TLS, because RDMA is not encrypted; otherwise as Any
	Any   Mode = "any"   // RDMA if both sides support it, else TCP
	TCP   Mode = "tcp"   // only TCP
	Verbs Mode = "verbs" // RDMA, or the session fails
)

// Modes returns all modes.
func Modes() []Mode { return []Mode{Auto, Any, TCP, Verbs} }

// Cards opens the card that has an IP address.
type Cards func(at netip.Addr) (card.Card, error)

// Options are the client's settings. The zero value is ready for use.
type Options struct {
	TCP  tcp.Options
	Mode Mode // Auto by default

	// Spin is how long the session's goroutine polls for completions before it sleeps. It uses
	// that much CPU time to save the time of waking up.
	Spin time.Duration

	Cards Cards // this machine's by default
}

func (o Options) withDefaults() Options {
	if o.Mode == "" {
		o.Mode = Auto
	}
	if o.Cards == nil {
		o.Cards = verbs.Open
	}
	return o
}

func (o *Options) validate() error {
	switch o.Mode {
	case Auto, Any, TCP, Verbs:
	default:
		return fmt.Errorf("verbs: Mode is %q, must be one of %v", o.Mode, Modes())
	}
	if o.Spin < 0 {
		return fmt.Errorf("verbs: Spin is %v, must not be negative", o.Spin)
	}
	return nil
}

// HostOptions are the daemon's settings. The zero value is ready for use.
type HostOptions struct {
	// Addr is the address of the card that serves lanes. By default it is that of the interface
	// that the session's connection uses.
	Addr netip.Addr

	Spin   time.Duration // as in Options
	Cards  Cards         // this machine's by default
	Logger *slog.Logger  // slog.Default by default

	Posts *atomic.Uint64 // if set, counts the posts that have become persistent

	revokeWithin time.Duration // tests shorten it
}

func (o HostOptions) withDefaults() HostOptions {
	if o.Cards == nil {
		o.Cards = verbs.Open
	}
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.revokeWithin == 0 {
		o.revokeWithin = revokeWithin
	}
	return o
}
