package control

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

const (
	// taskWait is how long a server holds the request for the next task. Many proxies end one that is not answered for 30 s.
	taskWait = 20 * time.Second
	// listEvery is how often the list is reported although it is as before: etcd may have been restored from a backup.
	listEvery = 10 * time.Minute
	// manyEvery is the time between lists in which the numbers of more than fewSnapshots have changed: etcd keeps each change for a while.
	manyEvery    = 5 * time.Minute
	fewSnapshots = 32
	// emptyPause follows an answer without a task that came at once, as servers give that are about to stop.
	emptyPause = time.Second
)

// SnapshotAPI is the part of the generated client that Snapshots uses.
type SnapshotAPI interface {
	NextSnapshotTaskWithResponse(ctx context.Context, volume openapi.VolumeRef, body openapi.NextSnapshotTaskJSONRequestBody, edit ...openapi.RequestEditorFn) (*openapi.NextSnapshotTaskResponse, error)
}

// Disk is the part of a volume that Snapshots uses.
type Disk interface {
	TakeSnapshot(ctx context.Context, id format.ID, name string) (volume.SnapshotInfo, error)
	DeleteSnapshot(ctx context.Context, id format.ID) error
	Snapshots() []volume.SnapshotInfo
	HoldSnapshot(ctx context.Context, snapshot, clone format.ID, needs bool) error
	Grow(ctx context.Context, size uint64) error
	Size() uint64
}

var _ Disk = (*volume.Volume)(nil)

// Snapshots takes and deletes snapshots of a volume, and resizes its disk, for clients of the control plane. It reports the list and the size. Make it with NewSnapshots.
type Snapshots struct {
	api    SnapshotAPI
	g      Gateway
	disk   Disk
	report func(context.Context) error
	move   func(context.Context) error // nil without Moving
	grown  func()                      // nil without Reconnecting
	guest  guest
	log    *slog.Logger

	list   []volume.SnapshotInfo // as last sent
	size   uint64                // of the disk, as last sent
	number int64                 // how many different lists and sizes were sent
	taken  time.Time             // when a server last took the list; zero if it has to be sent again
	result *openapi.SnapshotTaskResult

	deleting []format.ID // the snapshots that are about to be deleted
	changed  bool        // that has changed since the last list was sent

	releases time.Time // from when on clones' snapshots are released

	reconcile    func(context.Context) error // nil without Reconciling
	restored     bool                        // the last answer has asked for it
	unreconciled bool                        // its last call has failed
}

// NewSnapshots returns a Snapshots that has not reported anything yet. report reports the volume's newest checkpoint, such as a [Reporter]'s Now.
func NewSnapshots(api SnapshotAPI, g Gateway, disk Disk, report func(context.Context) error, log *slog.Logger) *Snapshots {
	return &Snapshots{api: api, g: g, disk: disk, report: report, log: log}
}

// Moving has move called when the volume's stores on record have changed, since it shall move to another one.
func (s *Snapshots) Moving(move func(context.Context) error) { s.move = move }

// Reconnecting has disconnect called after the disk has grown, if its clients are to learn of that.
func (s *Snapshots) Reconnecting(disconnect func()) { s.grown = disconnect }

// Run carries out tasks until ctx ends. Snapshots come and go by nothing else while a gateway serves the volume, so each new list is
// reported at once.
func (s *Snapshots) Run(ctx context.Context) {
	defer s.guest.end()
	if s.guest.mayHaveAlarm {
		s.guest.watch(ctx)
	}
	for ctx.Err() == nil {
		s.reconcileIfAsked(ctx)
		begun := time.Now()
		task, err := s.next(ctx, taskWait, "")
		switch {
		case ctx.Err() != nil:
		case err != nil:
			s.log.Debug("the control plane has no snapshot tasks for this gateway; asking again", "err", err)
			_ = wait.Sleep(ctx, retryAfter(err))
		case task != nil:
			r := s.carryOut(ctx, task)
			if r == nil && task.Kind == openapi.SnapshotTaskHold {
				_ = wait.Sleep(ctx, troubleEvery)
			}
			if r != nil && (r.Error == "" || ctx.Err() == nil) { // else the client learns that the gateway has ended
				s.result = r
			}
		case time.Since(begun) < emptyPause && (!s.restored || s.reconcile == nil):
			_ = wait.Sleep(ctx, emptyPause)
		}
	}
}

