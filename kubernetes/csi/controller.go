package csi

import (
	"context"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"github.com/google/uuid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/volumes/claim"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// Controller makes volumes and snapshots, and says on which nodes they are.
type Controller struct {
	spec.UnimplementedControllerServer

	API     *openapi.ClientWithResponses
	Cluster string // its name in the topology
	MaxSize int64  // of a volume, in bytes

	// Volumes does the jobs that no gateway or agent can take, and all work while the cluster has no
	// jobs. Logger gets the warnings; slog.Default() if nil.
	Volumes *manage.Manager
	Logger  *slog.Logger

	// Shares lets many nodes write to a file system. If it is nil, the controller refuses that.
	Shares Shares

	// Fence opens and closes a volume's log as the gateway of a listed host would. If it is nil, a node can write until the next one opens the volume.
	// No job can do this: an agent never takes the log from a gateway with a lease, and a gateway gives up its clients only for another host.
	Fence func(ctx context.Context, v *openapi.Volume, host, entryID string) error
	// Changes calls f for the ranges, from an offset on, in which a snapshot may differ from an older one, or from an empty disk if that is "".
	// It is used only if the API can't list these ranges, and may be nil.
	Changes func(ctx context.Context, volumeID, older, newer string, from uint64, f func(off, n uint64) error) error
}

const (
	blockSize     = 4096
	usualSize     = 1 << 30
	deletedPrefix = schedule.DeletedClaimPrefix // of a volume that stays for its snapshots
)

var (
	plainName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,43}$`) // short enough for the prefix, and for the usual socket
	validName = regexp.MustCompile(`^[a-z0-9][a-z0-9._-]{0,62}$`)
)

// volumeName returns Graven's name for one that Kubernetes has chosen, which is usually the same.
func volumeName(name string) string {
	if plainName.MatchString(name) && uuid.Validate(name) != nil && !strings.HasPrefix(name, "csi-") {
		return name
	}
	return fmt.Sprintf("csi-%.16x", sha256.Sum256([]byte(name)))
}

func checked[R openapi.Response](rsp R, err error) (R, error) {
	if err != nil {
		return rsp, status.Error(codes.Unavailable, err.Error())
	}
	return rsp, openapi.Check(rsp)
}

// find returns a volume by its name or UUID, or nil if there is none.
func (c *Controller) find(ctx context.Context, id string) (*openapi.Volume, error) {
	if !validName.MatchString(id) {
		return nil, nil
	}
	rsp, err := checked(c.API.GetVolumeWithResponse(ctx, id))
	if openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return rsp.JSON200, nil
}

// volume is find for one that has to be there.
func (c *Controller) volume(ctx context.Context, id string) (*openapi.Volume, error) {
	v, err := c.find(ctx, id)
	if err == nil && v == nil {
		err = status.Errorf(codes.NotFound, "there is no volume %.130q", id)
	}
	return v, err
}

func (c *Controller) volumes(ctx context.Context) (all []openapi.Volume, err error) {
	for p := (openapi.ListVolumesParams{Limit: new(int32(500))}); ; {
		rsp, err := checked(c.API.ListVolumesWithResponse(ctx, &p))
		if err != nil {
			return nil, err
		}
		if all = append(all, rsp.JSON200.Items...); rsp.JSON200.Continue == "" {
			return all, nil
		}
		p.Continue = &rsp.JSON200.Continue
	}
}

// page returns a page of a list. A token names the last item before it, so items may come and go.
func page[T any](all []T, id func(T) string, token string, most int32) (some []T, next string, err error) {
	last, ok := strings.CutPrefix(token, "after:")
	switch {
	case token != "" && !ok:
		return nil, "", status.Errorf(codes.Aborted, "starting_token is %.130q: begin the list again", token)
	case most < 0:
		return nil, "", status.Errorf(codes.InvalidArgument, "max_entries is %d: must not be negative", most)
	}
	some = slices.DeleteFunc(all, func(item T) bool { return id(item) <= last })
	slices.SortFunc(some, func(a, b T) int { return strings.Compare(id(a), id(b)) })
	if most > 0 && len(some) > int(most) {
		return some[:most], "after:" + id(some[most-1]), nil
	}
	return some, "", nil
}

// sizeFor returns the size of a disk within a range. It has at least the size of its source, or 0.
func (c *Controller) sizeFor(r *spec.CapacityRange, source int64) (int64, error) {
	least, most := r.GetRequiredBytes(), r.GetLimitBytes()
	if least < 0 || most < 0 {
		return 0, status.Errorf(codes.InvalidArgument, "capacity_range is %d to %d bytes: must not be negative", least, most)
	}
	if most == 0 || most > c.MaxSize {
		most = c.MaxSize
	}
	size := (min(least, most+1) + blockSize - 1) / blockSize * blockSize
	if size == 0 {
		if size = source; size == 0 {
			size = min(usualSize, most/blockSize*blockSize)
		}
	}
	if size < max(source, blockSize) || size > most {
		return 0, status.Errorf(codes.OutOfRange, "no disk of %d bytes is possible: it needs a multiple of %d, from %d to %d", least, blockSize, max(source, blockSize), most)
	}
	return size, nil
}

// ControllerGetCapabilities implements the CSI.
func (c *Controller) ControllerGetCapabilities(context.Context, *spec.ControllerGetCapabilitiesRequest) (*spec.ControllerGetCapabilitiesResponse, error) {
	var all []*spec.ControllerServiceCapability
	for _, t := range []spec.ControllerServiceCapability_RPC_Type{
		spec.ControllerServiceCapability_RPC_CREATE_DELETE_VOLUME, spec.ControllerServiceCapability_RPC_PUBLISH_UNPUBLISH_VOLUME,
		spec.ControllerServiceCapability_RPC_LIST_VOLUMES, spec.ControllerServiceCapability_RPC_CREATE_DELETE_SNAPSHOT,
		spec.ControllerServiceCapability_RPC_LIST_SNAPSHOTS, spec.ControllerServiceCapability_RPC_CLONE_VOLUME,
		spec.ControllerServiceCapability_RPC_EXPAND_VOLUME, spec.ControllerServiceCapability_RPC_SINGLE_NODE_MULTI_WRITER,
		spec.ControllerServiceCapability_RPC_GET_CAPACITY, spec.ControllerServiceCapability_RPC_MODIFY_VOLUME,
	} {
		all = append(all, &spec.ControllerServiceCapability{Type: &spec.ControllerServiceCapability_Rpc{Rpc: &spec.ControllerServiceCapability_RPC{Type: t}}})
	}
	return &spec.ControllerGetCapabilitiesResponse{Capabilities: all}, nil
}

// ValidateVolumeCapabilities implements the CSI.
func (c *Controller) ValidateVolumeCapabilities(ctx context.Context, r *spec.ValidateVolumeCapabilitiesRequest) (*spec.ValidateVolumeCapabilitiesResponse, error) {
	if err := need("volume_id", r.GetVolumeId()); err != nil {
		return nil, err
	}
	refused := checkCapabilities(r.GetVolumeId(), r.GetVolumeCapabilities()...)
	if len(r.GetVolumeCapabilities()) == 0 {
		return nil, refused
	}
	if _, err := c.volume(ctx, r.GetVolumeId()); err != nil {
		return nil, err
	}
	if refused != nil {
		return &spec.ValidateVolumeCapabilitiesResponse{Message: status.Convert(refused).Message()}, nil
	}
	return &spec.ValidateVolumeCapabilitiesResponse{Confirmed: &spec.ValidateVolumeCapabilitiesResponse_Confirmed{VolumeCapabilities: r.GetVolumeCapabilities()}}, nil
}

func (c *Controller) describe(v *openapi.Volume) *spec.Volume {
	return &spec.Volume{VolumeId: v.Name, CapacityBytes: v.SizeBytes, AccessibleTopology: []*spec.Topology{topologyOf(c.Cluster)}}
}

// ListVolumes implements the CSI.
func (c *Controller) ListVolumes(ctx context.Context, r *spec.ListVolumesRequest) (*spec.ListVolumesResponse, error) {
	all, err := c.volumes(ctx)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(v openapi.Volume) bool { return strings.HasPrefix(v.Name, deletedPrefix) })
	out := &spec.ListVolumesResponse{}
	all, out.NextToken, err = page(all, func(v openapi.Volume) string { return v.Name }, r.GetStartingToken(), r.GetMaxEntries())
	for i := range all {
		out.Entries = append(out.Entries, &spec.ListVolumesResponse_Entry{Volume: c.describe(&all[i])})
	}
	return out, err
}

// ControllerExpandVolume implements the CSI.
func (c *Controller) ControllerExpandVolume(ctx context.Context, r *spec.ControllerExpandVolumeRequest) (*spec.ControllerExpandVolumeResponse, error) {
	if err := need("volume_id", r.GetVolumeId()); err != nil {
		return nil, err
	}
	if r.GetCapacityRange().GetRequiredBytes() == 0 {
		return nil, need("capacity_range", "")
	}
	size, err := c.sizeFor(r.GetCapacityRange(), 0)
	if err != nil {
		return nil, err
	}
	v, err := c.volume(ctx, claim.VolumeOf(r.GetVolumeId()))
	if err != nil {
		return nil, err
	}
	if size > v.SizeBytes {
		err = c.jobs().resize(ctx, v.VolumeID, size)
	}
	return &spec.ControllerExpandVolumeResponse{
		CapacityBytes: max(size, v.SizeBytes), NodeExpansionRequired: !claim.IsShare(r.GetVolumeId()),
	}, err
}

// DeleteVolume implements the CSI.
func (c *Controller) DeleteVolume(ctx context.Context, r *spec.DeleteVolumeRequest) (*spec.DeleteVolumeResponse, error) {
	if err := need("volume_id", r.GetVolumeId()); err != nil {
		return nil, err
	}
	v, err := c.find(ctx, r.GetVolumeId())
	if err == nil && v != nil {
		err = c.delete(ctx, v)
	}
	if err == nil { // its last snapshot may have gone meanwhile
		err = c.reap(ctx, deletedPrefix+r.GetVolumeId())
	}
	return &spec.DeleteVolumeResponse{}, err
}

func (c *Controller) delete(ctx context.Context, v *openapi.Volume) error {
	if isShared(v) && v.Publication != nil {
		if err := c.unshare(ctx, v); err != nil {
			return err
		}
	} else if hosts := publishedOn(v.Hosts); len(hosts) > 0 {
		return status.Errorf(codes.FailedPrecondition, "volume %s is published to %s", v.Name, strings.Join(hosts, " and "))
	}
	if err := c.reconcile(ctx, v); err != nil {
		return err
	}
	kept, err := c.snapshotsOf(ctx, v)
	if err != nil {
		return err
	}
	if len(kept) > 0 && v.State != openapi.VolumeDeleting {
		return c.jobs().rename(ctx, v.VolumeID, deletedPrefix+v.Name)
	}
	return c.jobs().delete(ctx, v.VolumeID, true)
}

// reap deletes a volume that has stayed only for snapshots, and has none. While it has some, its
// disk is cut to the smallest size, so that the store keeps only what the snapshots need.
func (c *Controller) reap(ctx context.Context, id string) error {
	v, err := c.find(ctx, id)
	if err != nil || v == nil || !strings.HasPrefix(v.Name, deletedPrefix) {
		return err
	}
	if err := c.reconcile(ctx, v); err != nil {
		return err
	}
	switch kept, err := c.snapshotsOf(ctx, v); {
	case err != nil:
		return err
	case len(kept) == 0:
		return c.jobs().delete(ctx, v.VolumeID, true)
	case v.SizeBytes > blockSize && v.State != openapi.VolumeDeleting:
		if err := c.unprotect(ctx, v); err != nil {
			return err
		}
		return c.jobs().empty(ctx, v.VolumeID)
	}
	return nil
}
