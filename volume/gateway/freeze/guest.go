package freeze

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

// DefaultSocket is where the package's freezer listens. Below /run, graven-NAME belongs to volumes.
const DefaultSocket = "/run/graven_freezer.sock"

// The words of the protocol.
const (
	sayFreeze, sayCheck, sayThaw = "freeze ", "check", "thaw"
	sayWatch                     = "watch "
	answerOK, answerError        = "ok", "error "
	maxLine                      = 1024
)

// These are parts of errors that arrive only as text, through processes of any release.
const (
	textExempt = "is not frozen, because its kind or its settings exempt it"
	textLapsed = "had thawed by itself, as Windows does after 10 s"
)

// IsExempt reports whether the error of a freeze says that the guest shall not be frozen.
func IsExempt(text string) bool { return strings.Contains(text, textExempt) }

// HasLapsed reports whether the error of a thaw says that the guest had ended the freeze by itself.
func HasLapsed(text string) bool { return strings.Contains(text, textLapsed) }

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
	// isThawing says that the answer to the thaw is outstanding, and thawError is that answer.
	isThawing bool
	thawError error
}

// Freeze returns when the guest is frozen. If ctx ends, the freeze goes on, and a call with the same purpose waits for
// it again.
func (g *Guest) Freeze(ctx context.Context, purpose string) error {
	if g.conn == nil || g.purpose != purpose || g.isThawing {
		g.thawError = nil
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
	if g.conn == nil || g.asked || g.isThawing {
		return errNotFrozen
	}
	err := g.ask(ctx, sayCheck)
	if errors.Is(err, errPending) { // the next request would get this answer
		g.Close()
	}
	return err
}

// Thaw ends the freeze, if there is one. After an error, the guest may still be frozen, and the freezer goes on
// trying; see [Watch]. If ctx ends, the next call waits again. All later calls repeat the answer, because only the
// answer says whether the freeze has lasted.
func (g *Guest) Thaw(ctx context.Context) error {
	switch {
	case g.conn == nil || g.asked:
	case g.isThawing:
		g.thawError = g.answer(ctx)
	default:
		g.thawError = g.ask(ctx, sayThaw)
	}
	if g.isThawing = errors.Is(g.thawError, errPending); !g.isThawing {
		g.Close()
	}
	return g.thawError
}

// Failure returns the error of the last thaw if the guest may have stayed frozen.
func (g *Guest) Failure() error {
	if g.thawError == nil || g.isThawing || HasLapsed(g.thawError.Error()) {
		return nil
	}
	return g.thawError
}

// Watch returns nil when a volume's guest is not frozen. Until then, it calls failed with the errors of the thaw. It
// outlasts the freezer, whose successor knows the guest from its note. If no freezer answers, failed gets the last
// known error, if there is one.
func Watch(ctx context.Context, socket, volume string, known error, failed func(error)) error {
	if socket == "" {
		return nil
	}
	g := &Guest{Socket: socket}
	defer g.Close()
	for pauses := wait.Backoff(firstPause, maxPause); ; {
		if g.connect(ctx) == nil {
			err := g.ask(ctx, sayWatch+volume)
			for ; err != nil && !errors.Is(err, errStopped) && !errors.Is(err, errPending); err = g.answer(ctx) {
				known = nil
				failed(err)
			}
			if err == nil {
				return nil
			}
		}
		if known != nil && ctx.Err() == nil {
			failed(known)
			known = nil
		}
		if err := wait.Sleep(ctx, pauses.NextBackOff()); err != nil {
			return err
		}
	}
}

// Close ends the freeze, and does not wait.
func (g *Guest) Close() {
	if g.conn != nil {
		_ = g.conn.Close() // nothing is unsent
	}
	if g.isThawing {
		g.thawError = nil // no answer will come
	}
	g.conn, g.isThawing = nil, false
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
