package wait

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

// Accept calls serve for each connection, in a goroutine of its own, until ctx ends. It then closes the listener, and waits for these calls.
func Accept(ctx context.Context, ln net.Listener, serve func(net.Conn)) {
	var running sync.WaitGroup
	defer running.Wait()
	defer context.AfterFunc(ctx, func() { _ = ln.Close() })()
	for {
		switch conn, err := ln.Accept(); {
		case err == nil:
			running.Go(func() { serve(conn) })
		case errors.Is(err, net.ErrClosed):
			return
		default: // such as too many open files
			_ = Sleep(ctx, 50*time.Millisecond)
		}
	}
}
