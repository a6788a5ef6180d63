package manage_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// betweenSnapshots returns a manager whose group takes the snapshot of second last, after f. f can
// repeat the request that has paused second.
func betweenSnapshots(t *testing.T, second *disk, f func(pauseAgain func())) *manage.Manager {
	t.Helper()
	id := get(second.Find(t.Context(), second.name))(t).VolumeID
	forward := httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t))
	firstTaken, pauses := make(chan struct{}), make(chan func(), 8)
	var taken, between sync.Once
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // a body that is cut off fails the request
		send := func(w http.ResponseWriter) {
			again := r.Clone(t.Context())
			again.Body = io.NopCloser(bytes.NewReader(body))
			forward.ServeHTTP(w, again)
		}
		var q openapi.CreateSnapshotRequest
		switch isSecond := strings.Contains(r.URL.Path, id); {
		case json.Unmarshal(body, &q) != nil || q.Group == nil:
		case q.Group.Step == openapi.SnapshotTaskPause && isSecond:
			pauses <- func() { send(httptest.NewRecorder()) }
		case q.Group.Step == openapi.SnapshotTaskTake && isSecond:
			<-firstTaken
			between.Do(func() { f(<-pauses) })
		case q.Group.Step == openapi.SnapshotTaskTake:
			defer taken.Do(func() { close(firstTaken) })
		}
		send(w)
	}))
	t.Cleanup(proxy.Close)
	return managerAt(t, proxy.URL, "h1")
}

func (d *disk) wantInSnapshot(snapshot string, b byte) {
	d.t.Helper()
	s := get(d.OpenSnapshot(d.t.Context(), d.at(snapshot)))(d.t)
	wantFilled(d.t, s, b, 0, manage.BlockSize)
	must(d.t, s.Close())
}

// The second write depends on the first, which the first snapshot lacks.
func TestSnapshotGroupHasNoDependentWriteAlone(t *testing.T) {
	t.Parallel()
	a, b, idle := newDisk(t, small(1<<20)), newDisk(t, small(1<<20)), newDisk(t, small(1<<20))
	idle.fill(1, 0, manage.BlockSize)
	va, vb := a.open(manage.GatewayOptions{}), b.open(manage.GatewayOptions{})
	get(va.WriteAt(filled(1, manage.BlockSize), 0))(t)
	get(vb.WriteAt(filled(1, manage.BlockSize), 0))(t)
	m := betweenSnapshots(t, b, func(func()) {
		if _, err := va.WriteAt(filled(2, manage.BlockSize), 0); err != nil {
			t.Error(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		defer cancel()
		_, _ = vb.WriteAtContext(ctx, filled(2, manage.BlockSize), 0) // gives up, unless the pause is missing
	})
	results := get(m.CreateSnapshotGroup(t.Context(), a.at("s"), idle.at("s"), b.at("s")))(t)
	must(t, va.Close())
	must(t, vb.Close())
	for i, d := range []*disk{a, idle, b} {
		if results[i].Volume != d.name || results[i].Snapshot.Name != "s" {
			t.Errorf("result %d is %+v", i, results[i])
		}
		d.wantInSnapshot("s", 1)
	}
}

// The pause ends, a write follows, and a delayed copy of the request for the pause arrives.
func TestSnapshotGroupFailsWholeAfterItsPause(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	t.Parallel()
	for _, cause := range []string{"time", "restart"} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			a, b, idle := newDisk(t, small(1<<20)), newDisk(t, small(1<<20)), newDisk(t, small(1<<20))
			a.open(manage.GatewayOptions{})
			vb := b.open(manage.GatewayOptions{})
			m := betweenSnapshots(t, b, func(pauseAgain func()) {
				if cause == "restart" {
					must(t, vb.Close())
					vb = b.open(manage.GatewayOptions{})
				}
				get(vb.WriteAt(filled(2, manage.BlockSize), 0))(t)
				pauseAgain()
			})
			group := []manage.SnapshotName{a.at("s"), idle.at("s"), b.at("s")}
			if _, err := m.CreateSnapshotGroup(t.Context(), group...); err == nil || !strings.Contains(err.Error(), "pause of writes ended") || strings.Contains(err.Error(), "may remain") {
				t.Fatalf("the group has ended with %v", err)
			}
			get(a.CreateSnapshotGroup(t.Context(), group...))(t) // all names are free
		})
	}
}

func TestBadSnapshotGroups(t *testing.T) {
	t.Parallel()
	a, b, ctx := newDisk(t, small(1<<20)), newDisk(t, small(1<<20)), t.Context()
	get(b.CreateSnapshot(ctx, b.at("old")))(t)
	wantKind(t, "empty", errorOf(a.CreateSnapshotGroup(ctx)), manage.ErrInvalid)
	wantKind(t, "17 volumes", errorOf(a.CreateSnapshotGroup(ctx, slices.Repeat([]manage.SnapshotName{{Volume: newName(), Snapshot: "s"}}, 17)...)), manage.ErrInvalid)
	wantKind(t, "a volume twice", errorOf(a.CreateSnapshotGroup(ctx, a.at("s"), a.at("t"))), manage.ErrInvalid)
	wantKind(t, "no such volume", errorOf(a.CreateSnapshotGroup(ctx, a.at("s"), manage.SnapshotName{Volume: newName(), Snapshot: "s"})), manage.ErrNotFound)
	wantKind(t, "a name in use", errorOf(a.CreateSnapshotGroup(ctx, a.at("s"), b.at("old"))), manage.ErrExists)
	get(a.CreateSnapshotGroup(ctx, a.at("s"), b.at("s")))(t)
}
