package nbdproxy

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/gravenio/graven/internal/network/rawsock"
)

const (
	relayBuffer = 256 << 10
	// leaveTime is how long a server may work on the last requests of a client that has hung up without DISC.
	leaveTime = 30 * time.Second
)

// relay copies in both directions until either side has ended, and reports whether the client was the first. A client need not
// wait for answers before it disconnects, so all that has arrived from it reaches the server.
func relay(ctx context.Context, client, server net.Conn, t *traffic) (byClient bool) {
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	_, _ = client.SetDeadline(time.Time{}), server.SetDeadline(time.Time{}) // if that fails, so does the copy
	var requests sync.WaitGroup
	requests.Go(func() {
		readErr, _ := pump(server, client, t.sent)
		byClient = t.disconnected || errors.Is(readErr, io.EOF) || errors.Is(readErr, syscall.ECONNRESET)
		// Requests before DISC count, and may wait for a limit or for room. The watch notices a lost server meanwhile.
		if !t.disconnected || t.owed.Load() <= 0 {
			allow(server, leaveTime)
		}
		if half, ok := server.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
			_ = server.Close()
		}
	})
	if _, writeErr := pump(client, server, t.received); writeErr != nil {
		_, _ = io.Copy(io.Discard, server) // any error is the end
	}
	_, _ = client.Close(), server.Close()
	requests.Wait()
	return byClient
}

func pump(to, from net.Conn, note func([]byte)) (readErr, writeErr error) {
	if local, ok := to.(*net.UnixConn); ok { // TCP sizes its buffer itself
		_ = local.SetWriteBuffer(4 * relayBuffer) // any size works
	}
	in, out, buffer := rawsock.Of(from), rawsock.Of(to), make([]byte, relayBuffer)
	for readErr == nil && writeErr == nil {
		var n int
		if n, readErr = in.Read(buffer); n > 0 {
			note(buffer[:n])
			_, writeErr = out.Write(buffer[:n])
		}
	}
	return readErr, writeErr
}
