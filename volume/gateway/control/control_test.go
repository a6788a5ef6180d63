package control

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies/mirror"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// api records reports, and refuses them while err is set. Its lock guards the volume's statistics, too.
type api struct {
	sync.Mutex
	got []openapi.ReportVolumeRequest
	err error
}

func (a *api) ReportVolumeWithResponse(_ context.Context, _ openapi.VolumeRef, body openapi.ReportVolumeJSONRequestBody, _ ...openapi.RequestEditorFn) (*openapi.ReportVolumeResponse, error) {
	a.Lock()
	defer a.Unlock()
	if a.err != nil {
		return nil, a.err
	}
	a.got = append(a.got, body)
	return &openapi.ReportVolumeResponse{HTTPResponse: &http.Response{StatusCode: http.StatusNoContent}}, nil
}

// Trouble is reported soon, numbers alone rarely, and nothing while nothing changes.
func TestReports(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &api{}
		var now volume.Stats
		r := New(a, Gateway{Volume: "v1", WriterID: "w", Nonce: "n", Epoch: 3}, func() volume.Stats {
			a.Lock()
			defer a.Unlock()
			return now
		}, slog.New(slog.DiscardHandler))
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			r.Run(ctx)
			close(ended)
		}()
		// In between, the reporter may run at the same moment as this function.
		reports := func(what string, want int) {
			t.Helper()
			a.Unlock()
			synctest.Wait()
			a.Lock()
			if len(a.got) != want {
				t.Errorf("%s: %d reports, want %d", what, len(a.got), want)
			}
		}
		sleep := func(d time.Duration) {
			a.Unlock()
			time.Sleep(d)
			a.Lock()
		}
		a.Lock()
		reports("at the start", 1)
		sleep(time.Minute)
		reports("nothing has changed", 1)
		now.Used = 4096
		sleep(3 * time.Second)
		reports("other numbers", 2)
		now.Used = 8192
		sleep(10 * time.Second)
		reports("other numbers soon after", 2)
		now.StoreError, now.Unstored, now.UnstoredSince = errors.New("away"), 100, time.Now().Add(-time.Minute)
		sleep(3 * time.Second)
		reports("an error", 3)
		last := a.got[2]
		if last.StoreError != "away" || last.UsedBytes != 8192 || last.UnstoredSeconds < 60 || last.WriterID != "w" || last.Epoch != 3 || last.Nonce != "n" {
			t.Errorf("reported %+v", last)
		}
		a.err = errors.New("no server")
		now.StoreError = nil
		now.Damaged = map[string]string{"v/b": "rotten", "v/a": strings.Repeat("é", maxText)}
		sleep(10 * time.Second)
		a.err = nil
		sleep(3 * time.Second)
		reports("the server is back", 4)
		if text := a.got[3].Damage; !strings.HasPrefix(text, "2 objects, such as object v/a: é") || len(text) > maxText {
			t.Errorf("damage is reported as %d bytes: %q", len(text), text)
		}
		a.Unlock()
		cancel()
		<-ended
		if err := r.Now(t.Context()); err != nil || len(a.got) != 5 {
			t.Errorf("the last report: %v", err)
		}
	})
}

// The copying to an incomplete copy is reported while it goes on.
func TestReportsOfCopying(t *testing.T) {
	t.Parallel()
	a := &api{}
	r := New(a, Gateway{Volume: "v1"}, func() volume.Stats { return volume.Stats{} }, slog.New(slog.DiscardHandler))
	r.Copying(func() mirror.Progress { return mirror.Progress{Bytes: 4096, Left: 1100 * time.Millisecond} })
	if err := r.Now(t.Context()); err != nil || a.got[0].UncopiedBytes != 4096 || a.got[0].UncopiedSeconds != 2 {
		t.Errorf("%v, %+v", err, a.got)
	}
	next := a.got[0]
	next.UncopiedBytes--
	if r.isNews(&next) {
		t.Error("progress is reported at once")
	}
	if r.sent = time.Now().Add(-checkpointEvery); !r.isNews(&next) {
		t.Error("progress waits for the next turn of the numbers")
	}
}

// A checkpoint counts as recorded when the control plane shows it: a restored etcd forgets reports.
func TestRecorded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := &api{}
		now, asked, told := volume.Stats{Checkpoint: "1"}, 0, []string{}
		r := New(a, Gateway{Volume: "v1"}, func() volume.Stats {
			a.Lock()
			defer a.Unlock()
			return now
		}, slog.New(slog.DiscardHandler))
		knows := false
		r.Recorded(func(context.Context) (*openapi.Volume, error) {
			a.Lock()
			defer a.Unlock()
			if asked++; !knows {
				return &openapi.Volume{Report: &openapi.VolumeReport{}}, nil
			}
			return &openapi.Volume{Report: &openapi.VolumeReport{Checkpoint: a.got[len(a.got)-1].Checkpoint}}, nil
		}, func(checkpoint string) {
			a.Lock()
			defer a.Unlock()
			told = append(told, checkpoint)
		})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan struct{})
		go func() {
			r.Run(ctx)
			close(ended)
		}()
		time.Sleep(5 * time.Minute)
		a.Lock()
		if len(told) > 0 || asked == 0 || asked > 11 || len(a.got) > 12 {
			t.Errorf("a server without the report was asked %d times, and has recorded %q", asked, told)
		}
		knows = true
		a.Unlock()
		time.Sleep(time.Minute)
		a.Lock()
		now.Checkpoint = "2"
		a.Unlock()
		time.Sleep(20 * time.Second)
		a.Lock()
		asked = 0
		if !slices.Equal(told, []string{"1", "2"}) {
			t.Errorf("recorded are %q", told)
		}
		a.Unlock()
		time.Sleep(time.Hour)
		cancel()
		<-ended
		if asked > 0 {
			t.Errorf("a server was asked %d times for what it had recorded", asked)
		}
	})
}

