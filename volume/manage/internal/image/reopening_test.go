package image

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
)

// endedGateway is a snapshot whose reads fail.
type endedGateway struct{ pastMemory }

func (endedGateway) Read(context.Context, []byte, uint64) error {
	return errors.New("the gateway has ended")
}

// While one request opens the snapshot again, other requests still end with their contexts.
func TestReopeningHonorsContexts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		data, opened := pastMemory{blocks: "a"}, make(chan struct{})
		s := NewReopening(&Reader{endedGateway{data}, func() {}}, func(context.Context) (*Reader, error) {
			<-opened
			return &Reader{data, func() {}}, nil
		}, func(_, open error) error { return open })
		defer s.Close()
		p, first := make([]byte, 4096), make(chan error)
		go func() { first <- s.Read(t.Context(), p, 0) }()
		synctest.Wait()

		if size := s.Size(); size != 4096 {
			t.Errorf("the size is %d, want 4096", size)
		}
		ctx, cancel := context.WithCancel(t.Context())
		second := make(chan error)
		go func() { second <- s.Read(ctx, make([]byte, 4096), 0) }()
		synctest.Wait()
		cancel()
		if err := <-second; !errors.Is(err, context.Canceled) {
			t.Errorf("the cancelled read: %v", err)
		}

		close(opened)
		if err := <-first; err != nil || p[0] != 'a' {
			t.Errorf("the first read: %q, %v", p[0], err)
		}
	})
}
