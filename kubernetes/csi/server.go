package csi

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

const (
	// Name is the driver's name in Kubernetes.
	Name = kube.Driver

	clusterKey = kube.ClusterLabel // of the topology
	nodePrefix = "host/"
	callTime   = 10 * time.Minute // that a call may take
)

// ErrInvalid marks the error of a command whose arguments are wrong.
var ErrInvalid = errors.New("invalid argument")

// Options say what to serve.
type Options struct {
	Version    string
	Controller *Controller // or nil
	Node       *Node       // or nil
	Logger     *slog.Logger
}

type server struct {
	spec.UnimplementedIdentityServer
	Options
	busy sync.Map // of volumes
}

// Serve answers calls until ctx ends. It ends those that run then.
func Serve(ctx context.Context, ln net.Listener, o Options) error {
	s := &server{Options: o}
	g := grpc.NewServer(grpc.WaitForHandlers(true),
		grpc.UnaryInterceptor(func(_ context.Context, req any, info *grpc.UnaryServerInfo, f grpc.UnaryHandler) (any, error) {
			return s.call(ctx, req, path.Base(info.FullMethod), f)
		}))
	spec.RegisterIdentityServer(g, s)
	if o.Controller != nil {
		spec.RegisterControllerServer(g, o.Controller)
		spec.RegisterSnapshotMetadataServer(g, &metadata{c: o.Controller})
		spec.RegisterGroupControllerServer(g, &groups{c: o.Controller})
	}
	if o.Node != nil {
		spec.RegisterNodeServer(g, o.Node)
	}
	defer g.Stop()
	defer context.AfterFunc(ctx, g.Stop)()
	if err := g.Serve(ln); ctx.Err() == nil {
		return err
	}
	return nil
}

func (s *server) call(ctx context.Context, req any, method string, f grpc.UnaryHandler) (any, error) {
	subjects := changedBy(req)
	for _, subject := range subjects {
		if _, busy := s.busy.LoadOrStore(subject, true); busy {
			return nil, status.Errorf(codes.Aborted, "another call for %s is running", subject)
		}
		defer s.busy.Delete(subject)
	}
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	answer, err := f(ctx, req)
	if err != nil {
		s.Logger.Warn("a call has failed", "call", method, "for", strings.Join(subjects, ", "), "err", err)
	} else if len(subjects) > 0 {
		s.Logger.Info("done", "call", method, "for", strings.Join(subjects, ", "))
	}
	return answer, withCode(err)
}

// changedBy names what a call changes.
func changedBy(req any) []string {
	switch r := req.(type) {
	case *spec.NodeGetVolumeStatsRequest, *spec.ValidateVolumeCapabilitiesRequest:
	case *spec.CreateVolumeRequest:
		if from := r.GetVolumeContentSource().GetVolume(); from != nil {
			return []string{"volume " + nameFor(r), "volume " + from.GetVolumeId()}
		}
		return []string{"volume " + nameFor(r)}
	case *spec.CreateSnapshotRequest:
		return []string{"volume " + r.GetSourceVolumeId(), "snapshot " + r.GetName()}
	case *spec.DeleteSnapshotRequest:
		return []string{"snapshot " + r.GetSnapshotId()}
	case *spec.CreateVolumeGroupSnapshotRequest:
		all := []string{"group snapshot " + groupID(r.GetName(), r.GetSourceVolumeIds())}
		for _, volume := range slices.Compact(slices.Sorted(slices.Values(r.GetSourceVolumeIds()))) {
			all = append(all, "volume "+volume)
		}
		return all
	case *spec.DeleteVolumeGroupSnapshotRequest:
		return []string{"group snapshot " + r.GetGroupSnapshotId()}
	case interface{ GetVolumeId() string }:
		return []string{"volume " + r.GetVolumeId()}
	}
	return nil
}

