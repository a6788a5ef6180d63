package notify

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/words"
)

// Nothing that fails may hold up the rest. So each receiver has its own place in the queue, and a refused mailbox only
// falls behind.
//
// A rejection does not say who is to blame, so the outbox tries each in turn. It may be one mailbox, so the mail goes
// to each mailbox alone. It may be this server, or chance, so another server tries next. It may be the message, which
// is dropped when the destination takes a later one in its place. A destination with wrong settings rejects all of
// these attempts, and its messages wait. An answer such as 403 or 500, or 451 after a mail's content, counts as a
// rejection only if it persists.

const (
	// maxWaiting is how many messages wait for a destination that fails. Then the oldest are dropped.
	maxWaiting = 100
	// retryEvery is the longest pause after a failure.
	retryEvery = 30 * time.Second
	// deadMailboxPauses makes the pause longer for a mailbox that does not exist, and between two searches for such a
	// mailbox: relays ban a client that insists.
	deadMailboxPauses = 10
	// maxSuspicions is how many suspect answers are taken for the destination's own trouble.
	maxSuspicions = 8
	// deferTime is how long a mail server may defer a mail's content. It outlasts greylisting, which takes 5 minutes.
	deferTime = 20 * time.Minute
	// repeatEvery is how often Alertmanager gets the open alerts again, since it forgets them when it restarts.
	repeatEvery = time.Minute
)

// delivery is how the messages to a destination fare.
type delivery struct {
	Waiting []message `json:"waiting,omitempty"`
	// Ahead says how many of the waiting messages a mailbox has got.
	Ahead        map[string]int `json:"ahead,omitempty"`
	Delivered    time.Time      `json:"delivered,omitzero"`
	Error        string         `json:"error,omitempty"`
	FailingSince time.Time      `json:"failing_since,omitzero"`
	// NotBefore ends the pause for which the destination has asked.
	NotBefore time.Time `json:"not_before,omitzero"`
	// Since the last delivery, the oldest message was rejected Rejections times, and Rejected is the place in the queue
	// after the newest rejected one.
	Rejections int `json:"rejections,omitempty"`
	Rejected   int `json:"rejected,omitempty"`
	// Suspicions counts the suspect answers since the last delivery.
	Suspicions int `json:"suspicions,omitempty"`
	// Ends are those that Alertmanager gets again. While it restarts, another server may become the sender.
	Ends []repeatedEnd `json:"ends,omitempty"`
}

// outbox has a tracker's messages until they are delivered, and says which is next. It does no I/O.
type outbox struct {
	tracker
	delivery
	pauses
	// first is the number of the first waiting message. A number stays the same while the queue moves.
	first    int
	repeated time.Time
	repeats  []message // they need no record, since the next sender repeats them anyway
}

// pauses is what a sender has learned from its failures.
type pauses struct {
	failed time.Time // the last attempt, if it has failed
	// isStuck says that the last attempt has failed in a way in which another server's may not.
	isStuck bool
	refused map[string]refusedMailbox
	// These attempts follow without a pause: the oldest message to each mailbox alone, and with mayOvertake the message
	// after the rejected ones.
	alone       []string
	mayOvertake bool
	// filtered has the mailboxes that reject a message which others have got. overtaker is one of them, which gets a
	// later message next.
	filtered  map[string]filteredMailbox
	overtaker string
}

type filteredMailbox struct {
	rejections int
	deferrals  int
	untried    int // the number of the oldest message that it has not rejected
}

type refusedMailbox struct {
	text  string
	until time.Time
}

// attempt is one message to some of a destination's receivers.
type attempt struct {
	message
	to                  []string
	number              int
	isRepeat, overtakes bool
	isLate              bool // another mailbox has got the message
}

// retryPause is the time between two attempts that fail.
func (d *Destination) retryPause() time.Duration { return min(d.Delay, retryEvery) }

// patience returns how many suspect answers are no rejection.
func (d *Destination) patience() int {
	if d.Kind == Mail {
		return int(deferTime / d.retryPause())
	}
	return maxSuspicions
}

// receivers returns the mailboxes. Any other kind of destination has one receiver, without a name.
func (d *Destination) receivers() []string {
	if d.Kind == Mail {
		return d.To
	}
	return []string{""}
}

// fill adds the messages that are due, and reports whether the record must have them.
func (b *outbox) fill(d *Destination, o *outlook) (changed bool) {
	if d.Kind != Alertmanager {
		b.Ends = nil // the destination may have had that kind
	}
	if d.Kind == Heartbeat {
		b.notices = nil // the destination may have had another kind
		b.drop(len(b.Waiting))
		b.repeat(o.now, d.Delay, []message{{}})
		return false
	}
	changed = b.dropDelivered(d)
	if b.Error != "" && len(b.Waiting) == 0 && (d.Kind != Alertmanager || b.isEmpty()) { // no attempt would end it
		b.setError("", o.now)
		changed = true
	}

	due := b.see(o)
	if d.Kind == Alertmanager {
		b.noteEnds(due)
	}
	b.Waiting = append(b.Waiting, due...)
	b.drop(max(0, len(b.Waiting)-maxWaiting))
	if len(b.Waiting) > 0 {
		b.repeats, b.repeated = nil, o.now // a repeat must not overtake its end
	} else if d.Kind == Alertmanager {
		b.repeat(o.now, repeatEvery, b.alerts())
	}
	return changed || len(due) > 0
}

