package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// A restore that can't give a volume its former log gives it one with these defaults.
const usualReplicas, usualLog = 3, 256 << 20

// newVolumes returns the items for which this run creates a volume.
func (r *restoreOfMany) newVolumes() []*item {
	return slices.DeleteFunc(slices.Clone(r.items), func(it *item) bool {
		return it.State != planned || it.inPlace || it.jobID != ""
	})
}

// checkRoom refuses a cluster that is certain to be too small, before hours of copying find that out.
func (r *restoreOfMany) checkRoom(ctx context.Context) error {
	var replicas int32
	var logs, data int64
	for _, it := range r.newVolumes() {
		former := it.series.spec
		n := cmp.Or(r.request.Replicas, min(cmp.Or(former.Replicas, usualReplicas), usualReplicas))
		logs += int64(n) * cmp.Or(r.request.LogCapacityBytes, min(cmp.Or(former.LogCapacityBytes, usualLog), usualLog))
		replicas, data = max(replicas, n), data+it.Backup.DataBytes
	}
	status, err := apicall.Answer[openapi.Status](r.api.GetStatusWithResponse(ctx))
	if err != nil {
		return err
	}
	space, err := apicall.Answer[openapi.Space](apiclient.VolumeOps(r.api).GetSpaceWithResponse(ctx))
	if err != nil {
		return err
	}
	first := &openapi.ListVolumesParams{Limit: new(int32(1))}
	list, err := apicall.Answer[openapi.VolumeList](r.api.ListVolumesWithResponse(ctx, first))
	if err != nil {
		return err
	}
	const fewer = "or restore fewer volumes, with --of-group, --of-owner or --newer-than; nothing was changed"
	switch store := cmp.Or(r.request.Store, list.DefaultStore); {
	case int(replicas) > status.Daemons.Up:
		return fault.WithHint(fmt.Errorf("the volumes need %d hosts, and the cluster has %d that are up", replicas,
			status.Daemons.Up), "add hosts, or lower --replicas; nothing was changed")
	case logs > status.Bytes.Free:
		return fault.WithHint(fmt.Errorf("the volumes' logs need %s, and the pools have room for %s", words.Size(logs),
			words.Size(status.Bytes.Free)), "add hosts, lower --capacity, "+fewer)
	case store == "" && replicas > 0:
		return fault.WithHint(errors.New("the cluster has no store for the volumes: store disks need two hosts"),
			"add a host with a store disk, or name a folder or a bucket with --store; nothing was changed")
	case store == apicall.ClusterStore && data > space.UsableBytes:
		return fault.WithHint(fmt.Errorf("the volumes have %s of data, and the store disks have room for %s",
			words.Size(data), words.Size(space.UsableBytes)), "add disks, name another --store, "+fewer)
	}
	return nil
}

// addPolicies creates the policies that the new volumes inherit, unless the cluster has a policy of that name.
func (r *restoreOfMany) addPolicies(ctx context.Context) error {
	if len(r.request.Policies) > 0 || slices.Contains(r.request.Without, "policy") {
		return nil
	}
	api := apiclient.ManageOps(r.api)
	present, err := apicall.Answer[openapi.PolicyList](api.ListPoliciesWithResponse(ctx))
	if err != nil {
		return err
	}
	// A default would also reach the volumes of a cluster that only takes some guests in.
	keepsDefault := r.want.choice == schedule.AllVolumes && !r.request.Standby &&
		!slices.ContainsFunc(present.Items, func(p openapi.Policy) bool { return p.Default })
	var all []*series
	for _, it := range r.newVolumes() {
		all = append(all, it.series)
	}
	for _, p := range policiesOf(all) {
		if slices.ContainsFunc(present.Items, func(o openapi.Policy) bool { return o.Name == p.Name }) {
			continue
		}
		p.Follow, p.Default = "", p.Default && keepsDefault
		switch _, err := apicall.Checked(api.SetPolicyWithResponse(ctx, p.Name, apicall.SettingsOf(p))); {
		case openapi.IsProblem(err, openapi.ProblemForbidden):
			ui.Note(r.Err, "warning: the cluster lacks policy %s, and only an admin can create it", p.Name)
		case err != nil:
			return fault.AddHint(fmt.Errorf("create policy %s: %w", p.Name, err),
				"create it yourself, or restore with --policy none")
		default:
			ui.Note(r.Err, "note: created policy %s from the backups", p.Name)
		}
	}
	return nil
}
