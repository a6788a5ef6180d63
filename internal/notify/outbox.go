package notify

import (
	"time"
)

const (
	// maxWaiting is how many messages wait for a destination that fails. Then the oldest are dropped.
	maxWaiting = 100
	// retryEvery is the longest pause after a failure.
	retryEvery = 30 * time.Second
	// repeatEvery is how often Alertmanager gets the open alerts again, since it forgets them when it restarts.
	repeatEvery = time.Minute
)

// delivery is how the messages to a destination fare.
type delivery struct {
	Waiting      []message `json:"waiting,omitempty"`
	Delivered    time.Time `json:"delivered,omitzero"`
	Error        string    `json:"error,omitempty"`
	FailingSince time.Time `json:"failing_since,omitzero"`
}

// outbox has a tracker's messages until they are delivered, and says which is next. It does no I/O.
type outbox struct {
	tracker
	delivery
	failed   time.Time // the last attempt, if it has failed
	repeated time.Time
	repeats  []message // they need no record, since the next sender repeats them anyway
}

// fill adds the messages that are due, and reports whether the record must have them.
func (b *outbox) fill(d *Destination, o *outlook) (changed bool) {
	if d.Kind == Heartbeat {
		b.notices, b.Waiting = nil, nil // the destination may have had another kind
		b.repeat(o.now, d.Delay, []message{{}})
		return false
	}
	due := b.see(o)
	b.Waiting = append(b.Waiting, due...)
	b.Waiting = b.Waiting[max(0, len(b.Waiting)-maxWaiting):]
	if len(b.Waiting) > 0 {
		b.repeats, b.repeated = nil, o.now // a repeat must not overtake its end
	} else if d.Kind == Alertmanager {
		var open []message
		for _, n := range b.told() {
			m := *n.Told
			m.Event = begun
			open = append(open, m)
		}
		b.repeat(o.now, repeatEvery, open)
	}
	return len(due) > 0
}

func (b *outbox) repeat(now time.Time, every time.Duration, all []message) {
	if now.Sub(b.repeated) >= every {
		b.repeats, b.repeated = all, now
	}
}

// next returns the message to send now, or nil.
func (b *outbox) next(d *Destination, now time.Time) *message {
	switch {
	case now.Sub(b.failed) < min(d.Delay, retryEvery):
		return nil
	case len(b.Waiting) > 0:
		return &b.Waiting[0]
	case len(b.repeats) > 0:
		return &b.repeats[0]
	}
	return nil
}

// sent notes the result for the message from next.
func (b *outbox) sent(err error, now time.Time) {
	if err != nil {
		if b.Error == "" {
			b.FailingSince = now.UTC()
		}
		b.Error, b.failed = err.Error(), now
		return
	}
	if len(b.Waiting) > 0 {
		b.Waiting = b.Waiting[1:]
	} else {
		b.repeats = b.repeats[1:]
	}
	b.Delivered, b.Error, b.FailingSince = now.UTC(), "", time.Time{}
}
