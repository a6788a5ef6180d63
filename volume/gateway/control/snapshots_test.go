package control

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// disk is a volume with snapshots and nothing else.
type disk struct {
	sync.Mutex
	all  []volume.SnapshotInfo
	size uint64
	held map[format.ID]format.ID // by clone
	away bool                    // the store
}

func (d *disk) HoldSnapshot(ctx context.Context, snapshot, clone format.ID, needs bool) error {
	d.Lock()
	away := d.away
	d.Unlock()
	if away {
		<-ctx.Done()
		return ctx.Err()
	}
	d.Lock()
	defer d.Unlock()
	if !needs {
		delete(d.held, clone)
		return nil
	}
	if !slices.ContainsFunc(d.all, func(s volume.SnapshotInfo) bool { return s.ID == snapshot }) {
		return volume.ErrNoSnapshot
	}
	d.held = map[format.ID]format.ID{clone: snapshot}
	return nil
}

func (d *disk) Size() uint64 {
	d.Lock()
	defer d.Unlock()
	return d.size
}

func (d *disk) Grow(_ context.Context, size uint64) error {
	d.Lock()
	defer d.Unlock()
	if size < d.size {
		return errors.New("it can only grow")
	}
	d.size = size
	return nil
}

func (d *disk) TakeSnapshot(ctx context.Context, id format.ID, name string) (volume.SnapshotInfo, error) {
	if name == "slow" {
		<-ctx.Done()
		return volume.SnapshotInfo{}, ctx.Err()
	}
	d.Lock()
	defer d.Unlock()
	if slices.ContainsFunc(d.all, func(s volume.SnapshotInfo) bool { return s.Name == name }) {
		return volume.SnapshotInfo{}, volume.ErrSnapshotExists
	}
	if name == "full" {
		return volume.SnapshotInfo{}, fmt.Errorf("%w: it has 1024", volume.ErrSnapshots)
	}
	d.all = append(d.all, volume.SnapshotInfo{ID: id, Name: name, Time: time.Now(), Size: 4096})
	return d.all[len(d.all)-1], nil
}

func (d *disk) DeleteSnapshot(_ context.Context, id format.ID) error {
	d.Lock()
	defer d.Unlock()
	d.all = slices.DeleteFunc(slices.Clone(d.all), func(s volume.SnapshotInfo) bool { return s.ID == id })
	return nil
}

func (d *disk) Snapshots() []volume.SnapshotInfo {
	d.Lock()
	defer d.Unlock()
	return slices.Clone(d.all)
}

// tasksAPI is a server that hands out what is in tasks, and keeps the requests. It may refuse them.
type tasksAPI struct {
	sync.Mutex
	tasks   chan *openapi.SnapshotTask
	got     []openapi.NextSnapshotTaskRequest
	refuses bool
	said    []bool // what was held when a checkpoint was reported
	fails   int    // how many reports of a checkpoint fail
}

func (a *tasksAPI) NextSnapshotTaskWithResponse(ctx context.Context, _ openapi.VolumeRef, r openapi.NextSnapshotTaskRequest, _ ...openapi.RequestEditorFn) (*openapi.NextSnapshotTaskResponse, error) {
	a.Lock()
	a.got = append(a.got, r)
	refuses := a.refuses
	a.Unlock()
	if refuses {
		return &openapi.NextSnapshotTaskResponse{
			HTTPResponse: &http.Response{StatusCode: http.StatusNotFound, Header: http.Header{"Content-Type": {openapi.ProblemMediaType}}},
			Body:         []byte(`{"type":"urn:graven:problem:not-found","status":404,"title":"Not found"}`),
		}, nil
	}
	answer := &openapi.NextSnapshotTaskResponse{HTTPResponse: &http.Response{StatusCode: http.StatusOK}, JSON200: &openapi.NextSnapshotTask{}}
	if len(a.tasks) > 0 { // whatever the wait
		answer.JSON200.Task = <-a.tasks
		return answer, nil
	}
	select {
	case answer.JSON200.Task = <-a.tasks:
	case <-time.After(time.Duration(r.WaitSeconds) * time.Second):
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return answer, nil
}

// requests returns what was requested since the last call.
func (a *tasksAPI) requests() []openapi.NextSnapshotTaskRequest {
	synctest.Wait()
	a.Lock()
	defer a.Unlock()
	got := a.got
	a.got = nil
	return got
}

func runSnapshots(t *testing.T, a *tasksAPI, d *disk, log *slog.Logger) (*Snapshots, func()) {
	report := func(context.Context) error {
		a.Lock()
		defer a.Unlock()
		if a.fails--; a.fails >= 0 {
			return errors.New("no answer")
		}
		d.Lock()
		defer d.Unlock()
		a.said = append(a.said, len(d.held) > 0)
		return nil
	}
	s := NewSnapshots(a, Gateway{Volume: "v1", WriterID: "w", Nonce: "n", Epoch: 3}, d, report, log)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s.Run(ctx)
	}()
	return s, func() {
		cancel()
		<-ended
	}
}

