package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

const (
	lookEvery = 5 * time.Second
	saveEvery = 10 * time.Second
	// takeOverAfter is longer than a live sender's pause between two records, which is saveEvery and a look.
	takeOverAfter = 30 * time.Second
	// leaveTime is how long a server that stops tries to hand a destination on.
	leaveTime = 2 * time.Second
)

// errRemoved ends a sender whose destination's file is gone.
var errRemoved = errors.New("the destination was removed")

var errOvertaken = errors.New("another server has written the record")

// sender looks after one destination on one server. Only its goroutine uses it, except for the destination.
type sender struct {
	*Notifier
	destination atomic.Pointer[Destination]

	own  outbox // for the failures of etcd
	file ownFile
	// cluster is the cluster's ID in the messages of own. A server that starts does not know it yet, and with another
	// label, Alertmanager would see another alert.
	cluster string

	shared   *outbox // nil unless this server is the destination's sender
	isActive bool    // the last look has confirmed that
	still    stillness
	saved    Entry
	newest   Entry     // of the records that this server has read or written
	at       time.Time // of the last attempt to save
	// isHandedOn says that the file is gone, and the record waits for another server.
	isHandedOn bool

	flight *flight   // nil unless a message is on its way
	failed time.Time // when this server's last attempt has failed
	// refused outlasts another server's turn, so that taking turns tries no dead mailbox more often on each.
	refused map[string]refusedMailbox
}

// isAboutEtcd reports whether an incident keeps the servers from agreeing on a sender.
func isAboutEtcd(in *Incident) bool { return isKindOfEtcd(in.Kind) }

func isKindOfEtcd(kind openapi.AlarmKind) bool {
	return kind == openapi.AlarmNotReady || kind == openapi.AlarmEtcdNoSpace || kind == openapi.AlarmEtcdCorrupt
}

func (s *sender) run(ctx context.Context) {
	d := s.destination.Load()
	for ctx.Err() == nil {
		if next := s.destination.Load(); next != d {
			d = next
			s.own.endPauses()
			s.refused = nil
			if s.shared != nil {
				s.shared.endPauses()
			}
		}
		s.look(ctx, d)
		s.deliverFor(ctx, d, min(lookEvery, d.Delay/2))
	}
	s.leave(ctx, d)
}

func (s *sender) look(ctx context.Context, d *Destination) {
	all := s.o.Incidents()
	if d.Kind != Heartbeat {
		s.lookAtEtcd(d, all)
	}
	// An outdated view would end and begin incidents wrongly.
	isReady := !slices.ContainsFunc(all, func(in Incident) bool { return in.Kind == openapi.AlarmNotReady })
	if s.isActive = isReady && s.isSender(ctx, d); !s.isActive {
		return
	}
	changed := s.shared.fill(d, s.outlook(d, s.o.Incidents(), func(in *Incident) bool {
		return !isAboutEtcd(in) && (in.Kind != openapi.AlarmDestination || in.Where != d.Name)
	}))
	if changed || time.Since(s.at) >= saveEvery {
		s.save(ctx, d, s.id)
	}
}

// lookAtEtcd fills this server's own outbox. While that is empty, it continues one that an earlier server has left.
func (s *sender) lookAtEtcd(d *Destination, all []Incident) {
	if s.own.isEmpty() && s.flight == nil {
		s.cluster = s.o.Origin().ClusterID
		if content := s.file.adopt(); content != nil {
			r := decodeRecord(Entry{Value: content})
			s.own, s.cluster = *r.resumeFor(d, time.Now()), r.Cluster
			s.saveOwn(d)
		}
	}
	if s.own.fill(d, s.outlook(d, all, isAboutEtcd)) {
		s.saveOwn(d)
	}
}

