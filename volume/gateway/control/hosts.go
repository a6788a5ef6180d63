package control

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway/serving"
	"github.com/gravenio/graven/volume/internal/throttle"
)

// GatewayName is the name by which the control plane knows a volume's gateway from commands that open the volume.
const GatewayName = "volume serve"

// hostsWait is how long a server holds the request for a change.
const hostsWait = 20 * time.Second

// Hosts implements serving.Control with the API.
type Hosts struct {
	API                  *openapi.ClientWithResponses
	VolumeID, Name, Host string
}

var _ serving.Control = Hosts{}

// Hosts implements serving.Control.
func (h Hosts) Hosts(ctx context.Context, known string) (*serving.State, error) {
	if known != "" {
		ctx = apiclient.WithTimeout(ctx, hostsWait+answerTime)
	}
	rsp, err := h.API.GetVolumeHostsWithResponse(ctx, h.VolumeID, &openapi.GetVolumeHostsParams{Known: known})
	if err := h.check(rsp, err); err != nil {
		return nil, err
	}
	now := rsp.JSON200
	if now == nil {
		return nil, fmt.Errorf("hosts of volume %s: the server answered %s without a body", h.Name, rsp.Status())
	}
	s := &serving.State{Version: now.Version, Generation: uint64(now.Generation), Peers: map[string]serving.Peer{}, Size: uint64(now.SizeBytes)}
	s.List, s.Rewritten, s.Tenure = hostlist.List{Entries: entries(now.Hosts), Last: now.LastHost}, now.Rewritten, tenureOf(now.Tenure)
	s.Limits = throttle.Limits{
		IOPS: now.Limits.IOPS, BytesPerSecond: now.Limits.BytesPerSecond,
		Burst: time.Duration(now.Limits.BurstSeconds * float64(time.Second)),
	}
	s.Compress = now.Compress
	for _, e := range now.Hosts {
		s.Peers[e.Host] = serving.Peer{Address: e.Address, Key: e.Key}
	}
	if w := now.Writer; w != nil && w.Name == GatewayName {
		if s.Writer = w.Host; w.Host == h.Host && int(w.PID) == os.Getpid() {
			s.Own = w.WriterID
		}
	}
	return s, nil
}

func tenureOf(t *openapi.Tenure) hostlist.Tenure {
	if t == nil {
		return hostlist.Tenure{}
	}
	return hostlist.Tenure{Holder: t.Holder, Epoch: uint64(t.Epoch), Restored: t.Restored}
}

// Enter implements serving.Control.
func (h Hosts) Enter(ctx context.Context, wanted bool, replaces string) error {
	return h.list(ctx, openapi.ListHostRequest{Action: openapi.HostEnter, Wanted: wanted, Replaces: replaces})
}

// Join implements serving.Control.
func (h Hosts) Join(ctx context.Context) error {
	return h.list(ctx, openapi.ListHostRequest{Action: openapi.HostJoin, Pin: true})
}

// TakeOver implements serving.Control.
func (h Hosts) TakeOver(ctx context.Context) error {
	return h.list(ctx, openapi.ListHostRequest{Action: openapi.HostTakeover})
}

func (h Hosts) list(ctx context.Context, r openapi.ListHostRequest) error {
	r.EntryID, r.Host, r.ClientLevel = uuid.NewString(), h.Host, release.ClientLevel
	rsp, err := h.API.ListHostWithResponse(apiclient.Repeatable(ctx), h.VolumeID, r)
	return h.check(rsp, err)
}

// Announce implements serving.Control.
func (h Hosts) Announce(ctx context.Context, entry string, p serving.Peer) error {
	rsp, err := h.API.AnnounceGatewayWithResponse(ctx, h.VolumeID, entry, openapi.AnnounceGatewayRequest{Address: p.Address, Key: p.Key, ClientLevel: release.ClientLevel})
	return h.check(rsp, err)
}

// Keep implements serving.Control.
func (h Hosts) Keep(ctx context.Context, entry string) error {
	rsp, err := h.API.AnnounceGatewayWithResponse(ctx, h.VolumeID, entry, openapi.AnnounceGatewayRequest{Ending: true})
	return h.check(rsp, err)
}

// check returns the error of a call, as package serving knows it.
func (h Hosts) check(rsp openapi.Response, err error) error {
	if err == nil {
		err = openapi.Check(rsp)
	}
	p, ok := errors.AsType[*openapi.ProblemError](err)
	switch {
	case ok && p.Problem.Type == openapi.ProblemOtherHost:
		return otherHost(fmt.Sprintf("%s; if it no longer runs there, `graven volume takeover %s` brings it to host %s", p.Problem.Detail, h.Name, h.Host))
	case ok && p.Problem.Type == openapi.ProblemNotFound:
		return fmt.Errorf("volume %s: %w", h.Name, serving.ErrGone)
	}
	return err
}

// otherHost is serving.ErrElsewhere with a text for the user.
type otherHost string

func (e otherHost) Error() string      { return string(e) }
func (otherHost) Is(target error) bool { return target == serving.ErrElsewhere }
