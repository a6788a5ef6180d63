package freeze

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/wait"
)

// The pause between two attempts to thaw a guest doubles from firstPause to maxPause.
const firstPause, maxPause = 100 * time.Millisecond, 10 * time.Second

// freeze is one freeze of a guest, until its thaw has succeeded.
type freeze struct {
	subject
	// frozen is closed when freezeError is set, and tried when thawError is that of the first attempts.
	frozen, tried          chan struct{}
	freezeError, thawError error
	// left is closed when the last user has left, and thawed when the guest is no longer frozen.
	left, thawed chan struct{}
	// hasLapsed says that the guest had thawed before the hook did that. It is set before thawed is closed.
	hasLapsed bool

	// The freezer's lock guards these.
	users   int
	ending  bool
	volumes []string // of all its users
}

// note is the file about a guest that may be frozen.
type note struct {
	subject
	Volumes []string `json:"volumes,omitempty"`
}

func newFreeze(s subject) *freeze {
	event := func() chan struct{} { return make(chan struct{}) }
	return &freeze{subject: s, frozen: event(), tried: event(), left: event(), thawed: event()}
}

// join begins a guest's freeze, or shares the one that has begun.
func (f *Freezer) join(ctx context.Context, s subject, volume string) (*freeze, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	z := cmp.Or(f.freezes[s], newFreeze(s))
	if z.ending {
		return nil, fmt.Errorf("the thaw of guest %s after an earlier freeze has not succeeded yet", s.Name)
	}
	if !slices.Contains(z.volumes, volume) {
		volumes := append(slices.Clone(z.volumes), volume)
		text, _ := json.Marshal(note{s, volumes}) // strings
		if err := atomicfile.Write(f.noteOf(s), text); err != nil {
			return nil, err
		}
		z.volumes = volumes
	}
	if f.freezes[s] == nil {
		f.freezes[s] = z
		f.running.Go(func() { f.hold(ctx, z) })
	}
	z.users++
	return z, nil
}

// freezeOf returns nil unless the volume's guest may be frozen.
func (f *Freezer) freezeOf(volume string) *freeze {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, z := range f.freezes {
		if slices.Contains(z.volumes, volume) {
			return z
		}
	}
	return nil
}

// leave ends the freeze with its last user.
func (f *Freezer) leave(z *freeze) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if z.users--; z.users == 0 {
		z.ending = true
		close(z.left)
	}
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
	printed, err := f.runFreeze(ctx, z.subject)
	mayBeFrozen := !isUntouched(err)
	if z.freezeError = err; !mayBeFrozen && printed == saysExempt {
		z.freezeError = fmt.Errorf("guest %s %s", z.Name, textExempt)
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
		orphan := f.wantNoOrphan(z.subject)
		printed, err := f.run(context.WithoutCancel(ctx), z.Hook, "thaw", z.Name)
		if err = cmp.Or(err, orphan); err == nil {
			z.hasLapsed = printed == saysLapsed && z.freezeError == nil
			f.forget(z)
		} else {
			f.Logger.Error("can't thaw a guest; retrying", "guest", z.Name, "err", err)
		}
		return err
	}
	// Windows reports a freeze that has not lasted with many errors. Only the second attempt finds the guest thawed.
	if z.thawError = try(); z.thawError != nil && ctx.Err() == nil {
		z.thawError = try()
	}
	close(z.tried)
	pauses := wait.Backoff(firstPause, maxPause)
	for err := z.thawError; err != nil && wait.Sleep(ctx, pauses.NextBackOff()) == nil; {
		err = try()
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
		var n note
		path := filepath.Join(f.State, e.Name())
		text, err := os.ReadFile(path)
		if err != nil || json.Unmarshal(text, &n) != nil || path != f.noteOf(n.subject) {
			continue // the freeze begins only after its note is whole
		}
		f.Logger.Warn("thawing a guest that an earlier freezer may have left frozen", "guest", n.Name)
		z := newFreeze(n.subject)
		z.ending, z.volumes, f.freezes[n.subject] = true, n.Volumes, z
		f.running.Go(func() { f.thaw(ctx, z) })
	}
	return err
}
