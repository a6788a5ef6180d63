package objects

import (
	"context"
	"net/http"
	"time"
)

type pauseKey struct{}

// outlasting returns a context whose requests are repeated while the server is busy. They must have
// no body. A caller could only repeat a whole listing, and a long listing would never end.
func (s *S3) outlasting(ctx context.Context) context.Context {
	return context.WithValue(ctx, pauseKey{}, s.patience/200)
}

// repeater repeats the requests of [S3.outlasting]. The retries of the S3 client would also delay
// the error for a wrong endpoint.
type repeater struct{ next http.RoundTripper }

// RoundTrip implements [http.RoundTripper].
func (t repeater) RoundTrip(r *http.Request) (*http.Response, error) {
	pause, wanted := r.Context().Value(pauseKey{}).(time.Duration)
	for n := 0; ; n++ {
		rsp, err := t.next.RoundTrip(r)
		if !wanted || err != nil || n >= retriesAfter(rsp.StatusCode) {
			return rsp, err
		}
		_ = rsp.Body.Close() // it was not read
		select {
		case <-time.After(pause << n):
		case <-r.Context().Done():
			return nil, context.Cause(r.Context())
		}
	}
}

func retriesAfter(status int) int {
	switch status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return 6
	case http.StatusInternalServerError: // also the lasting answer for a damaged object
		return 2
	}
	return 0
}
