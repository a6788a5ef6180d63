package owner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
)

// serverTime is how long an owner that has accepted a transfer waits for the server's connection.
const serverTime = 10 * time.Second

// Taker takes downloads for an agent or a gateway, or the upload of a job.
type Taker struct {
	API *openapi.ClientWithResponses
	// Request says who the owner is.
	Request openapi.ClaimTransferRequest
	// Listen listens on an address from which this host reaches some peers, given as HOST:PORT.
	Listen func(peers []string) (net.Listener, error)
}

// connecting waits for the server of an accepted transfer. It must be called once.
type connecting func(context.Context) (*transfer.Stream, error)

// listenError is a failure of Taker.Listen.
type listenError struct{ error }

// Serve calls send for up to slots downloads at a time, until ctx ends. The context of send also
// ends when the server has closed the connection.
func (t *Taker) Serve(ctx context.Context, slots int, log *slog.Logger, send func(context.Context, transfer.Request, *transfer.Stream)) {
	var running sync.WaitGroup
	defer running.Wait()
	for used := make(chan struct{}, slots); ctx.Err() == nil; {
		select {
		case used <- struct{}{}:
		case <-ctx.Done():
			return
		}
		connect, err := t.take(ctx, pollSeconds)
		if connect != nil {
			running.Go(func() {
				defer func() { <-used }()
				if err := download(ctx, connect, send); err != nil && ctx.Err() == nil {
					log.Info("a download has not begun", "err", err)
				}
			})
			continue
		}
		<-used
		if _, local := errors.AsType[listenError](err); local {
			log.Warn("this process can't take a download", "err", err)
		}
		if isRefusal(err) && !openapi.IsProblem(err, openapi.ProblemUnauthenticated) {
			_ = wait.Sleep(ctx, refusedPause)
		} else if err != nil {
			_ = wait.Sleep(ctx, troublePause)
		}
	}
}

func download(ctx context.Context, connect connecting, send func(context.Context, transfer.Request, *transfer.Stream)) error {
	stream, err := connect(ctx)
	if err != nil {
		return err
	}
	defer stream.Close()
	r, err := stream.Request()
	if err != nil {
		return err
	}
	sending, closed := context.WithCancel(ctx)
	defer closed()
	go func() { stream.AwaitClose(); closed() }()
	send(sending, r, stream)
	select { // the server closes first, so that no reset discards what it has not read
	case <-sending.Done():
	case <-time.After(drainTime):
	}
	return nil
}

// drainTime is how long an owner waits for the server to read the end of a download.
const drainTime = time.Minute

// Upload returns the stream of the job that the API client names. It ends with ctx.
func (t *Taker) Upload(ctx context.Context) (*transfer.Stream, error) {
	for begun := time.Now(); ; {
		connect, err := t.take(ctx, briefSeconds)
		_, local := errors.AsType[listenError](err)
		switch {
		case connect != nil:
			return connect(ctx)
		case local, isRefusal(err):
			return nil, err
		case time.Since(begun) > serverTime:
			return nil, errors.New("no API server has the client's connection any more")
		}
		if err := wait.Sleep(ctx, retryPause); err != nil {
			return nil, err
		}
	}
}

var errEarly = errors.New("the API server has answered early, without a transfer")

// take waits for an offer, and accepts it. It returns nil if there is none, or if another owner was first.
func (t *Taker) take(ctx context.Context, seconds int32) (connecting, error) {
	var server atomic.Value
	server.Store("")
	trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { server.Store(c.Conn.RemoteAddr().String()) }}
	r, begun := t.Request, time.Now()
	r.WaitSeconds = seconds
	offer, err := t.claim(httptrace.WithClientTrace(ctx, trace), r)
	if err == nil && offer.TransferID == "" && time.Since(begun) < retryPause {
		err = errEarly
	}
	if err != nil || offer.TransferID == "" {
		return nil, err
	}
	key, err := transfer.NewKey()
	if err != nil {
		return nil, err
	}
	api, _ := server.Load().(string)
	ln, err := t.Listen(append([]string{api}, offer.DaemonAddresses...))
	if err != nil {
		return nil, listenError{err}
	}
	r.WaitSeconds, r.Accept = 0, &openapi.TransferAcceptance{TransferID: offer.TransferID, Address: ln.Addr().String(), Key: key.Name}
	if got, err := t.claim(ctx, r); err != nil || got.TransferID == "" {
		_ = ln.Close() // nothing was accepted
		return nil, err
	}
	return func(ctx context.Context) (*transfer.Stream, error) { return key.Accept(ctx, ln, offer.Key, serverTime) }, nil
}

func (t *Taker) claim(ctx context.Context, r openapi.ClaimTransferRequest) (openapi.TransferClaim, error) {
	ctx = apiclient.WithTimeout(apiclient.Repeatable(ctx), time.Duration(r.WaitSeconds)*time.Second+answerTime)
	got, err := apicall.Answer[openapi.TransferClaim](t.API.ClaimTransferWithResponse(ctx, r))
	if err != nil {
		return openapi.TransferClaim{}, fmt.Errorf("claim a transfer: %w", err)
	}
	return got, nil
}
