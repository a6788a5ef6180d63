package copies

import (
	"context"
	"errors"
	"path"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
	"github.com/gravenio/graven/volume/objects/pace"
)

const (
	// scrubPass is how long a scrub of the whole disk takes at most, and also the time after which a copy's next one is due. So each object is
	// read once in two weeks.
	scrubPass = 7 * 24 * time.Hour
	// scrubRate is how fast a scrub reads at least, in bytes a second. A disk with more than 600 GB needs more.
	scrubRate = 1 << 20
	// keepEvery is how often records that have changed are stored.
	keepEvery = time.Minute
)

// Scrub reads and checks each object once in two weeks, until ctx ends. Damaged ones stay, and are named by Copies. After the scrub of a copy, its audit is due.
func (d *Disk) Scrub(ctx context.Context) {
	s := &scrub{Disk: d, pass: scrubPass, wait: wait.Sleep}
	for ctx.Err() == nil {
		if c := s.next(); c != nil {
			s.copy(ctx, c)
			continue
		}
		_ = s.wait(ctx, keepEvery)
		d.keepChanged()
	}
}

// scrub is a scrub of a disk.
type scrub struct {
	*Disk
	pass time.Duration // see scrubPass
	wait func(context.Context, time.Duration) error
	kept time.Time // when records were stored last

	worker pace.Worker
}

// next returns the copy whose scrub is due for the longest time, or nil.
func (s *scrub) next() *volumeCopy {
	s.mu.Lock()
	defer s.mu.Unlock()
	var first *volumeCopy
	for _, c := range s.copies {
		if !c.removing && c.err == nil && (first == nil || c.scrub.Done.Before(first.scrub.Done)) {
			first = c
		}
	}
	if first != nil && time.Since(first.scrub.Done).Abs() < s.pass { // a time in the future is one of a wrong clock
		return nil
	}
	return first
}

// copy reads the objects of a copy, from where the last scrub was cut off. If the disk fails, it is tried again the next day, after others.
func (s *scrub) copy(ctx context.Context, c *volumeCopy) {
	s.mu.Lock()
	after := c.scrub.After
	s.mu.Unlock()
	err := s.eachObject(c, "", after, func(text string, _ func() (int64, error)) error {
		if name, ok := format.ParseName(text); ok {
			if err := s.object(ctx, c, name); err != nil {
				return err
			}
		}
		s.is(c, func(p *progress) { p.After = text })
		return nil
	})
	switch {
	case err == nil:
		s.is(c, func(p *progress) {
			*p = progress{Done: time.Now()}
			c.audit.doubt() // the scrub has read only what is there
		})
	case ctx.Err() == nil:
		s.is(c, func(p *progress) { p.Done = time.Now().Add(24*time.Hour - s.pass) })
	}
}

// is changes how far the scrub of a copy is, and stores that now and then.
func (s *scrub) is(c *volumeCopy, change func(*progress)) {
	s.mu.Lock()
	change(&c.scrub)
	c.changed = true
	s.mu.Unlock()
	if time.Since(s.kept) > keepEvery {
		s.kept = time.Now()
		s.keepChanged()
	}
}

// object checks an object. The error is one of the disk, or of ctx.
func (s *scrub) object(ctx context.Context, c *volumeCopy, name format.Name) error {
	s.forget(c, name)
	end := func() {}
	err := s.verify(c, name, func(n int) error {
		end()
		err := s.pace(ctx, n)
		end = s.worker.Begin()
		return err
	})
	end()
	if isWrong(err) { // or it was replaced meanwhile
		if err = s.verifyNow(c, name); errors.Is(err, ErrBusy) {
			return nil // it is being replaced
		}
	}
	s.forget(c, name)
	if isWrong(err) || errors.Is(err, objects.ErrNotExist) || errors.Is(err, objects.ErrUnreadable) || errors.Is(err, objects.ErrRefused) {
		return nil
	}
	return err
}

// pace waits before n bytes are read.
func (s *scrub) pace(ctx context.Context, n int) error {
	s.mu.Lock()
	rate := max(scrubRate, float64(s.used)/s.pass.Seconds())
	s.mu.Unlock()
	turn := s.worker.Pause(ctx, func(_ context.Context, took time.Duration) time.Duration {
		return time.Until(s.turns.Turn(took))
	})
	return s.wait(ctx, max(turn, time.Duration(float64(n)/rate*float64(time.Second))))
}

// forget removes an object from the system's cache: what counts is what the medium has, and a scrub should not displace what is in use.
func (s *scrub) forget(c *volumeCopy, name format.Name) {
	file, err := s.root.Open(path.Join(c.dir(), name.String()))
	if err != nil {
		return // reading it says why
	}
	defer file.Close()
	_ = unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED) // only advice
}
