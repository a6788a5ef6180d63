package manage

import (
	"cmp"
	"reflect"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
)

// resolve reads the options of Update, and moves the members for which SetOptions has fields into these fields, which
// have their own checks. Any other member stays in Update, and goes into the PATCH as it is, so a new option needs no
// line here.
func (o SetOptions) resolve(present openapi.PlacementRules) (SetOptions, error) {
	if o.Update != nil {
		r, err := spec.Update(*o.Update, present)
		if err != nil {
			return o, fault.Invalidf("%s", err)
		}
		o.Update = o.takeFields(r)
	}
	if o.Log != (LogChange{}) && o != (SetOptions{Log: o.Log}) {
		return o, fault.Invalidf("a volume's log can't change together with other settings: make two changes")
	}
	return o, nil
}

// takeFields returns the members that it has left, or nil.
func (o *SetOptions) takeFields(r openapi.UpdateVolumeRequest) *openapi.UpdateVolumeRequest {
	take(&o.BlockSize, &r.BlockSizeBytes)
	take(&o.Copies, &r.Copies)
	take(&o.Locality, &r.Locality)
	take(&o.Protection.Policies, &r.Policies)
	take(&o.Protection.Together, &r.Together)
	take(&o.Protection.Claim, &r.Claim)
	take(&o.Log.Replicas, &r.Replicas)
	take(&o.Log.AckQuorum, &r.AckQuorum)
	take(&o.Log.Capacity, &r.LogCapacityBytes)
	take(&o.Log.Placement, &r.Placement)
	o.Limits = limits.Patched(o.Limits, r.Limits)
	if r.Owner != "" || r.Groups != nil {
		owner := *cmp.Or(o.Owner, &openapi.SetLogOwnerRequest{})
		take(&owner.Owner, &r.Owner)
		if r.Groups != nil {
			owner.Groups = append([]string{}, *r.Groups...) // not nil, which would keep the groups
		}
		o.Owner = &owner
	}

	r.Limits, r.Groups = nil, nil
	if reflect.ValueOf(r).IsZero() {
		return nil
	}
	return &r
}

// take moves a value, unless it is zero.
func take[T comparable](to, from *T) {
	var zero T
	*to, *from = cmp.Or(*from, *to), zero
}
