package supervisor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"path"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/gravenio/graven/cluster/systemctl"
)

const maxRequest = 4 << 10

func (s *supervisor) answer(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	var r systemctl.Request
	err := json.NewDecoder(io.LimitReader(conn, maxRequest)).Decode(&r)
	if err == nil {
		err = s.do(ctx, r)
	}
	var failure string
	if err != nil {
		failure = fmt.Sprintf("%.20s: %v", r.Verb, err)
	}
	_ = json.NewEncoder(conn).Encode(failure) // the caller has gone
}

func (s *supervisor) do(ctx context.Context, r systemctl.Request) error {
	if r.Verb == "daemon-reload" { // each start reads its unit
		return nil
	}
	if r.Verb == "stop" && strings.ContainsAny(r.Unit, "*?") {
		return s.stopMatching(ctx, r)
	}
	if _, err := readUnit(s.Root, r.Unit); err != nil {
		return err
	}
	outcome, err := s.change(r)
	if outcome == nil || slices.Contains(r.Flags, "--no-block") {
		return err
	}
	return outcome(ctx)
}

// stopMatching stops the started units that match a pattern, all at once.
func (s *supervisor) stopMatching(ctx context.Context, r systemctl.Request) error {
	s.mu.Lock()
	names := slices.Collect(maps.Keys(s.services))
	s.mu.Unlock()
	var stops errgroup.Group
	for _, name := range names {
		if matches, _ := path.Match(r.Unit, name); matches { // a malformed pattern matches nothing
			stops.Go(func() error { return s.do(ctx, systemctl.Request{Verb: r.Verb, Unit: name, Flags: r.Flags}) })
		}
	}
	return stops.Wait()
}

// change returns a function that waits for the outcome, or nil.
func (s *supervisor) change(r systemctl.Request) (outcome func(context.Context) error, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	name, now := r.Unit, slices.Contains(r.Flags, "--now")
	switch r.Verb {
	case "is-active":
		if !s.isActive(name) {
			err = errors.New("inactive")
		}
	case "is-enabled":
		if !slices.Contains(s.enabled.all(), name) {
			err = errors.New("disabled")
		}
	case "enable":
		if err = s.enabled.add(name); err == nil && now {
			return s.start(name, nil)
		}
	case "disable":
		if err = s.enabled.remove(name); err == nil && now {
			return s.stop(name)
		}
	case "start":
		return s.start(name, nil)
	case "stop":
		return s.stop(name)
	case "restart":
		s.halt(name)
		return s.start(name, nil)
	default:
		err = errors.New("a pod's supervisor does not know this verb")
	}
	return nil, err
}
