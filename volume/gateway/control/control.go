package control

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/volumes/damagetext"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/copies/mirror"
	"github.com/gravenio/graven/volume/format"
)

// NumbersEvery is the time between reports that have only other numbers.
const NumbersEvery = 30 * time.Second

// Other times between reports.
const (
	troubleEvery    = 2 * time.Second  // how often the volume is asked whether something has gone wrong
	checkpointEvery = 10 * time.Second // between reports that have only another checkpoint, progress of a copy, or a store that has grown or shrunk much
	answerTime      = 10 * time.Second
	recordPause     = 5 * time.Millisecond
	muchBytes       = 16 << 20
	maxText         = 512 // bytes of a text in a report
)

// API is the part of the generated client that this package uses.
type API interface {
	ReportVolumeWithResponse(ctx context.Context, volume openapi.VolumeRef, body openapi.ReportVolumeJSONRequestBody, edit ...openapi.RequestEditorFn) (*openapi.ReportVolumeResponse, error)
}

// Gateway identifies the gateway: its volume, and the writer of the volume's log.
type Gateway struct {
	Volume, WriterID, Nonce string
	Epoch                   uint64
}

// Reporter reports about a volume. Make it with New.
type Reporter struct {
	mu sync.Mutex // held during a report, so that no older one follows

	api    API
	g      Gateway
	stats  func() volume.Stats
	log    *slog.Logger
	last   openapi.ReportVolumeRequest
	sent   time.Time
	failed bool

	copying func() mirror.Progress // nil without Copying
	waits   *Waits                 // nil without Waiting

	find  func(context.Context) (*openapi.Volume, error) // nil without Recorded
	tell  func(checkpoint string)
	told  string // what tell was called with last
	asked time.Time
	old   time.Time // when a server did not know what had been reported
}

// New returns a reporter that asks stats, such as a volume's method of this name.
func New(api API, g Gateway, stats func() volume.Stats, log *slog.Logger) *Reporter {
	return &Reporter{api: api, g: g, stats: stats, log: log}
}

// Recorded has tell called with each checkpoint that the control plane has on record, such as a volume's Reported. find returns the volume as
// the control plane knows it: objects are deleted on this word, so a report that was taken is not enough.
func (r *Reporter) Recorded(find func(context.Context) (*openapi.Volume, error), tell func(checkpoint string)) {
	r.find, r.tell = find, tell
}

// Copying has reports say what is being copied, to an incomplete copy or to another store, and how that goes.
func (r *Reporter) Copying(progress func() mirror.Progress) { r.copying = progress }

// Waiting has reports say whether writes wait or fail.
func (r *Reporter) Waiting(w *Waits) { r.waits = w }

// confirm looks for the newest checkpoint that was reported on record, a while after the report.
func (r *Reporter) confirm(ctx context.Context) {
	if r.find == nil || r.last.Checkpoint == r.told || time.Since(r.sent) < troubleEvery/2 || r.asked.After(r.sent) && time.Since(r.asked) < NumbersEvery {
		return
	}
	r.asked = time.Now()
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	v, err := r.find(ctx)
	switch {
	case err != nil || v.Report == nil:
	case v.Report.Checkpoint == r.last.Checkpoint:
		r.told = r.last.Checkpoint
		r.tell(r.told)
	default:
		r.last.Checkpoint, r.old = "", time.Now() // etcd may have been restored: report it again
	}
}

// hasOtherCheckpoint reports whether a report has a checkpoint to register, and the server is likely to keep that.
func (r *Reporter) hasOtherCheckpoint(now *openapi.ReportVolumeRequest) bool {
	return now.Checkpoint != r.last.Checkpoint && time.Since(r.old) >= NumbersEvery
}

// isNews reports whether a report should not wait for the next turn of the numbers.
func (r *Reporter) isNews(now *openapi.ReportVolumeRequest) bool {
	if now.StoreError != r.last.StoreError || now.Damage != r.last.Damage || now.CopyError != r.last.CopyError ||
		now.WaitsFor != r.last.WaitsFor || now.WritesFail != r.last.WritesFail ||
		now.Compression.Enabled != r.last.Compression.Enabled {
		return true
	}
	other := r.hasOtherCheckpoint(now)
	if other && now.StoreError != "" { // the store may be full, and what the last checkpoint needed can go
		return true
	}
	moved := max(now.StoredBytes, r.last.StoredBytes) - min(now.StoredBytes, r.last.StoredBytes)
	copied := now.UncopiedBytes != r.last.UncopiedBytes
	return (other || copied || moved > r.last.StoredBytes/8+muchBytes) && time.Since(r.sent) >= checkpointEvery
}

// Run reports until ctx ends.
func (r *Reporter) Run(ctx context.Context) {
	for {
		r.turn(ctx)
		select {
		case <-wait.Beat(troubleEvery):
		case <-ctx.Done():
			return
		}
	}
}

// turn reports if there is news.
func (r *Reporter) turn(ctx context.Context) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.stats()
	now := r.reportOf(&s)
	r.confirm(ctx)
	// In a tight store, the objects that a checkpoint has dropped must not wait for the next turns.
	if s.Tight && r.hasOtherCheckpoint(&now) && r.record(ctx, now) == nil {
		return
	}
	if r.isNews(&now) || time.Since(r.sent) >= NumbersEvery && now != r.last {
		if err := r.send(ctx, now); err != nil && ctx.Err() == nil && !r.failed {
			r.log.Warn("the control plane did not take a report on the volume; retrying", "err", err)
		}
	}
}

// Now sends a report at once, when the newest checkpoint has to be on record.
func (r *Reporter) Now(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.send(ctx, r.report())
}

