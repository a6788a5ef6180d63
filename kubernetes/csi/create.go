package csi

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// clonePrefix begins the name of a snapshot that is taken only to clone a volume.
const clonePrefix = "csi-clone-"

const (
	// warningsKey has the warnings of a volume's creation in its context, which the PersistentVolume shows.
	warningsKey = Name + "/warnings"
	maxWarnings = 2048 // bytes; the CSI allows 4 KiB for the context
)

// source is what a new volume begins as.
type source struct {
	volume   *openapi.Volume // nil for an empty disk
	snapshot string
	size     int64
	brief    bool // the snapshot is taken for the clone
}

// CreateVolume implements the CSI.
func (c *Controller) CreateVolume(ctx context.Context, r *spec.CreateVolumeRequest) (*spec.CreateVolumeResponse, error) {
	class, err := classOf(r)
	shared, wrongSharing := c.wantsSharing(r)
	name := nameFor(r)
	if err := cmp.Or(need("name", r.GetName()), checkCapabilities(name, r.GetVolumeCapabilities()...), err,
		wrongSharing, c.checkHasShares(name), c.checkTopology(r.GetAccessibilityRequirements())); err != nil {
		return nil, err
	}
	rates, err := firstLimits(r)
	protection, wrongPolicy := c.protectionOf(ctx, r.GetParameters(), r.GetMutableParameters())
	if err := cmp.Or(err, wrongPolicy); err != nil {
		return nil, err
	}
	if asksForTheDefaultPolicy(r) {
		protection.Policies = nil // an empty list would turn the default policy off
	}
	v, err := c.find(ctx, name)
	if err == nil && v != nil && (v.State == openapi.VolumeDeleting || v.ClonedFrom != nil && !v.ClonedFrom.Held) { // an earlier call was cut off
		v, err = nil, c.jobs().delete(ctx, v.VolumeID, false)
	}
	var warnings []string
	isNew := err == nil && v == nil
	if isNew {
		if warnings, err = c.create(ctx, name, r, class); err == nil {
			v, err = c.volume(ctx, name)
		}
	}
	if o, _ := optionsOf(class); err == nil && v.Encryption == nil && o.Encrypts() { // create reports a wrong class
		err = status.Errorf(codes.AlreadyExists, "volume %s exists, and is not encrypted", v.Name)
	}
	if err == nil {
		err = c.complete(ctx, v, r)
	}
	if err == nil {
		err = c.settle(ctx, v, isNew, rates, protection)
	}
	if err == nil {
		err = c.noteClaim(ctx, v, r)
	}
	if err == nil && shared {
		_, err = c.Volumes.Publish(ctx, v.VolumeID, manage.PublishOptions{Shared: &shared})
	}
	if err != nil {
		return nil, err
	}
	if !isNew && v.HostRisk != "" { // the answer of the call that has created the volume was lost
		warnings = append(warnings, fmt.Sprintf("volume %s: %s", v.Name, v.HostRisk))
	}
	bandwidth := cmp.Or(r.GetMutableParameters()["bandwidth"], r.GetParameters()["bandwidth"])
	if note := words.RateNote(bandwidth); note != "" {
		warnings = append(warnings, "the bandwidth "+note)
	}
	made := c.describe(v)
	made.ContentSource = r.GetVolumeContentSource()
	if text := strings.Join(warnings, "; "); text != "" {
		made.VolumeContext = map[string]string{warningsKey: words.Clip(text, maxWarnings)}
	}
	return &spec.CreateVolumeResponse{Volume: made}, nil
}

// settle gives a volume its limits and policies, also if an earlier call was cut off. If they are refused, it deletes a
// new volume, because Kubernetes does not ask for that after a final error.
func (c *Controller) settle(
	ctx context.Context, v *openapi.Volume, isNew bool, rates limits.Change, protection openapi.SetProtectionRequest,
) error {
	err := c.modify(ctx, v, rates, protection)
	if isNew && (openapi.IsProblem(err, openapi.ProblemInvalidRequest) ||
		openapi.IsProblem(err, openapi.ProblemForeignLog)) {
		return cmp.Or(c.jobs().delete(ctx, v.VolumeID, false), err)
	}
	return err
}