// In a tight store, each checkpoint is registered at the next turn, so that the objects that it has dropped can go.
func TestTightStoreRegistersEachCheckpoint(t *testing.T) {
	t.Parallel()
	a := &api{}
	now, told := volume.Stats{Tight: true, Stored: 9, Garbage: 7}, []string{}
	r := New(a, Gateway{Volume: "v1"}, func() volume.Stats { return now }, slog.New(slog.DiscardHandler))
	r.Recorded(func(context.Context) (*openapi.Volume, error) {
		return &openapi.Volume{Report: &openapi.VolumeReport{Checkpoint: a.got[len(a.got)-1].Checkpoint}}, nil
	}, func(checkpoint string) { told = append(told, checkpoint) })
	for _, now.Checkpoint = range []string{"1", "2", "2", "3"} {
		r.turn(t.Context())
	}
	if !slices.Equal(told, []string{"1", "2", "3"}) || len(a.got) != 3 || a.got[0].GarbageBytes != 7 {
		t.Errorf("registered are %q, by the reports %+v", told, a.got)
	}
}

// The report on a volume that can't be opened says so, and keeps the numbers of the last gateway, which nothing has changed.
func TestNotOpened(t *testing.T) {
	t.Parallel()
	a := &api{}
	g := Gateway{Volume: "v1", WriterID: "w", Nonce: "n", Epoch: 4}
	since := time.Now().Add(-time.Hour)
	last := &openapi.VolumeReport{UsedBytes: 1, StoredBytes: 2, UnstoredBytes: 3, UnstoredSince: &since, StoreError: "away", Damage: "object b", Checkpoint: "c", FormatVersion: 2, FreeingBytes: 1}
	rotten := &volume.DamagedError{Object: "a", Why: errors.New(strings.Repeat("rotten ", maxText))}
	for _, last := range []*openapi.VolumeReport{last, nil} {
		if err := NotOpened(t.Context(), a, g, last, rotten); err != nil {
			t.Fatal(err)
		}
	}
	damage := a.got[0].Damage
	if !strings.HasPrefix(damage, "object a, without which the volume can't be opened: rotten") || len(damage) > maxText {
		t.Errorf("damage is reported as %d bytes: %q", len(damage), damage)
	}
	seconds := a.got[0].UnstoredSeconds
	if seconds < 3600 {
		t.Errorf("the oldest write that the store lacks is %d s old, want an hour", seconds)
	}
	want := openapi.ReportVolumeRequest{WriterID: "w", Epoch: 4, Nonce: "n", Damage: damage}
	if a.got[1] != want {
		t.Errorf("without an earlier report: %+v", a.got[1])
	}
	want.UsedBytes, want.StoredBytes, want.UnstoredBytes, want.UnstoredSeconds = 1, 2, 3, seconds
	want.Checkpoint, want.FormatVersion, want.FreeingBytes = "c", 2, 1
	if a.got[0] != want {
		t.Errorf("reported %+v, want %+v", a.got[0], want)
	}
	a.err = errors.New("no server")
	if err := NotOpened(t.Context(), a, g, nil, rotten); !errors.Is(err, a.err) {
		t.Errorf("a report that nobody took: %v", err)
	}
}

// slowAPI takes a moment for each report.
type slowAPI struct{ *api }

func (a slowAPI) ReportVolumeWithResponse(ctx context.Context, v openapi.VolumeRef, body openapi.ReportVolumeJSONRequestBody, e ...openapi.RequestEditorFn) (*openapi.ReportVolumeResponse, error) {
	time.Sleep(5 * time.Millisecond)
	return a.api.ReportVolumeWithResponse(ctx, v, body, e...)
}

// Checkpoints are found on record although each look at the volume finds news.
func TestRecordedWithNewsAllTheTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a, begun, told := &api{}, time.Now(), 0
		r := New(slowAPI{a}, Gateway{Volume: "v1"}, func() volume.Stats {
			return volume.Stats{Checkpoint: time.Since(begun).Truncate(troubleEvery).String(), StoreError: errors.New("full")}
		}, slog.New(slog.DiscardHandler))
		r.Recorded(func(context.Context) (*openapi.Volume, error) {
			a.Lock()
			defer a.Unlock()
			return &openapi.Volume{Report: &openapi.VolumeReport{Checkpoint: a.got[len(a.got)-1].Checkpoint}}, nil
		}, func(string) { told++ })
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		r.Run(ctx)
		if told == 0 {
			t.Errorf("%d reports were taken, and none was found", len(a.got))
		}
	})
}