// isEmpty reports whether no message waits, and none is owed.
func (b *outbox) isEmpty() bool { return len(b.Waiting)+len(told(b.notices))+len(b.Ends) == 0 }

func (b *outbox) repeat(now time.Time, every time.Duration, all []message) {
	if now.Sub(b.repeated) >= every {
		b.repeats, b.repeated = all, now
	}
}

// drop removes the oldest waiting messages.
func (b *outbox) drop(n int) {
	b.Waiting, b.first = b.Waiting[n:], b.first+n
	b.Rejected = max(b.Rejected-n, 0)
	for receiver := range b.Ahead {
		if b.Ahead[receiver] -= n; b.Ahead[receiver] <= 0 {
			delete(b.Ahead, receiver)
		}
	}
}

// dropRejected is for a destination that has taken a later message from another outbox. It reports whether it has
// dropped any. After suspect answers it drops none: the destination may just have recovered.
func (b *outbox) dropRejected(now time.Time) bool {
	if b.Rejections < 2 || b.Rejected == 0 || b.Suspicions > 0 {
		return false
	}
	b.drop(min(b.Rejected, len(b.Waiting)))
	b.endPauses()
	b.setError("", now)
	return true
}

// dropDelivered removes the messages that all receivers have, and reports whether there were any.
func (b *outbox) dropDelivered(d *Destination) bool {
	b.followSpellings(d)
	n := len(b.Waiting)
	for _, receiver := range d.receivers() {
		n = min(n, max(b.Ahead[receiver], 0))
	}
	b.drop(n)
	return n > 0
}

// followSpellings keeps a mailbox's place in the queue if the destination's file now writes its address differently.
func (b *outbox) followSpellings(d *Destination) {
	for former, ahead := range b.Ahead {
		i := slices.IndexFunc(d.To, func(mailbox string) bool { return isSameMailbox(mailbox, former) })
		if i >= 0 && !slices.Contains(d.To, former) {
			b.Ahead[d.To[i]] = max(ahead, b.Ahead[d.To[i]])
			delete(b.Ahead, former)
		}
	}
}

// endPauses lets the next attempt begin at once, because the destination has other settings.
func (b *outbox) endPauses() {
	b.pauses, b.NotBefore, b.Rejections, b.Rejected, b.Suspicions = pauses{}, time.Time{}, 0, 0, 0
	b.repeats, b.repeated = nil, time.Time{} // they may be those of another kind
}

// next returns what to send now, or nil.
func (b *outbox) next(d *Destination, now time.Time) *attempt {
	b.mayOvertake = b.mayOvertake && b.Rejected > 0 && b.Rejected < len(b.Waiting)
	isPausing := !b.mayOvertake && len(b.alone) == 0 && now.Sub(b.failed) < d.retryPause()
	if isPausing || now.Before(b.NotBefore) {
		return nil
	}

	if box := b.overtaker; slices.Contains(d.To, box) {
		if at := b.filtered[box].untried - b.first; at > 0 && at < len(b.Waiting) {
			return &attempt{
				message: b.Waiting[at], to: []string{box}, number: b.first + at, isLate: true, overtakes: true,
			}
		}
	}

	var to []string
	oldest := len(b.Waiting)
	for _, receiver := range b.inTurn(d, now) {
		switch at := max(b.Ahead[receiver], 0); {
		case at < oldest:
			oldest, to = at, []string{receiver}
		case at == oldest:
			to = append(to, receiver)
		}
	}
	if len(b.Waiting) == 0 && len(b.repeats) > 0 {
		return &attempt{message: b.repeats[0], isRepeat: true}
	}
	if oldest == len(b.Waiting) {
		return nil
	}

	a := &attempt{message: b.Waiting[oldest], to: to, number: b.first + oldest}
	a.isLate = slices.ContainsFunc(d.receivers(), func(receiver string) bool { return b.Ahead[receiver] > oldest })
	switch {
	case a.isLate:
		a.to = to[:1]
	case len(b.alone) > 0:
		a.to = b.alone[:1]
	case b.mayOvertake && b.Rejected > oldest:
		a.message, a.number, a.overtakes = b.Waiting[b.Rejected], b.first+b.Rejected, true
	}
	return a
}

// inTurn returns the receivers from which the next attempt may choose.
//
// A refusal may take longer than a pause, so refused mailboxes could fill all the time. Therefore the others go first,
// and then those whose pause has ended first. After an attempt that has failed as a whole, all are in turn, or else
// its mailboxes would always go first.
func (b *outbox) inTurn(d *Destination, now time.Time) []string {
	ready := slices.DeleteFunc(slices.Clone(d.receivers()), func(receiver string) bool {
		return b.Ahead[receiver] >= len(b.Waiting) || now.Before(b.refused[receiver].until)
	})
	if len(ready) == 0 || !b.failed.IsZero() {
		return ready
	}

	byPause := func(x, y string) int { return b.refused[x].until.Compare(b.refused[y].until) }
	first := slices.MinFunc(ready, byPause)
	return slices.DeleteFunc(ready, func(receiver string) bool { return byPause(receiver, first) > 0 })
}

