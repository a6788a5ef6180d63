package pace

import (
	"bytes"
	"context"
	"io"
	"time"
)

const (
	piece = 128 << 10 // bytes between two pauses
	// minRate keeps a request short: it occupies a slot of its agent, which also times it.
	minRate = 16 << 20
)

type pauseKey struct{}

// With asks for the requests of a context to be spread at so many bytes a second.
func With(ctx context.Context, rate int64) context.Context {
	return context.WithValue(ctx, pauseKey{}, piece*time.Second/time.Duration(max(rate, minRate)))
}

// Reader returns a reader of b, which keeps to the rate or the governor of ctx if that has one.
func Reader(ctx context.Context, b []byte) io.Reader {
	if g := GovernorOf(ctx); g != nil {
		return &governed{next: func(left int) (int, error) { return g.Next(ctx, Writing, left) }, rest: b}
	}
	if pause, _ := ctx.Value(pauseKey{}).(time.Duration); pause > 0 && len(b) > piece {
		return &reader{rest: b, pause: pause}
	}
	return bytes.NewReader(b)
}

type reader struct {
	rest  []byte
	pause time.Duration
	left  int       // bytes of the present piece
	next  time.Time // of the next piece
}

func (r *reader) Read(p []byte) (int, error) {
	if len(r.rest) == 0 {
		return 0, io.EOF
	}
	if r.left == 0 {
		<-time.After(time.Until(r.next)) // 8 ms at most
		r.left, r.next = min(piece, len(r.rest)), time.Now().Add(r.pause)
	}
	n := copy(p, r.rest[:r.left])
	r.rest, r.left = r.rest[n:], r.left-n
	return n, nil
}