// withCode gives an error the code of gRPC by which Kubernetes decides what to do.
func withCode(err error) error {
	if _, has := status.FromError(err); has {
		return err
	}
	code := codes.Internal
	if errors.Is(err, ErrInvalid) || fault.Declares(err, manage.ErrInvalid) {
		code = codes.InvalidArgument
	}
	for problem, c := range map[openapi.ProblemType]codes.Code{
		openapi.ProblemNotFound: codes.NotFound, openapi.ProblemNoPlacement: codes.ResourceExhausted, openapi.ProblemUnavailable: codes.Unavailable,
		openapi.ProblemLogInUse: codes.FailedPrecondition, openapi.ProblemOtherHost: codes.FailedPrecondition, openapi.ProblemNameTaken: codes.FailedPrecondition,
		openapi.ProblemNotServed: codes.Unavailable, openapi.ProblemUnauthenticated: codes.Unauthenticated,
		openapi.ProblemForbidden: codes.PermissionDenied, openapi.ProblemForeignLog: codes.PermissionDenied,
		openapi.ProblemInvalidRequest: codes.InvalidArgument, openapi.ProblemJobConflict: codes.Aborted, openapi.ProblemStoreFull: codes.ResourceExhausted,
		openapi.ProblemJobExpired: codes.Unavailable, openapi.ProblemOutcomeUnknown: codes.Unavailable, openapi.ProblemRateLimited: codes.Unavailable,
		openapi.ProblemStoreUnreachable: codes.Unavailable, openapi.ProblemTransferFailed: codes.Unavailable,
		openapi.ProblemQuotaExceeded: codes.ResourceExhausted,
	} {
		if openapi.IsProblem(err, problem) {
			code = c
		}
	}
	return status.Error(code, err.Error())
}

// need refuses a call that lacks a field. Names and values alternate.
func need(fields ...string) error {
	for i := 0; i < len(fields); i += 2 {
		if fields[i+1] == "" {
			return status.Errorf(codes.InvalidArgument, "%s is missing", fields[i])
		}
	}
	return nil
}

// checkCapabilities refuses ways to use a volume that the driver does not have.
func checkCapabilities(handle string, all ...*spec.VolumeCapability) error {
	if len(all) == 0 {
		return status.Error(codes.InvalidArgument, "volume_capabilities is missing")
	}
	for _, c := range all {
		mode, fs := c.GetAccessMode().GetMode(), c.GetMount().GetFsType()
		switch {
		case c.GetAccessType() == nil || mode == spec.VolumeCapability_AccessMode_UNKNOWN:
			return status.Error(codes.InvalidArgument, "a volume capability with its type and mode is missing")
		case mode == spec.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY,
			mode == spec.VolumeCapability_AccessMode_MULTI_NODE_SINGLE_WRITER:
			return status.Errorf(codes.InvalidArgument,
				"the access mode is %v: use ReadWriteOnce or ReadWriteMany", mode)
		case fs != "" && fs != "ext4" && fs != "xfs":
			return status.Errorf(codes.InvalidArgument, "the file system is %.40q: must be ext4 or xfs", fs)
		}
		if err := checkShare(handle, c); err != nil {
			return err
		}
	}
	return nil
}

func migrates(c *spec.VolumeCapability) bool {
	return c.GetAccessMode().GetMode() == spec.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER
}

func topologyOf(cluster string) *spec.Topology {
	return &spec.Topology{Segments: map[string]string{clusterKey: cluster}}
}

func (s *server) GetPluginInfo(context.Context, *spec.GetPluginInfoRequest) (*spec.GetPluginInfoResponse, error) {
	return &spec.GetPluginInfoResponse{Name: Name, VendorVersion: s.Version}, nil
}

func (s *server) GetPluginCapabilities(context.Context, *spec.GetPluginCapabilitiesRequest) (*spec.GetPluginCapabilitiesResponse, error) {
	all := []*spec.PluginCapability{{Type: &spec.PluginCapability_VolumeExpansion_{
		VolumeExpansion: &spec.PluginCapability_VolumeExpansion{Type: spec.PluginCapability_VolumeExpansion_ONLINE},
	}}}
	services := []spec.PluginCapability_Service_Type{
		spec.PluginCapability_Service_CONTROLLER_SERVICE, spec.PluginCapability_Service_VOLUME_ACCESSIBILITY_CONSTRAINTS, spec.PluginCapability_Service_SNAPSHOT_METADATA_SERVICE,
		spec.PluginCapability_Service_GROUP_CONTROLLER_SERVICE,
	}
	for _, t := range services {
		all = append(all, &spec.PluginCapability{Type: &spec.PluginCapability_Service_{Service: &spec.PluginCapability_Service{Type: t}}})
	}
	return &spec.GetPluginCapabilitiesResponse{Capabilities: all}, nil
}

// Probe does not ask the control plane: a restart of the driver would not bring that back.
func (s *server) Probe(context.Context, *spec.ProbeRequest) (*spec.ProbeResponse, error) {
	return &spec.ProbeResponse{}, nil
}