// sent notes the result of an attempt.
func (b *outbox) sent(d *Destination, a *attempt, err error, now time.Time) {
	f, alone := failureOf(err), b.alone
	b.failed, b.isStuck, b.alone, b.mayOvertake, b.NotBefore = time.Time{}, false, nil, false, time.Time{}
	if b.overtaker = ""; a.isLate && f.isOfContent { // the same mail has arrived elsewhere
		b.noteFiltered(d, a, f)
		f.refused = map[string]refusal{a.to[0]: {text: "for " + a.to[0] + ", " + f.Error(), isPermanent: f.isRejected}}
	} else if f.isSuspect && !a.isRepeat && f.retryAfter <= 0 {
		b.Suspicions++
		f.isRejected = b.Suspicions > d.patience()
	}
	// One alert's repeat must not hold up the others. A heartbeat is alone, and its service waits for it.
	isOver := err == nil || (d.Kind != Heartbeat && (f.isRejected || f.isSuspect))
	if a.isRepeat && isOver && len(b.repeats) > 0 && b.repeats[0].ID == a.ID {
		b.repeats = b.repeats[1:]
		b.countEnd(&a.message)
	}
	if err == nil {
		f.reached = a.to
	} else if len(f.refused) == 0 {
		b.fail(a, f, alone, now)
		return
	}

	if err == nil || len(f.reached) > 0 {
		b.Delivered, b.Rejections, b.Rejected, b.Suspicions = now.UTC(), 0, 0, 0
	}
	for _, receiver := range f.reached {
		if b.Ahead == nil {
			b.Ahead = map[string]int{}
		}
		b.Ahead[receiver] = max(a.number+1-b.first, 0)
		delete(b.refused, receiver)
		delete(b.filtered, receiver)
	}
	b.dropDelivered(d)
	b.refuse(d, f.refused, now)
}

// noteFiltered takes a mailbox's rejection of a message. If the mailbox rejects its oldest message again, and then
// takes a later one, its filter is against that message, which it never gets.
func (b *outbox) noteFiltered(d *Destination, a *attempt, f failure) {
	if b.filtered == nil {
		b.filtered = map[string]filteredMailbox{}
	}
	box := b.filtered[a.to[0]]
	if f.isSuspect {
		box.deferrals++
	}
	isRejected := f.isRejected || box.deferrals > d.patience()
	if isRejected {
		box.rejections, box.untried = box.rejections+1, max(box.untried, a.number+1)
	}
	if b.filtered[a.to[0]] = box; isRejected && !a.overtakes && box.rejections > 1 {
		b.overtaker = a.to[0]
	}
}

// fail notes an attempt that has failed as a whole. If alone has mailboxes, it was for the first of them.
func (b *outbox) fail(a *attempt, f failure, alone []string, now time.Time) {
	b.setError(f.Error(), now)
	b.failed = now
	switch {
	case f.retryAfter > 0:
		b.NotBefore = now.Add(f.retryAfter)
	case !f.isRejected:
		b.isStuck = true
	case a.isRepeat:
	case len(alone) > 1:
		b.alone = alone[1:]
	case len(a.to) > 1 && !a.overtakes && b.Rejections%deadMailboxPauses == 0:
		b.alone = a.to
	default:
		b.isStuck, b.Rejected = true, max(b.Rejected, a.number+1-b.first)
		if !a.overtakes {
			b.Rejections++
			b.mayOvertake = b.Rejections > 1
		}
	}
}

// refuse lets mailboxes pause, and makes the error name all that are behind.
func (b *outbox) refuse(d *Destination, news map[string]refusal, now time.Time) {
	if b.refused == nil {
		b.refused = map[string]refusedMailbox{}
	}
	for mailbox, r := range news {
		b.refused[mailbox] = refusedMailbox{r.text, now.Add(d.retryPause())}
	}
	// A relay may refuse only this server: for all mailboxes, or for those outside its own domain. But only a sender
	// that stays finds out which message a mailbox filters.
	b.isStuck = len(b.refused) >= len(d.receivers()) || (len(b.refused) > 0 && len(b.filtered) == 0)
	for mailbox, r := range news {
		if r.isPermanent && len(b.refused) < len(d.receivers()) {
			b.refused[mailbox] = refusedMailbox{r.text, now.Add(deadMailboxPauses * d.retryPause())}
		}
	}

	var texts []string
	for _, mailbox := range slices.Sorted(maps.Keys(b.refused)) {
		texts = append(texts, b.refused[mailbox].text)
	}
	b.setError(words.Clip(strings.Join(texts, "; "), maxText), now)
}

func (b *outbox) setError(text string, now time.Time) {
	switch {
	case text == "":
		b.FailingSince = time.Time{}
	case b.Error == "":
		b.FailingSince = now.UTC()
	}
	b.Error = text
}
