package mirror

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/volume/copies"
	"github.com/gravenio/graven/volume/copies/parts"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects/pace"
)

// Options of New.
type Options struct {
	Volume  format.ID
	Control Control
	Logger  *slog.Logger
	// TLS is how daemons are reached; nil for without TLS.
	TLS copies.Secure
	// Transport sends the requests to daemons, if it is not nil; see [copies.ClientOptions].
	Transport http.RoundTripper
	// Patience is how long a complete copy may not take an object before it is called incomplete; 10 s if zero.
	Patience time.Duration
	// Grace is for how long a copy may be away before another one gets all that it has; 10 minutes if zero.
	Grace time.Duration
	// Rate is how many bytes a second are copied to a copy that lacks them; 100 MB if zero.
	Rate int
	// Guests has the latencies by which rebuilds stay below Rate. Nil: they don't.
	Guests *pace.Guests
	// GiveUp is for a recovery. If no complete copy can be read, it is called with all copies that can't, and returns nil if the volume shall go on without them:
	// what only they have is lost.
	GiveUp func(ctx context.Context, lost []Copy) error
	// ListsAll is for an adoption: no log says which copies have the newest objects, so List asks each copy, also the incomplete ones.
	ListsAll bool
	// LostAfter is for how long blocks have to be damaged in all copies before they are given up; a minute if zero. Lost is told about their object then, and must
	// return at once.
	LostAfter time.Duration
	Lost      func(object string, why error)
	// Confirm returns nil if the caller is still the writer of the volume's log, as its replicas say after the call. The control plane's word is not enough: a
	// restored etcd may know a gateway that was fenced long ago. Nil for a volume without a log.
	Confirm func(ctx context.Context) error
	// Every is how often the control plane and the copies are asked how they are; 5 s if zero.
	Every time.Duration

	// Part and Pool are set if the store is one part of a volume; see [Options.Shared].
	Part parts.Member
	Pool *copies.Pool

	folders *atomic.Int64 // counts the open copies on this host; nil without Shared
	// requestTimeout limits one request to a daemon or to the control plane; Patience if zero.
	// Tests shorten only Patience, so that a slow disk under the test is no failed host.
	requestTimeout time.Duration
}

func (o *Options) setDefaults() {
	o.Logger = cmp.Or(o.Logger, slog.Default())
	o.Patience = cmp.Or(o.Patience, 10*time.Second)
	o.Grace = cmp.Or(o.Grace, 10*time.Minute)
	o.LostAfter = cmp.Or(o.LostAfter, time.Minute)
	o.Every = cmp.Or(o.Every, 5*time.Second)
	o.Rate = cmp.Or(o.Rate, 100e6)
	o.requestTimeout = cmp.Or(o.requestTimeout, o.Patience)
	if o.Lost == nil {
		o.Lost = func(string, error) {}
	}
}