func task(kind openapi.SnapshotTaskKind, id, name string) *openapi.SnapshotTask {
	return &openapi.SnapshotTask{TaskID: "t" + id, Kind: kind, SnapshotID: "00000000-0000-4000-8000-00000000000" + id, Name: name}
}

// Each task's result is reported at once, with the new list if there is one.
func TestSnapshotTasks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, d := &tasksAPI{tasks: make(chan *openapi.SnapshotTask)}, &disk{}
		_, stop := runSnapshots(t, a, d, slog.New(slog.DiscardHandler))
		defer stop()
		if got := a.requests(); len(got) != 1 || got[0].Snapshots == nil || got[0].Result != nil || got[0].WriterID != "w" || got[0].Epoch != 3 || got[0].Nonce != "n" {
			t.Errorf("at the start: %+v", got)
		}
		for _, c := range []struct {
			task  *openapi.SnapshotTask
			names []string // nil if the list stays
			taken bool
			err   string
		}{
			{task("create", "1", "a"), []string{"a"}, false, ""},
			{task("create", "2", "b"), []string{"a", "b"}, false, ""},
			{task("create", "3", "b"), nil, true, "a snapshot of this name exists"},
			{task("create", "4", "full"), nil, false, "no further snapshot is possible: it has 1024"},
			{task("delete", "1", "a"), []string{"b"}, false, ""},
			{task("paint", "2", "b"), nil, false, `this gateway does not know the task "paint" for snapshot ` +
				`"00000000-0000-4000-8000-000000000002": upgrade it`},
		} {
			a.tasks <- c.task
			got := slices.DeleteFunc(a.requests(), func(r openapi.NextSnapshotTaskRequest) bool { return r.Deleting != nil })
			if len(got) != 1 || got[0].Result == nil || *got[0].Result != (openapi.SnapshotTaskResult{TaskID: c.task.TaskID, Kind: c.task.Kind, NameTaken: c.taken, Error: c.err}) {
				t.Fatalf("%+v: %+v", c.task, got)
			}
			var names []string
			if got[0].Snapshots != nil {
				for _, s := range *got[0].Snapshots {
					names = append(names, s.Name)
				}
			}
			if !slices.Equal(names, c.names) {
				t.Errorf("%+v: the list is %q, want %q", c.task, names, c.names)
			}
		}
		// What a snapshot needs alone changes all the time.
		lists, numbers := 0, map[int64]bool{}
		for range 600 {
			time.Sleep(time.Second)
			d.Lock()
			d.all = slices.Clone(d.all)
			d.all[0].Alone += 4096
			d.Unlock()
		}
		for _, r := range a.requests() {
			if r.Snapshots != nil {
				lists++
				numbers[r.ListNumber] = true
			}
		}
		if lists < 10 || lists > 20 || len(numbers) != lists {
			t.Errorf("%d lists with %d numbers in 10 minutes", lists, len(numbers))
		}
	})
}

