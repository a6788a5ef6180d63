package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// A restore that can't give a volume its former log gives it one with these defaults.
const usualReplicas, usualLog = 3, 256 << 20

// checkRoom refuses a cluster that is certain to be too small, before hours of copying find that out. A host that is
// down counts: a new volume reserves a replica there, and needs only its ack quorum at once.
func (r *restoreOfMany) checkRoom(ctx context.Context) error {
	status, err := apicall.Answer[openapi.Status](r.api.GetStatusWithResponse(ctx))
	if err != nil {
		return err
	}
	space, err := apicall.Answer[openapi.Space](r.api.GetSpaceWithResponse(ctx))
	if err != nil {
		return err
	}
	var replicas int32
	var logs int64
	data := dataToRestore{space: space, room: space.UsableBytes}
	for _, it := range r.planned.items {
		if !it.isPlanned() || it.InPlace || it.JobID != "" {
			continue
		}
		former := cmp.Or(it.Backup.Spec, &openapi.VolumeSpec{})
		n := cmp.Or(r.request.Replicas, min(cmp.Or(former.Replicas, usualReplicas), usualReplicas))
		size := cmp.Or(r.request.LogCapacityBytes, min(cmp.Or(former.LogCapacityBytes, usualLog), usualLog))
		logs += size * int64(min(int(n), status.Daemons.Up))
		replicas = max(replicas, n)
		data.add(it.Backup.DataBytes, int(cmp.Or(r.request.Copies, former.Copies)), r.compresses(former))
	}
	hosts, quorum := status.Daemons.Up+status.Daemons.Down, cmp.Or(r.request.AckQuorum, replicas/2+1)

	first := &openapi.ListVolumesParams{Limit: new(int32(1))}
	list, err := apicall.Answer[openapi.VolumeList](r.api.ListVolumesWithResponse(ctx, first))
	if err != nil {
		return err
	}
	const fewer = "or restore fewer volumes, with --of-together, --of-owner or --newer-than; nothing was changed"
	switch store := cmp.Or(r.request.Store, list.DefaultStore); {
	case replicas == 0:
	case int(replicas) > hosts:
		return fault.WithHint(fmt.Errorf("the volumes need %d hosts, and the cluster has %d", replicas, hosts),
			"add hosts, or lower --replicas; nothing was changed")
	case int(quorum) > status.Daemons.Up:
		return fault.WithHint(fmt.Errorf("the volumes need %d hosts that are up, and %d of %d are down", quorum,
			status.Daemons.Down, hosts), "start the hosts that `graven daemon ls` shows as down; nothing was changed")
	case logs > status.Bytes.Free:
		return fault.WithHint(fmt.Errorf("the volumes' logs need %s, and the pools have room for %s", words.Size(logs),
			words.Size(status.Bytes.Free)), "add hosts, lower --capacity, "+fewer)
	case store == "":
		return fault.WithHint(errors.New("the cluster has no store for the volumes: store disks need two hosts"),
			"add a host with a store disk, or name a folder or a bucket with --store; nothing was changed")
	case store == apicall.ClusterStore && status.Daemons.Down == 0:
		return fault.WithHint(data.check(r.App), "add disks, name another --store, "+fewer)
	}
	return nil
}

// dataToRestore compares the volumes' data with the store disks.
type dataToRestore struct {
	space openapi.Space
	// room is the most that can fit. The usable space assumes the cluster's default number of copies.
	room int64
	// How well a volume compresses is unknown, so only the plain volumes are certain to need their room.
	all, plain int64
	withCopies int64
}

// add counts a volume. Its copies are 0 for the cluster's default.
func (d *dataToRestore) add(bytes int64, copies int, isCompressed bool) {
	d.all += bytes
	if !isCompressed {
		d.plain += bytes
	}

	copies = cmp.Or(copies, d.space.Copies)
	d.withCopies += bytes * int64(copies)
	if copies < d.space.Copies {
		d.room = max(d.room, d.space.FreeBytes/int64(copies))
	}
}

// check fails if the data can't fit, and warns if it may not. A volume that had more copies than the cluster has hosts
// with store disks gets fewer, so these copies are no certain lack.
func (d *dataToRestore) check(a *ui.App) error {
	lack := fmt.Errorf("the volumes have %s of data, and the store disks have room for %s", words.Size(d.all),
		words.Size(d.room))
	switch {
	case d.plain > d.room:
		return lack
	case d.all > d.room:
		ui.Note(a.Err, "warning: %v, so they fit only if they compress well enough", lack)
	case d.withCopies > d.room*int64(d.space.Copies):
		ui.Note(a.Err, "warning: %v with %d copies, so they may fit only with fewer copies than planned: restore "+
			"them with --copies %[2]d", lack, d.space.Copies)
	}
	return nil
}

// compresses reports whether a volume with these former options is restored with compression.
func (r *restoreOfMany) compresses(former *openapi.VolumeSpec) bool {
	given := spec.Of(&r.request)
	inherited := spec.Without(spec.Inheritable(*former, given), r.request.Without...)
	isEncrypted := given.MasterKey != "" || *cmp.Or(given.Encrypt, former.Encrypt, new(false))
	return !isEncrypted && *cmp.Or(given.Compress, inherited.Compress, new(false))
}