func (c *Controller) checkTopology(r *spec.TopologyRequirement) error {
	ours := func(t *spec.Topology) bool { return t.GetSegments()[clusterKey] == c.Cluster }
	if len(r.GetRequisite()) > 0 && !slices.ContainsFunc(r.GetRequisite(), ours) {
		return status.Errorf(codes.ResourceExhausted, "none of the nodes has the label %s=%s: give controller and nodes the same --cluster", clusterKey, c.Cluster)
	}
	return nil
}

func cloneSnapshot(clone string) string {
	return fmt.Sprintf("%s%.16x", clonePrefix, sha256.Sum256([]byte(clone)))
}

func (c *Controller) sourceOf(ctx context.Context, name string, from *spec.VolumeContentSource) (source, error) {
	switch {
	case from.GetSnapshot() != nil:
		v, s, err := c.snapshot(ctx, from.GetSnapshot().GetSnapshotId())
		if err != nil {
			return source{}, err
		}
		return source{volume: v, snapshot: s.Name, size: s.SizeBytes}, nil
	case from.GetVolume() != nil:
		v, err := c.volume(ctx, from.GetVolume().GetVolumeId())
		if err != nil {
			return source{}, err
		}
		return source{volume: v, snapshot: cloneSnapshot(name), size: v.SizeBytes, brief: true}, nil
	}
	return source{}, nil
}

// create returns the warnings about the new volume.
func (c *Controller) create(ctx context.Context, name string, r *spec.CreateVolumeRequest, class map[string]string) ([]string, error) {
	from, err := c.sourceOf(ctx, name, r.GetVolumeContentSource())
	if err != nil {
		return nil, err
	}
	size, err := c.sizeFor(r.GetCapacityRange(), from.size)
	if err != nil {
		return nil, err
	}
	for _, want := range r.GetVolumeCapabilities() {
		if size < smallestDisk(fsOf(want)) {
			return nil, tooSmall(codes.OutOfRange, fsOf(want), size)
		}
	}
	var origin manage.SnapshotName
	if from.volume != nil {
		origin = manage.SnapshotName{Volume: from.volume.Name, Snapshot: from.snapshot}
	}
	if from.brief {
		if err := c.removeSnapshot(ctx, from.volume.VolumeID, from.snapshot); err != nil { // of an earlier call
			return nil, err
		}
		if err := c.jobs().createSnapshot(ctx, origin); err != nil {
			return nil, err
		}
	}
	warnings, err := c.createAcrossZones(ctx, name, size, origin, class)
	if err != nil && from.brief { // Kubernetes may not ask again
		_ = c.removeSnapshot(ctx, from.volume.VolumeID, from.snapshot)
	}
	return warnings, err
}

// complete checks that a volume is what a call wants, and does what an earlier call may have left undone.
func (c *Controller) complete(ctx context.Context, v *openapi.Volume, r *spec.CreateVolumeRequest) error {
	from, want, sizes := v.ClonedFrom, r.GetVolumeContentSource(), r.GetCapacityRange()
	switch {
	case (from == nil) != (want == nil),
		want.GetSnapshot() != nil && want.GetSnapshot().GetSnapshotId() != from.VolumeID+"@"+from.Snapshot,
		want.GetVolume() != nil && (from.Snapshot != cloneSnapshot(v.Name) || want.GetVolume().GetVolumeId() != strings.TrimPrefix(from.Volume, deletedPrefix)):
		return status.Errorf(codes.AlreadyExists, "volume %s exists, and has another source", v.Name)
	case from == nil && v.SizeBytes < sizes.GetRequiredBytes(), sizes.GetLimitBytes() > 0 && v.SizeBytes > sizes.GetLimitBytes():
		return status.Errorf(codes.AlreadyExists, "volume %s exists, and has %d bytes", v.Name, v.SizeBytes)
	}
	if v.SizeBytes < sizes.GetRequiredBytes() { // a clone grows after it is made
		size, err := c.sizeFor(sizes, 0)
		if err == nil {
			v.SizeBytes, err = size, c.jobs().resize(ctx, v.VolumeID, size)
		}
		if err != nil {
			return err
		}
	}
	if want.GetVolume() != nil {
		return c.removeSnapshot(ctx, from.VolumeID, from.Snapshot)
	}
	return nil
}