// Report sends the list and the last result, if the control plane does not have them, and waits for no task. rolledBackTo names the
// snapshot to which the disk was rolled back just now, or is "".
func (s *Snapshots) Report(ctx context.Context, rolledBackTo string) error {
	if !same(s.disk.Snapshots(), s.list) {
		s.taken = time.Time{} // no later report may follow
	}
	if s.result == nil && rolledBackTo == "" && !s.due(s.disk.Snapshots()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	_, err := s.next(ctx, 0, rolledBackTo)
	return err
}

// retryAfter returns when to ask again. A server that refuses the request does so for long, such as when
// another gateway has the volume. A conflict ends soon, such as with a restored etcd that does not know this gateway yet.
func retryAfter(err error) time.Duration {
	p, ok := errors.AsType[*openapi.ProblemError](err)
	if ok && (p.Problem.Status == http.StatusUnauthorized || p.Problem.Status == http.StatusTooManyRequests) { // a renewed certificate ends both
		return troubleEvery
	}
	if ok && p.Problem.Status < http.StatusInternalServerError && p.Problem.Type != openapi.ProblemConflict {
		return NumbersEvery
	}
	return troubleEvery
}

// next reports what is new, and returns the next task, or nil.
func (s *Snapshots) next(ctx context.Context, wait time.Duration, rolledBackTo string) (*openapi.SnapshotTask, error) {
	r := openapi.NextSnapshotTaskRequest{
		WriterID: s.g.WriterID, Epoch: int64(s.g.Epoch), Nonce: s.g.Nonce,
		WaitSeconds: int32(wait / time.Second), Result: s.result, RolledBackTo: rolledBackTo, NoReleases: time.Now().Before(s.releases),
	}
	if now, size := s.disk.Snapshots(), s.disk.Size(); s.due(now) {
		if s.number == 0 || s.changed || !same(now, s.list) || size != s.size {
			s.number, s.list, s.size, s.changed = s.number+1, now, size, false
		}
		if ids := s.announced(); len(ids) > 0 {
			r.Deleting = &ids
		}
		r.Snapshots, r.SizeBytes, r.ListNumber, s.taken = reported(now), int64(size), s.number, time.Time{}
	}
	ctx = apiclient.WithTimeout(apiclient.Repeatable(ctx), wait+answerTime)
	rsp, err := s.api.NextSnapshotTaskWithResponse(ctx, s.g.Volume, r)
	if err == nil {
		err = openapi.Check(rsp)
	}
	if err != nil {
		return nil, fmt.Errorf("report on the snapshots of volume %s: %w", s.g.Volume, err)
	}
	s.result = nil
	if r.Snapshots != nil {
		s.taken = time.Now()
	}
	if rsp.JSON200 == nil {
		return nil, nil
	}
	s.restored = rsp.JSON200.Reconcile && wait > 0
	return rsp.JSON200.Task, nil
}

// due reports whether list and size have to be sent: at once if snapshots came or went, or the disk was resized, later if only numbers have
// changed.
func (s *Snapshots) due(now []volume.SnapshotInfo) bool {
	since := time.Since(s.taken)
	ids := func(a, b volume.SnapshotInfo) bool { return a.ID == b.ID }
	if since >= listEvery || s.disk.Size() != s.size || !slices.EqualFunc(now, s.list, ids) {
		return true
	}
	changed := 0
	for i := range now {
		if now[i].Alone != s.list[i].Alone {
			changed++
		}
	}
	return changed > 0 && since >= NumbersEvery && (changed <= fewSnapshots || since >= manyEvery)
}

func same(a, b []volume.SnapshotInfo) bool {
	return slices.EqualFunc(a, b, func(a, b volume.SnapshotInfo) bool { return a.ID == b.ID && a.Alone == b.Alone })
}

func reported(all []volume.SnapshotInfo) *[]openapi.ReportedSnapshot {
	out := make([]openapi.ReportedSnapshot, len(all))
	for i, one := range all {
		out[i] = openapi.ReportedSnapshot{
			SnapshotID: one.ID.String(), Name: one.Name, SizeBytes: int64(one.Size), AloneBytes: int64(one.Alone),
			AgeSeconds: max(0, int64(time.Since(one.Time)/time.Second)),
		}
	}
	return &out
}

// grow makes the disk larger. It never makes it smaller, because a guest may use it.
func (s *Snapshots) grow(ctx context.Context, t *openapi.SnapshotTask) error {
	err := s.disk.Grow(ctx, uint64(t.SizeBytes))
	if err == nil && t.Reconnect && s.grown != nil {
		s.grown()
	}
	return err
}

// carryOut does what a client wants, and returns what became of it, or nil if it is to be done again. To do it again, after a result that was lost,
// changes nothing.
func (s *Snapshots) carryOut(ctx context.Context, t *openapi.SnapshotTask) *openapi.SnapshotTaskResult {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	id, ok := format.ParseID(t.SnapshotID)
	err := fmt.Errorf("this gateway does not know the task %q for snapshot %q: upgrade it", t.Kind, t.SnapshotID)
	switch {
	case t.Kind == openapi.SnapshotTaskResize:
		err = s.grow(ctx, t)
	case t.Kind == openapi.SnapshotTaskMove && s.move != nil:
		err = s.move(ctx)
	case !ok:
	case t.Kind == openapi.SnapshotTaskCreate:
		_, err = s.disk.TakeSnapshot(ctx, id, t.Name)
	case t.Kind == openapi.SnapshotTaskPause, t.Kind == openapi.SnapshotTaskTake, t.Kind == openapi.SnapshotTaskAbort:
		err = s.groupStep(ctx, id, t)
	case t.Kind == openapi.SnapshotTaskFreeze:
		err = s.guest.freeze(ctx, t.SnapshotID)
	case t.Kind == openapi.SnapshotTaskThaw:
		err = s.thaw(ctx, id, t)
	case t.Kind == openapi.SnapshotTaskDelete:
		_, err = s.Delete(ctx, id)
	case t.Kind == openapi.SnapshotTaskHold:
		var done bool
		if done, err = s.hold(ctx, id, t); !done {
			return nil
		}
	case t.Kind == openapi.SnapshotTaskRelease:
		if !s.release(ctx, id, t) {
			return nil
		}
		err = nil
	}
	out := &openapi.SnapshotTaskResult{TaskID: t.TaskID, Kind: t.Kind}
	if err != nil {
		out.NameTaken, out.Error = errors.Is(err, volume.ErrSnapshotExists), clip(strings.TrimPrefix(err.Error(), "volume: "))
	}
	return out
}