// Last sends a final report, before the log is closed.
func (r *Reporter) Last(ctx context.Context) error { return r.Now(ctx) }

// Record reports the newest checkpoint at once, and returns when it is on record; see [Reporter.Recorded].
func (r *Reporter) Record(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.record(ctx, r.report())
}

func (r *Reporter) record(ctx context.Context, now openapi.ReportVolumeRequest) error {
	if r.find == nil || now.Checkpoint == r.told {
		return nil
	}
	if err := r.send(ctx, now); err != nil {
		return err
	}
	// The server that answers may not know of the report yet.
	for pauses := wait.Backoff(recordPause, troubleEvery); ; {
		pause := pauses.NextBackOff()
		v, err := r.find(ctx)
		switch {
		case err != nil:
			return err
		case v.Report != nil && v.Report.Checkpoint == now.Checkpoint:
			r.told = now.Checkpoint
			r.tell(r.told)
			return nil
		case pause > troubleEvery/2:
			return fmt.Errorf("volume %s: the control plane has not registered checkpoint %s",
				r.g.Volume, now.Checkpoint)
		}
		_ = wait.Sleep(ctx, pause)
	}
}

func (r *Reporter) send(ctx context.Context, now openapi.ReportVolumeRequest) error {
	err := r.g.send(ctx, r.api, now)
	r.failed = err != nil
	if err == nil {
		r.last, r.sent = now, time.Now()
	}
	return err
}

// request returns a report that says only who reports.
func (g *Gateway) request() openapi.ReportVolumeRequest {
	return openapi.ReportVolumeRequest{WriterID: g.WriterID, Epoch: int64(g.Epoch), Nonce: g.Nonce}
}

func (g *Gateway) send(ctx context.Context, api API, now openapi.ReportVolumeRequest) error {
	ctx, cancel := context.WithTimeout(ctx, answerTime)
	defer cancel()
	rsp, err := api.ReportVolumeWithResponse(apiclient.Repeatable(ctx), g.Volume, now)
	if err == nil {
		err = openapi.Check(rsp)
	}
	if err != nil {
		return fmt.Errorf("report on volume %s: %w", g.Volume, err)
	}
	return nil
}

// NotOpened reports that the gateway could not open the volume without a damaged object. The numbers of the last report, which
// may be nil, still hold.
func NotOpened(ctx context.Context, api API, g Gateway, last *openapi.VolumeReport, damage *volume.DamagedError) error {
	now := g.request()
	// The same member reports damaged blocks, so the text has to say what it means.
	now.Damage = clip(damagetext.NotOpened(damage.Object, damage.Why))
	if last != nil {
		now.UsedBytes, now.StoredBytes, now.UnstoredBytes = last.UsedBytes, last.StoredBytes, last.UnstoredBytes
		now.FreeingBytes, now.Checkpoint, now.FormatVersion = last.FreeingBytes, last.Checkpoint, last.FormatVersion
		now.LastSegment, now.Compression = last.LastSegment, last.Compression
		if last.UnstoredSince != nil {
			now.UnstoredSeconds = seconds(*last.UnstoredSince)
		}
	}
	return g.send(ctx, api, now)
}

func (r *Reporter) report() openapi.ReportVolumeRequest {
	s := r.stats()
	return r.reportOf(&s)
}

func (r *Reporter) reportOf(s *volume.Stats) openapi.ReportVolumeRequest {
	out := r.g.request()
	out.UsedBytes, out.StoredBytes, out.UnstoredBytes = int64(s.Used), int64(s.Stored), int64(s.Unstored)
	out.FreeingBytes, out.Checkpoint, out.FormatVersion = int64(min(s.Freeing, s.Stored)), s.Checkpoint, format.Version3
	out.LastSegment, out.GarbageBytes = s.Segment, int64(min(s.Garbage, s.Stored))
	out.Compression = CompressionOf(s.Compression)
	out.Compression.Examined = s.Examined
	if s.Unstored > 0 {
		out.UnstoredSeconds = seconds(s.UnstoredSince)
	}
	if r.copying != nil {
		p := r.copying()
		out.UncopiedBytes, out.UncopiedSeconds = p.Bytes, int64(math.Ceil(p.Left.Seconds()))
		if p.Err != nil {
			out.CopyError = clip(p.Err.Error())
		}
	}
	if r.waits != nil {
		if w := r.waits.now(); !w.since.IsZero() {
			out.WaitsFor, out.WritesFail, out.WaitingSeconds = clip(w.what), w.fail, seconds(w.since)
		}
	}
	if s.StoreError != nil {
		out.StoreError = clip(s.StoreError.Error())
	}
	if names := slices.Sorted(maps.Keys(s.Damaged)); len(names) > 0 {
		text := fmt.Sprintf("%s: %s", names[0], s.Damaged[names[0]])
		if strings.Contains(names[0], "/") { // and not a range of the disk
			text = "object " + text
		}
		if len(names) > 1 {
			text = fmt.Sprintf("%d objects, such as %s", len(names), text)
		}
		out.Damage = clip(text)
	}
	return out
}

// CompressionOf returns the API's form of a volume's figures.
func CompressionOf(s volume.CompressionStats) openapi.Compression {
	return openapi.Compression{
		Enabled: s.On, SavedBytes: int64(s.Saved), WaitingBytes: int64(s.Waiting),
		HeldBytes: int64(s.Held), SharedBytes: int64(s.Shared), StuckBytes: int64(s.Stuck),
	}
}

// seconds returns how long ago something was, at least 1.
func seconds(since time.Time) int64 { return max(1, int64(time.Since(since)/time.Second)) }

// clip makes a text one line of a report.
func clip(s string) string { return words.Abridge(strings.ReplaceAll(s, "\n", "; "), maxText) }