// A disk that is used grows and never shrinks, and the new size is reported with the result.
func TestResizeTasks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, d := &tasksAPI{tasks: make(chan *openapi.SnapshotTask)}, &disk{size: 8192}
		_, stop := runSnapshots(t, a, d, slog.New(slog.DiscardHandler))
		defer stop()
		if got := a.requests(); len(got) != 1 || got[0].SizeBytes != 8192 {
			t.Errorf("at the start: %+v", got)
		}
		a.tasks <- &openapi.SnapshotTask{TaskID: "t", Kind: openapi.SnapshotTaskResize, SizeBytes: 12288}
		if got := a.requests(); len(got) != 1 || got[0].Result.Error != "" || got[0].SizeBytes != 12288 || got[0].ListNumber != 2 {
			t.Errorf("larger: %+v", got)
		}
		a.tasks <- &openapi.SnapshotTask{TaskID: "t", Kind: openapi.SnapshotTaskResize, SizeBytes: 4096}
		if got := a.requests(); len(got) != 1 || !strings.Contains(got[0].Result.Error, "only grow") || got[0].Snapshots != nil || d.Size() != 12288 {
			t.Errorf("smaller: %+v", got)
		}
	})
}

// A gateway that is stopped reports what it has done, and not what it was kept from doing: somebody else can do that.
func TestSnapshotsOfAStoppedGateway(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, name := range []string{"quick", "slow"} {
			a, d := &tasksAPI{tasks: make(chan *openapi.SnapshotTask)}, &disk{}
			s, stop := runSnapshots(t, a, d, slog.New(slog.DiscardHandler))
			a.requests()
			a.tasks <- task("create", "1", name)
			synctest.Wait()
			stop()
			a.requests()
			if err := s.Report(t.Context(), ""); err != nil {
				t.Error(err)
			}
			if got := a.requests(); (name == "slow") != (len(got) == 0) {
				t.Errorf("after the task %q, it reported %+v", name, got)
			}
		}
	})
}

// A server that refuses the request is asked now and then, nobody is alarmed, and it gets the list when it accepts.
func TestSnapshotsAtARefusingServer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, d := &tasksAPI{refuses: true}, &disk{all: []volume.SnapshotInfo{{Name: "a"}}}
		var logged bytes.Buffer
		s, stop := runSnapshots(t, a, d, slog.New(slog.NewTextHandler(&logged, nil)))
		time.Sleep(time.Hour)
		if n := len(a.requests()); n < 100 || n > 130 {
			t.Errorf("it was asked %d times in an hour", n)
		}
		a.Lock()
		a.refuses = false
		a.Unlock()
		time.Sleep(time.Minute)
		if got := a.requests(); len(got) < 2 || got[0].Snapshots == nil || got[1].Snapshots != nil {
			t.Errorf("after the refusals: %+v", got)
		}
		stop()
		if logged.Len() > 0 {
			t.Errorf("logged: %s", &logged)
		}
		if err := s.Report(t.Context(), ""); err != nil || len(a.requests()) > 0 {
			t.Errorf("it is told again what it knows: %v", err)
		}
		if err := s.Report(t.Context(), "a"); err != nil || a.requests()[0].RolledBackTo != "a" {
			t.Errorf("it is not told of a rollback: %v", err)
		}
	})
}

// etcd keeps each report for an hour.
func TestManyNumbersOfSnapshotsAreReportedSeldom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, d := &tasksAPI{}, &disk{all: make([]volume.SnapshotInfo, 1024)}
		s, stop := runSnapshots(t, a, d, slog.New(slog.DiscardHandler))
		lists := func() (n int) {
			for _, r := range a.requests() {
				if r.Snapshots != nil {
					n++
				}
			}
			return n
		}
		change := func(n int) int {
			lists()
			for range 60 {
				time.Sleep(10 * time.Second)
				d.Lock()
				for i := range n {
					d.all[i].Alone++
				}
				d.Unlock()
			}
			return lists()
		}
		if n := change(1); n < 10 {
			t.Errorf("one number was reported %d times in ten minutes", n)
		}
		if n := change(1024); n < 1 || n > 3 {
			t.Errorf("all numbers were reported %d times in ten minutes", n)
		}
		stop()
		if err := s.Report(t.Context(), ""); err != nil || lists() != 1 {
			t.Errorf("a gateway that ends keeps its last numbers to itself: %v", err)
		}
	})
}
