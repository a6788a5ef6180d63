package freeze

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/wait"
)

// The pause between two attempts to thaw a guest doubles from firstPause to maxPause.
const firstPause, maxPause = 100 * time.Millisecond, 10 * time.Second

// freeze is one freeze of a guest, until its thaw has succeeded.
type freeze struct {
	subject
	// frozen is closed when freezeError is set, and tried when thawError is that of the first attempt.
	frozen, tried          chan struct{}
	freezeError, thawError error
	// left is closed when the last user has left, and thawed when the guest is no longer frozen.
	left, thawed chan struct{}

	// The freezer's lock guards these.
	users  int
	ending bool
}

func newFreeze(s subject) *freeze {
	event := func() chan struct{} { return make(chan struct{}) }
	return &freeze{subject: s, frozen: event(), tried: event(), left: event(), thawed: event()}
}

// join begins a guest's freeze, or shares the one that has begun.
func (f *Freezer) join(ctx context.Context, s subject) (*freeze, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	z := f.freezes[s]
	if z == nil {
		z = newFreeze(s)
		f.freezes[s] = z
		f.running.Go(func() { f.hold(ctx, z) })
	}
	if z.ending {
		return nil, fmt.Errorf("the thaw of guest %s after an earlier freeze has not succeeded yet", s.Name)
	}
	z.users++
	return z, nil
}

// leave reports whether the freeze ends.
func (f *Freezer) leave(z *freeze) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if z.users--; z.users == 0 {
		z.ending = true
		close(z.left)
	}
	return z.ending
}

// check relies on hold, which sets ending before it runs the thaw.
func (f *Freezer) check(z *freeze) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if z.ending || z.freezeError != nil {
		return fmt.Errorf("guest %s was thawed before the snapshot, because a freeze lasts at most %v", z.Name,
			f.frozenTime())
	}
	return nil
}

// hold freezes a guest, and thaws it again.
func (f *Freezer) hold(ctx context.Context, z *freeze) {
	note, _ := json.Marshal(z.subject) // strings
	z.freezeError = atomicfile.Write(f.noteOf(z.subject), note)
	mayBeFrozen := z.freezeError == nil
	if mayBeFrozen {
		_, z.freezeError = f.run(ctx, z.Hook, "freeze", z.Name)
		mayBeFrozen = !isUntouched(z.freezeError)
	}
	close(z.frozen)
	if z.freezeError != nil {
		f.Logger.Warn("can't freeze a guest", "guest", z.Name, "err", z.freezeError)
	} else {
		limit := time.NewTimer(f.frozenTime())
		defer limit.Stop()
		select {
		case <-z.left:
		case <-limit.C:
		case <-ctx.Done():
		}
	}

	f.mu.Lock()
	z.ending = true
	f.mu.Unlock()
	if mayBeFrozen {
		f.thaw(ctx, z)
	} else {
		f.forget(z)
		close(z.tried)
	}
}

// thaw tries until it succeeds. If ctx ends first, the note stays for the next freezer.
func (f *Freezer) thaw(ctx context.Context, z *freeze) {
	try := func() error {
		_, err := f.run(context.WithoutCancel(ctx), z.Hook, "thaw", z.Name)
		if err == nil {
			f.forget(z)
		} else {
			f.Logger.Error("can't thaw a guest; retrying", "guest", z.Name, "err", err)
		}
		return err
	}
	z.thawError = try()
	close(z.tried)
	for err, pause := z.thawError, firstPause; err != nil && wait.Sleep(ctx, pause) == nil; {
		err, pause = try(), min(2*pause, maxPause)
	}
}

func (f *Freezer) forget(z *freeze) {
	_ = os.Remove(f.noteOf(z.subject)) // or the next freezer thaws a guest that is not frozen
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.freezes, z.subject)
	close(z.thawed)
}

func (f *Freezer) noteOf(s subject) string {
	return filepath.Join(f.State, fmt.Sprintf("%.16x.json", sha256.Sum256([]byte(s.Hook+"\x00"+s.Name))))
}

// thawLeftovers begins to thaw the guests of which an earlier freezer has left notes.
func (f *Freezer) thawLeftovers(ctx context.Context) error {
	if err := os.MkdirAll(f.State, 0o700); err != nil {
		return err
	}
	entries, err := os.ReadDir(f.State)
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, e := range entries {
		var s subject
		path := filepath.Join(f.State, e.Name())
		if note, err := os.ReadFile(path); err != nil || json.Unmarshal(note, &s) != nil || path != f.noteOf(s) {
			continue // the freeze begins only after its note is whole
		}
		f.Logger.Warn("thawing a guest that an earlier freezer may have left frozen", "guest", s.Name)
		z := newFreeze(s)
		z.ending, f.freezes[s] = true, z
		f.running.Go(func() { f.thaw(ctx, z) })
	}
	return err
}
