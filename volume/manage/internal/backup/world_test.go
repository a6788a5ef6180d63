package backup

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"filippo.io/age"
	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/objects"
)

// world is a target in memory, and the true content of all snapshots.
type world struct {
	*testing.T
	key    *age.X25519Identity
	stored sync.Map         // []byte by name
	truth  map[string]*disk // by identity
	clock  time.Time
	writes int
	// cache, unless nil, is shared by all clients.
	cache *cache
}

func newWorld(t *testing.T) *world {
	key, err := targetfile.NewKey()
	w := &world{T: t, key: key, truth: map[string]*disk{}, clock: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)}
	w.must(err)
	return w
}

func (w *world) must(err error) {
	if w.Helper(); err != nil {
		w.Fatal(err)
	}
}

func (w *world) want(holds bool, layout string, args ...any) {
	if w.Helper(); !holds {
		w.Errorf(layout, args...)
	}
}

func errorOf[T any](_ T, err error) error { return err }

func (w *world) names(prefix string) (all []string) {
	for name := range w.stored.Range {
		if name, _ := name.(string); strings.HasPrefix(name, prefix) {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all
}

func (w *world) content(name string) []byte {
	found, _ := w.stored.Load(name)
	b, _ := found.([]byte)
	return b
}

type request struct {
	verb, name string
	body       []byte
}

func (r request) putsManifest() bool {
	return r.verb == "put" && strings.HasPrefix(r.name, runsFolder) && len(r.body) > 0
}

func (r request) putsMarker() bool { return r.verb == "put" && strings.HasSuffix(r.name, doneSuffix) }

// hook comes before each request of a client, and can make it fail.
type hook func(request) error

// hidden, as a hook's error, makes a listing leave out the objects that have the text in their names.
type hidden string

func (h hidden) Error() string { return string(h) }

var errAway = errors.New("the target is away")

// client implements objects.Store.
type client struct {
	w      *world
	mu     sync.Mutex
	before hook
}

func (c *client) ask(verb, name string, body []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.before == nil {
		return nil
	}
	return c.before(request{verb, name, body})
}

func (c *client) Put(_ context.Context, name string, b []byte) (err error) {
	b = append([]byte{}, b...)
	if err = c.ask("put", name, b); err == nil {
		c.w.stored.Store(name, b)
	}
	return err
}

func (c *client) Tail(_ context.Context, name string, _ int64) ([]byte, error) {
	if err := c.ask("get", name, nil); err != nil || c.w.content(name) == nil {
		return nil, cmp.Or(err, objects.ErrNotExist)
	}
	return c.w.content(name), nil
}

func (c *client) Get(ctx context.Context, name string, _ int64, p []byte) error {
	b, err := c.Tail(ctx, name, 0)
	copy(p, b)
	return err
}

func (c *client) Delete(_ context.Context, name string) (err error) {
	if err = c.ask("delete", name, nil); err == nil {
		c.w.stored.Delete(name)
	}
	return err
}

func (c *client) List(_ context.Context, prefix string, visit func(string, int64) error) error {
	err := c.ask("list", prefix, nil)
	text, hides := errors.AsType[hidden](err)
	if hides {
		err = nil
	}
	for _, name := range slices.Backward(c.w.names(prefix)) {
		if err == nil && (!hides || !strings.Contains(name, string(text))) {
			err = visit(name, int64(len(c.w.content(name))))
		}
	}
	return err
}

func (*client) Close() error { return nil }

func (w *world) target(h hook) *Target {
	return &Target{
		Name: "t", store: &client{w: w, before: h}, key: w.key, now: func() time.Time { return w.clock },
		cache: cmp.Or(w.cache, &cache{}),
	}
}

// point is one request of an operation.
type point struct{ left int }

// does returns a hook that suspends its client at the point, for f.
func (p *point) does(f func()) hook {
	return func(request) error {
		if p.left--; p.left == -1 {
			f()
		}
		return nil
	}
}

// kills is a hook whose client sends nothing from the point on.
func (p *point) kills(request) error {
	if p.left--; p.left < 0 {
		return errAway
	}
	return nil
}

// atEachRequest plays a scene in a new world for each request of the operation that gets the point's hook.
func atEachRequest(t *testing.T, scene func(*world, *point)) {
	for n := 0; !t.Failed(); n++ {
		p := &point{n}
		if scene(newWorld(t), p); p.left >= 0 {
			return
		}
	}
}

// suspend runs an operation up to a request. The result lets it run to its end.
func suspend(at func(request) bool, operation func(hook) error) (finish func()) {
	reached, resume, ended := make(chan struct{}), make(chan struct{}), make(chan struct{})
	reach := sync.OnceFunc(func() { close(reached) })
	go func() {
		defer close(ended)
		defer reach()
		_ = operation(func(r request) error {
			if at(r) {
				reach()
				<-resume
			}
			return nil
		})
	}()
	<-reached
	return sync.OnceFunc(func() { close(resume); <-ended })
}

func (w *world) emptyVolume() *fakeVolume {
	return &fakeVolume{world: w, id: uuid.NewString(), name: "v1", disk: newDisk(3 * regionSize)}
}

// volume returns a volume with one backup. Its first region takes two increments, and its second region none.
func (w *world) volume() *fakeVolume {
	v := w.emptyVolume()
	w.must(v.write(0, 1, 2, 3, 4, 5, 6, perRegion-1, perRegion).backup(nil))
	return v
}

func (v *fakeVolume) site(h hook) *Site {
	d := description.Description{VolumeID: v.id, Name: v.name, Owner: v.owner, Groups: v.groups}
	return &Site{
		Target: v.target(h), Volume: v, Description: d, IsDisputed: v.isDisputed, Record: v.record,
		Feedback: &feedback.Sink{},
	}
}

// write changes cells, and takes the next snapshot of policy p.
func (v *fakeVolume) write(cells ...uint64) *fakeVolume {
	for _, cell := range cells {
		v.writes++
		v.disk.cells[cell] = byte(v.writes%255 + 1)
	}
	v.clock = v.clock.Add(time.Minute)
	v.must(errorOf(v.Take(v.Context(), schedule.SnapshotName("p", v.clock))))
	return v
}

func (v *fakeVolume) backup(h hook) error { return v.backupKeeping(100, h) }

func (v *fakeVolume) backupKeeping(n int32, h hook) error {
	return v.backupBy(schedule.Policy{Name: "p", EverySeconds: 60, KeepLast: n}, h)
}

func (v *fakeVolume) backupBy(p schedule.Policy, h hook) error {
	policy, err := schedule.New(p)
	v.must(err)
	v.policy = policy
	return errorOf(v.site(h).Backup(v.Context(), v.snapshots[len(v.snapshots)-1].ID.String(), policy))
}

// standby restores the volume's newest backup as a standby.
func (v *fakeVolume) standby() *fakeVolume {
	all, err := v.target(nil).Find(v.Context(), Query{Volume: v.id})
	v.must(err)
	s, b := v.emptyVolume(), all[len(all)-1]
	s.owner, s.groups = v.owner, v.groups
	v.must(cmp.Or(v.target(nil).Restore(v.Context(), b, s.Import), s.site(nil).Join(v.Context(), b)))
	return s
}

// rival returns another primary that writes to the volume's series.
func (v *fakeVolume) rival() *fakeVolume {
	r := v.emptyVolume()
	r.record.Series = v.id
	return r
}

func (w *world) backups() []*Backup {
	all, err := w.target(nil).List(w.Context(), Query{})
	w.want(err == nil, "list: %v", err)
	return all
}

func (w *world) rm(h hook, backups ...*Backup) error {
	return w.target(h).Delete(w.Context(), backups, false, &feedback.Sink{})
}

func (w *world) restore(h hook, b *Backup) error {
	return w.target(h).Restore(w.Context(), b, w.emptyVolume().Import)
}

// wantWhole restores every listed backup, and returns their number.
func (w *world) wantWhole() int {
	w.Helper()
	all := w.backups()
	for _, b := range all {
		err := w.restore(nil, b)
		w.want(err == nil && !b.damaged, "a listed backup is flagged, or does not restore: %v", err)
	}
	return len(all)
}

// wantNoGarbage wants only the manifests, the markers and the pieces of backups.
func (w *world) wantNoGarbage() {
	w.Helper()
	needed := map[string]bool{}
	for _, b := range w.backups() {
		m, err := w.target(nil).manifest(w.Context(), b.run)
		w.must(err)
		needed[b.object()], needed[b.object()+doneSuffix] = true, true
		for run, region := range m.pieces {
			needed[pieceName(b.series, run, region)] = true
		}
	}
	for _, name := range w.names("") {
		w.want(needed[name], "%s is left over", name)
	}
}

// Restore passes a small backup to read.
func (t *Target) Restore(ctx context.Context, b *Backup, read func(context.Context, io.Reader) error) error {
	return t.RestoreFrom(ctx, b, 0, func(ctx context.Context, s Step) error { return read(ctx, s.Export) })
}
