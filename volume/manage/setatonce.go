package manage

import (
	"cmp"
	"context"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
)

// requests returns how many requests the changes would take one by one.
func (o *SetOptions) requests() (n int) {
	for _, changes := range []bool{
		o.Limits != LimitsChange{}, o.Protection != openapi.SetProtectionRequest{}, o.BlockSize != 0, o.Store != "",
		o.Copies != 0 || o.Locality != nil, o.Groups != nil, o.Owner != nil,
	} {
		if changes {
			n++
		}
	}
	return n
}

// setAtOnce checks all changes, and makes them in one transaction. It returns those that are left: the store, which
// only a client can check.
func setAtOnce(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, o SetOptions) (left SetOptions, err error) {
	if o.BlockSize != 0 {
		err = checkBlockSize(c, v, o.BlockSize)
	}
	if err == nil && o.Store != "" {
		_, err = movedStore(ctx, v, o.Store)
	}
	if err != nil {
		return o, err
	}

	left = SetOptions{Store: o.Store, BlockSize: o.BlockSize} // an equal block size can still settle a restored record
	now := o
	if o.Store != "" { // the caller needs its rights until the store is set
		left.Owner, left.Groups, now.Owner, now.Groups = o.Owner, o.Groups, nil, nil
	}
	changed, err := patchVolume(ctx, c, v.VolumeID, now)
	for begun := time.Now(); mayPass(err) && time.Since(begun) < apicall.AgentTime; {
		if err = wait.Sleep(ctx, apicall.AgentPoll); err == nil {
			changed, err = patchVolume(ctx, c, v.VolumeID, now)
		}
	}
	if err != nil {
		return o, apicall.VolumeHint(err)
	}

	noteCopyPolicy(c, v, openapi.SetCopyPolicyRequest{Copies: o.Copies})
	*v = changed
	return left, nil
}

// mayPass reports whether another client, or an agent's repair, was in the way of a change.
func mayPass(err error) bool {
	return openapi.IsProblem(err, openapi.ProblemPreconditionFailed) || apicall.IsHeldByAgent(err)
}

func patchVolume(ctx context.Context, c *gateway.Cluster, id string, o SetOptions) (none openapi.Volume, _ error) {
	read, err := apicall.Checked(c.API.GetVolumeWithResponse(ctx, id))
	if err != nil {
		return none, err
	}
	v, err := apicall.Decoded[openapi.Volume](read.Body)
	if err != nil {
		return none, err
	}
	r := *cmp.Or(o.Update, &openapi.UpdateVolumeRequest{})
	r.BlockSizeBytes, r.Copies, r.Locality = o.BlockSize, o.Copies, o.Locality
	r.Policies, r.Together, r.Claim = o.Protection.Policies, o.Protection.Together, o.Protection.Claim
	if o.Limits != (LimitsChange{}) {
		to, err := limits.Apply(o.Limits, v.Limits)
		if err != nil {
			return none, err
		}
		r.Limits = limits.Patch(to)
	}

	var unchanged openapi.UpdateVolumeParams
	if o.Groups != nil {
		r.Groups = new(apicall.ChangedGroups(v.Log.Groups, o.Groups.Add, o.Groups.Remove))
		unchanged.IfMatch = new(read.HTTPResponse.Header.Get("ETag"))
	}
	if o.Owner != nil {
		r.Owner = o.Owner.Owner
		if o.Owner.Groups != nil {
			r.Groups = &o.Owner.Groups
		}
	}
	return apicall.Answer[openapi.Volume](c.API.UpdateVolumeWithResponse(ctx, id, &unchanged, r))
}
