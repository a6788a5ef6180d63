package store

import (
	"time"

	"github.com/gravenio/graven/store/history"
)

// pendingGuest is the sum of a gateway's reports about its guest.
type pendingGuest struct {
	history.GuestActivity
	idle time.Duration // the time of the last report, if that was empty
}

func (p *pendingGuest) add(more history.GuestActivity) {
	if more.During == 0 {
		return
	}
	p.Reads, p.ReadBytes, p.ReadTime = p.Reads+more.Reads, p.ReadBytes+more.ReadBytes, p.ReadTime+more.ReadTime
	p.Writes, p.WrittenBytes = p.Writes+more.Writes, p.WrittenBytes+more.WrittenBytes
	p.WriteTime, p.Throttled, p.During = p.WriteTime+more.WriteTime, p.Throttled+more.Throttled, p.During+more.During
	if p.idle = 0; more == (history.GuestActivity{During: more.During}) {
		p.idle = more.During
	}
}

// encode returns the numbers for a schema.ActivityRecord.
func (p *pendingGuest) encode(ago time.Duration) [10]int64 {
	return [10]int64{
		p.Reads, p.Writes, p.ReadBytes, p.WrittenBytes, p.ReadTime.Microseconds(), p.WriteTime.Microseconds(),
		p.Throttled.Microseconds(), p.During.Microseconds(), ago.Microseconds(), p.idle.Microseconds(),
	}
}

// addGuest adds what encode has returned on any server.
func (t *tables) addGuest(logID string, n [10]int64, now time.Time) {
	micros := func(i int) time.Duration { return time.Duration(n[i]) * time.Microsecond }
	end, a := now.Add(-micros(8)), history.GuestActivity{
		Reads: n[0], Writes: n[1], ReadBytes: n[2], WrittenBytes: n[3],
		ReadTime: micros(4), WriteTime: micros(5), Throttled: micros(6), During: micros(7),
	}
	t.history.AddGuest(logID, end, a)
	if idle := micros(9); idle > 0 {
		a = history.GuestActivity{During: idle}
	}
	t.history.SetNewest(logID, end, a)
}

// guestRates returns the newest rates of a volume whose log has this ID.
func (t *tables) guestRates(logID string) history.GuestRates {
	if l := t.Logs[logID]; t.history == nil || l == nil || l.Writer == nil {
		return history.GuestRates{}
	}
	return t.history.Newest(logID, time.Now())
}
