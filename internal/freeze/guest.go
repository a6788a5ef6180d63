package freeze

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

// DefaultSocket is where the package's freezer listens. Below /run, graven-NAME belongs to volumes.
const DefaultSocket = "/run/graven_freezer.sock"

// The words of the protocol.
const (
	sayFreeze, sayCheck, sayThaw = "freeze ", "check", "thaw"
	answerOK, answerError        = "ok", "error "
	maxLine                      = 1024
)

var (
	errNotFrozen = errors.New("the guest is no longer frozen")
	errPending   = errors.New("the hook has not answered yet")
	errStopped   = errors.New("the freezer has stopped")
)

// Guest is the guest of a volume, as its gateway sees it.
type Guest struct {
	Socket, Volume string

	conn    net.Conn // nil without a freeze
	answers *bufio.Reader
	purpose string // of the freeze
	asked   bool   // the answer to the freeze is outstanding
}

// Freeze returns when the guest is frozen. If ctx ends, the freeze goes on, and a call with the same purpose waits for
// it again.
func (g *Guest) Freeze(ctx context.Context, purpose string) error {
	if g.conn == nil || g.purpose != purpose {
		if err := g.connect(ctx); err != nil {
			return err
		}
		g.purpose, g.asked = purpose, true
		if _, err := fmt.Fprintln(g.conn, sayFreeze+g.Volume); err != nil {
			g.Close()
			return err
		}
	}
	if !g.asked {
		return g.Check(ctx)
	}
	err := g.answer(ctx)
	g.asked = errors.Is(err, errPending)
	return err
}

func (g *Guest) connect(ctx context.Context) error {
	if g.Close(); g.Socket == "" {
		return errors.New("it has no freezer; the gateway of a published volume does not run on the guest's host")
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", g.Socket)
	if err != nil {
		return fmt.Errorf("%w; run `systemctl start graven-freezer.socket` on its host", err)
	}
	g.conn, g.answers = conn, bufio.NewReaderSize(conn, maxLine)
	return nil
}

// Check returns an error unless the guest has been frozen since Freeze returned.
func (g *Guest) Check(ctx context.Context) error {
	if g.conn == nil || g.asked {
		return errNotFrozen
	}
	err := g.ask(ctx, sayCheck)
	if errors.Is(err, errPending) { // the next request would get this answer
		g.Close()
	}
	return err
}

// Thaw ends the freeze, if there is one. After an error, the guest may still be frozen, and the freezer goes on
// trying. The caller must then call await, from any goroutine, which returns nil when the guest is thawed.
func (g *Guest) Thaw(ctx context.Context) (await func(context.Context) error, _ error) {
	ending := *g
	if g.conn = nil; ending.conn == nil || ending.asked {
		ending.Close()
		return nil, nil
	}
	err := ending.ask(ctx, sayThaw)
	if err == nil || errors.Is(err, errStopped) { // the next freezer thaws the guest
		ending.Close()
		return nil, nil
	}
	return func(ctx context.Context) error {
		defer ending.Close()
		for {
			if err := ending.answer(ctx); err == nil || errors.Is(err, errStopped) || errors.Is(err, errPending) {
				return err
			}
		}
	}, err
}

// Close ends the freeze, and does not wait.
func (g *Guest) Close() {
	if g.conn != nil {
		_ = g.conn.Close() // nothing is unsent
	}
	g.conn = nil
}

func (g *Guest) ask(ctx context.Context, line string) error {
	if _, err := fmt.Fprintln(g.conn, line); err != nil {
		return fmt.Errorf("%w: %w", errStopped, err)
	}
	return g.answer(ctx)
}

func (g *Guest) answer(ctx context.Context) error {
	conn, interrupted := g.conn, make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		_ = conn.SetReadDeadline(time.Unix(1, 0)) // it fails only after Close
		close(interrupted)
	})
	line, err := g.answers.ReadSlice('\n')
	if !stop() {
		<-interrupted
		_ = conn.SetReadDeadline(time.Time{})
	}
	switch text := strings.TrimSpace(string(line)); {
	case err != nil && ctx.Err() != nil:
		return errPending
	case err != nil:
		return fmt.Errorf("%w: %w", errStopped, err)
	case text != answerOK:
		return errors.New(strings.TrimPrefix(text, answerError))
	}
	return nil
}