func (s *sender) saveOwn(d *Destination) {
	var err error
	if s.own.isEmpty() {
		err = s.file.remove()
	} else {
		content, _ := json.Marshal(record{ // plain types
			Cluster: s.cluster, At: time.Now(), Notices: told(s.own.notices), delivery: s.own.delivery,
			URLMark: urlMarkOf(d),
		})
		err = s.file.write(content)
	}
	if err != nil {
		s.o.Logger.Warn("can't note what was told about etcd, so a restart would lose the incident's end; "+
			"set STATE_DIRECTORY to a folder that this server may write", "destination", d.Name, "err", err)
	}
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

// isSender reads the record, and takes the destination over if it has no live sender. It also accepts an offer,
// unless its own attempt has just failed, so that the servers take turns until one of them reaches the destination.
func (s *sender) isSender(ctx context.Context, d *Destination) bool {
	found, err := s.read(ctx, d)
	if err != nil {
		s.still = stillness{} // the sender may have been unable to write, too
		return false
	}
	isNews := found.Revision != s.saved.Revision
	s.saved = found
	r, still := decodeRecord(s.saved), s.still.see(s.saved.Revision, time.Now())
	if isNews {
		s.o.Logger.Debug("read the record of a destination", "destination", d.Name,
			"open", len(told(r.Notices)), "waiting", len(r.Waiting), "sender", r.Sender)
	}
	switch {
	case s.shared != nil && (r.SenderID == s.id || s.saved.Revision == 0): // its memory is at least as new
		return true
	case r.Offered && time.Since(s.failed) >= 2*d.retryPause():
	case r.SenderID != "" && r.SenderID != s.id && still < takeOverAfter:
		s.shared = nil
		return false
	}
	s.shared = r.resumeFor(d, time.Now().Add(-still))
	maps.DeleteFunc(s.refused, func(_ string, box refusedMailbox) bool { return time.Now().After(box.until) })
	s.shared.refused = maps.Clone(s.refused)
	if !s.save(ctx, d, s.id) {
		s.shared = nil
	}
	return s.shared != nil
}

// read returns the record. If a restore of etcd has rolled the record back, it first writes the newest one again. The
// sender may be lost, and its successor would repeat old messages, and never end the incidents that were told since.
//
// A lower revision shows the restore. A serial number that is not lower shows that another server has repaired the
// record already.
func (s *sender) read(ctx context.Context, d *Destination) (Entry, error) {
	key := destinationKeys + d.Name
	all, err := s.o.Records.Read(ctx, key)
	if err != nil {
		return Entry{}, err
	}
	found := all[key]
	isOlder := found.Revision != 0 && found.Revision < s.newest.Revision
	if isOlder && decodeRecord(found).Serial < decodeRecord(s.newest).Serial {
		revision, err := s.o.Records.Swap(ctx, key, s.newest.Value, found.Revision)
		if revision == 0 {
			return Entry{}, cmp.Or(err, errOvertaken)
		}
		found = Entry{s.newest.Value, revision}
	}
	s.newest = found
	return found, nil
}

// save writes the record. If another server has written it meanwhile, that server is the sender. If etcd refuses
// writes, no other server can take over, so this one goes on.
func (s *sender) save(ctx context.Context, d *Destination, senderID string) (ok bool) {
	ctx, cancel := outlasting(ctx)
	defer cancel()
	r := record{
		SenderID: senderID, Sender: s.o.Origin().Server, Kind: d.Kind, Host: d.Host(), Severity: d.Severity,
		Offered: s.shared.isStuck && senderID != "", At: time.Now(), Serial: decodeRecord(s.newest).Serial + 1,
		Notices: s.shared.notices, Recent: s.shared.recent, delivery: s.shared.delivery, URLMark: urlMarkOf(d),
	}
	if r.Error == "" && len(r.Waiting) == 0 { // a message about etcd may be stuck, and only this record raises an alarm
		r.Error, r.FailingSince, r.Offered = s.own.Error, s.own.FailingSince, s.own.isStuck && senderID != ""
	}
	value, _ := json.Marshal(r) // plain types
	s.at = time.Now()
	revision, err := s.o.Records.Swap(ctx, destinationKeys+d.Name, value, s.saved.Revision)
	if err == nil && revision == 0 && !s.isOwn(ctx, d) {
		s.shared = nil
	}
	if revision != 0 {
		s.saved.Revision, s.newest = revision, Entry{value, revision}
	}
	return revision != 0
}

// isOwn reports whether the record may be this server's, as it is after a write whose answer was lost.
func (s *sender) isOwn(ctx context.Context, d *Destination) bool {
	found, err := s.read(ctx, d)
	if err != nil {
		return true // the next look decides
	}
	s.saved, s.at = found, time.Time{}
	return decodeRecord(s.saved).SenderID == s.id
}

// leave hands the destination on. That also holds if its file is gone, since other servers may still have theirs.
func (s *sender) leave(ctx context.Context, d *Destination) {
	if s.flight != nil {
		s.finish(ctx, d, <-s.flight.done)
	}
	isRemoved := errors.Is(context.Cause(ctx), errRemoved)
	if isRemoved {
		s.own = outbox{}
		s.saveOwn(d)
	}
	s.file.close()

	switch {
	case s.shared == nil:
	case !isRemoved:
		s.save(ctx, d, "")
	case s.shared.isEmpty():
		s.deleteRecord(ctx, d)
	default:
		s.isHandedOn = s.save(ctx, d, "")
	}
}

// deleteRecord deletes the record, unless another server has written it. If that fails, an alarm names the record.
func (s *sender) deleteRecord(ctx context.Context, d *Destination) {
	ctx, cancel := outlasting(ctx)
	defer cancel()
	_, _ = s.o.Records.Swap(ctx, destinationKeys+d.Name, nil, s.saved.Revision)
}
