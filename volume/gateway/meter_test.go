package gateway

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
)

func TestMeter(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		throttled := time.Hour // during an earlier open
		m := newMeter(func() time.Duration { return throttled })
		renew := func(status int, want *openapi.GuestActivity) {
			t.Helper()
			time.Sleep(3 * time.Second)
			_, _ = m.report(func(got *openapi.GuestActivity) (*http.Response, error) {
				if diff := cmp.Diff(want, got); diff != "" {
					t.Error(diff)
				}
				return &http.Response{StatusCode: status}, nil
			})
		}
		renew(http.StatusOK, nil)
		m.count(&volume.Request{Op: volume.OpRead, Bytes: 512, Took: time.Second})
		m.count(&volume.Request{Op: volume.OpRead, Bytes: 512, Err: volume.ErrRange})
		m.count(&volume.Request{Op: volume.OpWrite, Bytes: 4096, Took: time.Second})
		m.count(&volume.Request{Op: volume.OpDiscard, Bytes: 1 << 30, Took: time.Second})
		throttled += time.Second
		want := &openapi.GuestActivity{
			Reads: 1, ReadBytes: 512, ReadSeconds: 1, Writes: 2, WrittenBytes: 4096, WriteSeconds: 2,
			ThrottledSeconds: 1, Seconds: 3,
		}
		renew(http.StatusServiceUnavailable, want)
		want.Seconds = 6
		renew(http.StatusOK, want)
		renew(http.StatusOK, &openapi.GuestActivity{Seconds: 3})
		renew(http.StatusOK, nil)
	})
}
