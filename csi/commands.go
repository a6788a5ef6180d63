package csi

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// commands implements volumes with the deprecated Controller.Run.
type commands func(ctx context.Context, args ...string) error

func (run commands) create(ctx context.Context, name string, size int64, from manage.SnapshotName, class map[string]string) ([]string, error) {
	args := []string{"create", name, "--size=" + strconv.FormatInt(size, 10)}
	for _, key := range slices.Sorted(maps.Keys(class)) {
		args = append(args, "--"+key+"="+class[key])
	}
	if from != (manage.SnapshotName{}) {
		args = append(args, "--from="+from.String())
	}
	return nil, run(ctx, args...)
}

func (run commands) resize(ctx context.Context, id string, size int64) error {
	return run(ctx, "resize", id, strconv.FormatInt(size, 10))
}

func (run commands) empty(ctx context.Context, id string) error {
	return run(ctx, "resize", id, strconv.Itoa(blockSize), "--shrink", "--yes")
}

func (run commands) rename(ctx context.Context, id, name string) error {
	return run(ctx, "rename", id, name)
}

func (run commands) delete(ctx context.Context, id string, withSnapshots bool) error {
	if withSnapshots {
		return run(ctx, "rm", id, "--yes", "--snapshots")
	}
	return run(ctx, "rm", id, "--yes")
}

func (run commands) createSnapshot(ctx context.Context, name manage.SnapshotName) error {
	return run(ctx, "snapshot", "create", name.String())
}

func (run commands) deleteSnapshot(ctx context.Context, name manage.SnapshotName) error {
	return run(ctx, "snapshot", "rm", name.String())
}

func (run commands) addHost(ctx context.Context, id, host string, action openapi.HostAction) error {
	if action == openapi.HostJoin {
		return run(ctx, "join", id, "--hostname="+host)
	}
	return run(ctx, "takeover", id, "--hostname="+host)
}

func (run commands) removeHost(ctx context.Context, id, entryID string) error {
	return run(ctx, "release", id, "--entry="+entryID)
}
