package notify

import (
	"context"
	"maps"
	"time"
)

// flight is a delivery that has begun. It may take minutes, in which the sender goes on looking and saving.
type flight struct {
	*attempt
	from *outbox
	done chan error
}

// deliverFor sends messages for a time. The last one may still be on its way then, unless ctx has ended.
func (s *sender) deliverFor(ctx context.Context, d *Destination, period time.Duration) {
	over := time.NewTimer(period)
	defer over.Stop()
	for {
		s.begin(ctx, d)
		var done chan error
		if s.flight != nil {
			done = s.flight.done
		}
		select {
		case err := <-done:
			s.finish(ctx, d, err)
		case <-over.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// begin starts the next delivery, if there is one. It may finish while the server stops, or else the next sender would
// repeat it.
func (s *sender) begin(ctx context.Context, d *Destination) {
	now := time.Now()
	if s.flight != nil || ctx.Err() != nil || now.Before(s.own.NotBefore) ||
		s.shared != nil && now.Before(s.shared.NotBefore) {
		return
	}
	f := &flight{attempt: s.own.next(d, now), from: &s.own, done: make(chan error, 1)}
	if f.attempt == nil && s.isActive && s.shared != nil {
		f.attempt, f.from = s.shared.next(d, now), s.shared
	}
	if f.attempt == nil {
		return
	}
	if f.from == s.shared {
		s.shared.isStuck = false // an offer must end first, or two servers would send
		if s.save(ctx, d, s.id); s.shared == nil {
			return
		}
	}

	s.flight = f
	addressed, origin := *d, s.o.Origin()
	addressed.only = f.to
	if f.from == &s.own {
		origin.ClusterID = s.cluster
	}
	go func() {
		finishing, cancel := outlasting(ctx)
		defer cancel()
		f.done <- s.send(&addressed, finishing, &f.message, origin, sendTime)
	}()
}

// finish records the result of the delivery.
func (s *sender) finish(ctx context.Context, d *Destination, err error) {
	f := s.flight
	if s.flight = nil; err != nil && ctx.Err() != nil && len(failureOf(err).reached) == 0 {
		return
	}
	switch {
	case err != nil && f.from.Error == "":
		s.o.Logger.Warn("a destination of notifications fails; retrying", "destination", d.Name, "err", err)
	case err == nil && f.overtakes:
		s.o.Logger.Warn("dropped the notifications that a destination has rejected, and sent a later one",
			"destination", d.Name, "event", f.Event, "kind", f.Kind, "id", f.ID, "err", f.from.Error)
	case err == nil && !f.isRepeat:
		s.o.Logger.Info("sent a notification", "destination", d.Name, "event", f.Event, "kind", f.Kind, "id", f.ID)
	}
	if err != nil {
		s.failed = time.Now()
	}

	if err == nil && f.from == s.shared && s.own.dropRejected(time.Now()) {
		s.o.Logger.Warn("dropped the notifications about etcd that a destination has rejected", "destination", d.Name)
		s.saveOwn(d)
	}

	switch f.from.sent(d, f.attempt, err, time.Now()); {
	case f.from == s.shared:
		s.refused = maps.Clone(s.shared.refused)
		s.save(ctx, d, s.id)
	case f.from == &s.own && !f.isRepeat:
		s.saveOwn(d)
	}
}
