package notify

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

const (
	lookEvery = 5 * time.Second
	saveEvery = 10 * time.Second
	sendTime  = 15 * time.Second
	// takeOverAfter is longer than a live sender's pause between two records: that is saveEvery, or a look and one
	// delivery.
	takeOverAfter = 30 * time.Second
	// leaveTime is how long a server that stops tries to hand a destination on.
	leaveTime = 2 * time.Second
)

// errRemoved ends a sender whose destination's file is gone.
var errRemoved = errors.New("the destination was removed")

// sender looks after one destination on one server. Only its goroutine uses it, except for the destination.
type sender struct {
	*Notifier
	destination atomic.Pointer[Destination]

	own    outbox  // for the failures of etcd
	shared *outbox // nil unless this server is the destination's sender
	still  stillness
	saved  Entry
	at     time.Time // of the last attempt to save
}

// isAboutEtcd reports whether an incident keeps the servers from agreeing on a sender.
func isAboutEtcd(in *Incident) bool {
	return in.Kind == openapi.AlarmNotReady || in.Kind == openapi.AlarmEtcdNoSpace ||
		in.Kind == openapi.AlarmEtcdCorrupt
}

func (s *sender) run(ctx context.Context) {
	for {
		d := s.destination.Load()
		s.look(ctx, d)
		if wait.Sleep(ctx, min(lookEvery, d.Delay/2)) != nil {
			s.leave(ctx, d)
			return
		}
	}
}

func (s *sender) look(ctx context.Context, d *Destination) {
	all := s.o.Incidents()
	isReady := !slices.ContainsFunc(all, func(in Incident) bool { return in.Kind == openapi.AlarmNotReady })
	if d.Kind != Heartbeat {
		s.own.fill(d, s.outlook(d, all, isAboutEtcd))
		for s.deliver(ctx, d, &s.own) {
		}
	}
	if !isReady || !s.isSender(ctx, d) { // an outdated view would end and begin incidents wrongly
		return
	}
	changed := s.shared.fill(d, s.outlook(d, s.o.Incidents(), func(in *Incident) bool {
		return !isAboutEtcd(in) && (in.Kind != openapi.AlarmDestination || in.Where != d.Name)
	}))
	if changed || time.Since(s.at) >= saveEvery || s.shared.next(d, time.Now()) != nil {
		s.save(ctx, d, s.id)
	}
	for more := true; more && s.shared != nil && s.shared.next(d, time.Now()) != nil; {
		more = s.deliver(ctx, d, s.shared)
		s.save(ctx, d, s.id)
	}
}

func (s *sender) outlook(d *Destination, all []Incident, keep func(*Incident) bool) *outlook {
	kept := slices.DeleteFunc(slices.Clone(all), func(in Incident) bool { return !keep(&in) })
	return &outlook{now: time.Now(), incidents: kept, delay: d.Delay, severity: d.Severity, silences: s.knownSilences()}
}

// deliver sends the next message, and reports whether there was one that has arrived. A delivery that has begun may
// finish while the server stops, or else the next sender would repeat it.
func (s *sender) deliver(ctx context.Context, d *Destination, from *outbox) bool {
	m := from.next(d, time.Now())
	if m == nil || ctx.Err() != nil {
		return false
	}
	finishing, cancel := outlasting(ctx)
	defer cancel()
	err := s.send(d, finishing, m, s.o.Origin(), sendTime)
	if err != nil && ctx.Err() != nil {
		return false
	}
	if err != nil && from.Error == "" {
		s.o.Logger.Warn("a destination of notifications fails; retrying", "destination", d.Name, "err", err)
	} else if err == nil && len(from.Waiting) > 0 {
		s.o.Logger.Info("sent a notification", "destination", d.Name, "event", m.Event, "kind", m.Kind, "id", m.ID)
	}
	from.sent(err, time.Now())
	return err == nil
}

// outlasting returns a context that ends leaveTime after its parent.
func outlasting(parent context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(parent))
	stop := context.AfterFunc(parent, func() {
		_ = wait.Sleep(ctx, leaveTime)
		cancel()
	})
	return ctx, func() { stop(); cancel() }
}

// isSender reads the record, and takes the destination over if it has no live sender.
func (s *sender) isSender(ctx context.Context, d *Destination) bool {
	key := destinationKeys + d.Name
	all, err := s.o.Records.Read(ctx, key)
	if err != nil {
		s.still = stillness{} // the sender may have been unable to write, too
		return false
	}
	s.saved = all[key]
	r, still := decodeRecord(s.saved), s.still.see(s.saved.Revision, time.Now())
	switch {
	case s.shared != nil && (r.SenderID == s.id || s.saved.Revision == 0): // its memory is at least as new
		return true
	case r.SenderID != "" && r.SenderID != s.id && still < takeOverAfter:
		s.shared = nil
		return false
	}
	s.shared = &outbox{tracker: tracker{notices: r.Notices}, delivery: r.delivery}
	if !s.save(ctx, d, s.id) {
		s.shared = nil
	}
	return s.shared != nil
}

// save writes the record. If another server has written it meanwhile, that server is the sender. If etcd refuses
// writes, no other server can take over, so this one goes on.
func (s *sender) save(ctx context.Context, d *Destination, senderID string) (ok bool) {
	ctx, cancel := outlasting(ctx)
	defer cancel()
	value, _ := json.Marshal(record{ // plain types
		SenderID: senderID, Sender: s.o.Origin().Server, Kind: d.Kind, Host: d.Host(), Severity: d.Severity,
		Notices: s.shared.told(), delivery: s.shared.delivery,
	})
	s.at = time.Now()
	revision, err := s.o.Records.Swap(ctx, destinationKeys+d.Name, value, s.saved.Revision)
	if err == nil && revision == 0 && !s.isOwn(ctx, d) {
		s.shared = nil
	}
	if revision != 0 {
		s.saved.Revision = revision
	}
	return revision != 0
}

// isOwn reports whether the record may be this server's, as it is after a write whose answer was lost.
func (s *sender) isOwn(ctx context.Context, d *Destination) bool {
	key := destinationKeys + d.Name
	all, err := s.o.Records.Read(ctx, key)
	if err != nil {
		return true // the next look decides
	}
	s.saved, s.at = all[key], time.Time{}
	return decodeRecord(s.saved).SenderID == s.id
}

// leave hands the destination on, or deletes its record if the destination was removed.
func (s *sender) leave(ctx context.Context, d *Destination) {
	switch {
	case s.shared == nil:
	case errors.Is(context.Cause(ctx), errRemoved):
		ctx, cancel := outlasting(ctx)
		defer cancel()
		_, _ = s.o.Records.Swap(ctx, destinationKeys+d.Name, nil, s.saved.Revision) // or else an alarm names the record
	default:
		s.save(ctx, d, "")
	}
}
