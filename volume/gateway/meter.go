package gateway

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
)

// The contract's bounds. A renewal must not fail because of them,
// however long the control plane was unavailable.
const (
	maxCounted = 1 << 40
	maxSeconds = 1e9
)

// meter counts the requests of a volume's guest that the control plane does not know yet.
type meter struct {
	reads, writes tally
	throttled     func() time.Duration // in all

	mu           sync.Mutex
	reported     time.Time
	wasThrottled time.Duration
	wasBusy      bool
}

type tally struct{ requests, bytes, nanos atomic.Int64 }

func (t *tally) add(requests, bytes, nanos int64) {
	t.requests.Add(requests)
	t.bytes.Add(bytes)
	t.nanos.Add(nanos)
}

// read returns the sums, and a function that deducts them.
func (t *tally) read() (requests, bytes int64, seconds float64, deduct func()) {
	n, b, took := t.requests.Load(), t.bytes.Load(), t.nanos.Load()
	return min(n, maxCounted), min(b, maxCounted), boundedSeconds(time.Duration(took)), func() { t.add(-n, -b, -took) }
}

func boundedSeconds(d time.Duration) float64 { return min(max(0, d.Seconds()), maxSeconds) }

func newMeter(throttled func() time.Duration) *meter {
	return &meter{throttled: throttled, reported: time.Now(), wasThrottled: throttled()}
}

func (m *meter) count(r *volume.Request) {
	switch {
	case r.Err != nil:
	case r.Op == volume.OpRead:
		m.reads.add(1, int64(r.Bytes), int64(r.Took))
	case r.Op == volume.OpWrite:
		m.writes.add(1, int64(r.Bytes), int64(r.Took))
	default:
		m.writes.add(1, 0, int64(r.Took))
	}
}

// report passes the activity to send, and keeps it for the next report unless send succeeds. It reports an idle guest
// once, so that its rates drop at once, and then passes nil.
func (m *meter) report(send func(*openapi.GuestActivity) (*http.Response, error)) (*http.Response, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now, throttled := time.Now(), m.throttled()
	a := &openapi.GuestActivity{
		Seconds: boundedSeconds(now.Sub(m.reported)), ThrottledSeconds: boundedSeconds(throttled - m.wasThrottled),
	}
	var deductReads, deductWrites func()
	a.Reads, a.ReadBytes, a.ReadSeconds, deductReads = m.reads.read()
	a.Writes, a.WrittenBytes, a.WriteSeconds, deductWrites = m.writes.read()
	busy := *a != openapi.GuestActivity{Seconds: a.Seconds}
	if !busy && !m.wasBusy {
		a = nil
	}
	rsp, err := send(a)
	if err == nil && rsp.StatusCode < http.StatusMultipleChoices {
		deductReads()
		deductWrites()
		m.reported, m.wasThrottled, m.wasBusy = now, throttled, busy
	}
	return rsp, err
}

// meteredClient adds the guest's activity to the renewals and the close of a log.
type meteredClient struct {
	openapi.ClientInterface
	meter *meter
}

// RenewLog implements openapi.ClientInterface.
func (c meteredClient) RenewLog(
	ctx context.Context, log openapi.LogRef, body openapi.WriterRequest, edit ...openapi.RequestEditorFn,
) (*http.Response, error) {
	return c.meter.report(func(a *openapi.GuestActivity) (*http.Response, error) {
		body.Guest = a
		return c.ClientInterface.RenewLog(ctx, log, body, edit...)
	})
}

// CloseLog implements openapi.ClientInterface.
func (c meteredClient) CloseLog(
	ctx context.Context, log openapi.LogRef, body openapi.WriterRequest, edit ...openapi.RequestEditorFn,
) (*http.Response, error) {
	return c.meter.report(func(a *openapi.GuestActivity) (*http.Response, error) {
		body.Guest = a
		return c.ClientInterface.CloseLog(ctx, log, body, edit...)
	})
}
