package freeze

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"golang.org/x/net/netutil"

	"github.com/gravenio/graven/internal/words"
)

const (
	// MaxFrozen is the longest time from a freeze to the beginning of its thaw. Windows thaws by itself after 10 s,
	// which begin before the hook ends. The thaw must reach it earlier, or it can't confirm that the freeze has lasted.
	MaxFrozen = 7 * time.Second
	// ThawTime is the longest time until a thaw is answered: the other volumes' snapshots, and two runs of the hook.
	ThawTime = MaxFrozen + 2*HookTime + 5*time.Second
	// A connection lasts at most sessionTime, unless it waits for a thaw.
	sessionTime = 2 * time.Minute
	maxSessions = 1024
)

// Freezer freezes and thaws the guests of a host for their gateways.
type Freezer struct {
	// Hooks is the folder of the hooks, and State that of the notes about frozen guests.
	Hooks, State string
	Logger       *slog.Logger

	hookTime, maxFrozen time.Duration // replace the constants in tests

	running sync.WaitGroup
	mu      sync.Mutex
	freezes map[subject]*freeze
}

// Serve first thaws the guests that an earlier freezer has left, and then answers gateways until ctx ends. Before it
// returns, it tries once to thaw each frozen guest.
func (f *Freezer) Serve(ctx context.Context, ln net.Listener) error {
	f.freezes = map[subject]*freeze{}
	ctx, cancel := context.WithCancel(ctx)
	defer f.running.Wait()
	defer cancel()
	context.AfterFunc(ctx, func() { _ = ln.Close() }) // Accept reports it
	if err := f.thawLeftovers(ctx); err != nil {
		return err
	}
	for limited := netutil.LimitListener(ln, maxSessions); ; {
		conn, err := limited.Accept()
		if err != nil && ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		f.running.Go(func() { f.serve(ctx, conn) })
	}
}

// serve answers one gateway.
func (f *Freezer) serve(ctx context.Context, conn net.Conn) {
	session, cancel := context.WithCancel(ctx)
	defer cancel()
	timeout := time.AfterFunc(sessionTime, cancel)
	defer timeout.Stop()
	context.AfterFunc(session, func() { _ = conn.Close() }) // it ends the reads
	lines := bufio.NewScanner(conn)
	lines.Buffer(nil, maxLine)
	lines.Scan()
	if volume, ok := strings.CutPrefix(lines.Text(), sayWatch); ok {
		timeout.Stop()
		f.running.Go(func() { lines.Scan(); cancel() }) // it returns when the gateway has left
		f.watch(session, conn, volume)
		return
	}
	volume, ok := strings.CutPrefix(lines.Text(), sayFreeze)
	if !ok {
		return
	}
	s, err := f.find(session, volume)
	if err == nil {
		// The search takes seconds. If the gateway has left meanwhile, no watch would learn of a thaw that fails.
		_, err = conn.Write(nil)
	}
	var z *freeze
	if err == nil {
		z, err = f.join(ctx, s, volume)
	}
	if err != nil {
		f.Logger.Warn("can't freeze a guest", "volume", volume, "err", err)
		if reply(conn, err); lines.Scan() && lines.Text() == sayThaw {
			reply(conn, nil)
		}
		return
	}

	leave := sync.OnceFunc(func() { f.leave(z) })
	defer leave()
	<-z.frozen
	reply(conn, z.freezeError)
	for lines.Scan() && lines.Text() == sayCheck {
		reply(conn, f.check(z))
	}
	if lines.Text() != sayThaw {
		return
	}

	// Each gateway waits for the thaw, not only the last: their snapshots may belong to different jobs.
	timeout.Stop()
	leave()
	if !z.awaitThaw(ctx, conn) {
		return
	}
	if z.hasLapsed {
		reply(conn, fmt.Errorf("guest %s %s", z.Name, textLapsed))
	}
	reply(conn, nil)
}

// watch answers when a volume's guest is not frozen.
func (f *Freezer) watch(ctx context.Context, conn net.Conn, volume string) {
	if z := f.freezeOf(volume); z == nil || z.awaitThaw(ctx, conn) {
		reply(conn, nil)
	}
}

// awaitThaw sends the error of the first attempts to thaw, if they fail. It reports whether the guest is thawed.
func (z *freeze) awaitThaw(ctx context.Context, conn net.Conn) bool {
	select {
	case <-z.tried:
	case <-ctx.Done():
		return false
	}
	if z.thawError != nil {
		reply(conn, z.thawError)
	}
	select {
	case <-z.thawed:
		return true
	case <-ctx.Done():
		return false
	}
}

func reply(conn net.Conn, err error) {
	text := answerOK
	if err != nil {
		text = answerError + words.Clip(strings.Join(strings.Fields(err.Error()), " "), maxLine/2)
	}
	_, _ = fmt.Fprintln(conn, text) // the next read fails, too
}

func (f *Freezer) frozenTime() time.Duration { return cmp.Or(f.maxFrozen, MaxFrozen) }
