package spec

import (
	"cmp"
	"reflect"
	"slices"
	"strings"

	"github.com/gravenio/graven/openapi"
)

// Spec is a volume's specification. A zero member has its default.
type Spec = openapi.VolumeSpec

// Request is a request that has the members of a Spec.
type Request interface {
	openapi.CreateVolumeRequest | openapi.JobRequest
}

// Of returns the specification in a request.
func Of[R Request](r *R) (s Spec) {
	copyMembers(&s, r)
	return s
}

// Into replaces the specification in a request.
func Into[R Request](r *R, s Spec) { copyMembers(r, &s) }

func copyMembers(to, from any) {
	for f := range reflect.TypeFor[Spec]().Fields() {
		reflect.ValueOf(to).Elem().FieldByName(f.Name).Set(reflect.ValueOf(from).Elem().FieldByName(f.Name))
	}
}

// Members returns the names of the members in JSON.
func Members() (names []string) {
	for f := range reflect.TypeFor[Spec]().Fields() {
		names = append(names, jsonName(f))
	}
	return names
}

func jsonName(f reflect.StructField) string {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return name
}

// OfVolume returns a volume's present specification. Most options are also other members of the volume. Those have
// precedence, because operations update only them.
func OfVolume(v *openapi.Volume) Spec {
	s, protection := v.Spec, cmp.Or(v.Protection, &openapi.Protection{})
	s.BlockSizeBytes, s.Copies, s.Limits = v.BlockSizeBytes, v.WantedCopies, openapi.SetVolumeLimitsRequest(v.Limits)
	s.AckQuorum, s.LogCapacityBytes, s.Placement = v.Log.AckQuorum, v.Log.CapacityBytes, v.Log.Placement
	s.Owner, s.Groups, s.Policies, s.Together = v.Log.Owner, v.Log.Groups, protection.Policies, protection.Together
	s.Replicas, s.Locality = 0, nil
	for i := range v.Log.Replicas {
		if v.Log.Replicas[i].State != openapi.ReplicaLearner {
			s.Replicas++
		}
	}
	if v.NoLocality {
		s.Locality = new(false)
	}
	if v.Encryption != nil {
		s.Encrypt, s.MasterKey = new(true), v.Encryption.MasterKey
	}
	return s
}

// Or returns s with the values of defaults for the options that s lacks.
func Or(s, defaults Spec) Spec {
	for _, o := range options {
		if !o.IsSet(&s) {
			o.field(&s).Set(o.field(&defaults))
		}
	}
	if len(s.Placement.Exclude) == 0 {
		s.Placement.Exclude = defaults.Placement.Exclude
	}
	return s
}

// Names returns the names of the options that are set.
func Names(s Spec) (names []string) {
	for _, o := range options {
		if o.IsSet(&s) {
			names = append(names, o.Name)
		}
	}
	return names
}

// Without returns s without some options, and without the options that depend on them.
func Without(s Spec, names ...string) Spec {
	for _, o := range options {
		if slices.Contains(names, o.Name) {
			o.field(&s).SetZero()
		}
	}
	if s.Replicas == 0 {
		s.AckQuorum = 0
	}
	if s.Limits.IOPS == 0 && s.Limits.BytesPerSecond == 0 {
		s.Limits = openapi.SetVolumeLimitsRequest{}
	}
	return s
}

// Inheritable returns the part of a former specification that a request leaves open. Encryption follows the keys.
// The result repeats the request's rates, because a burst and a lock can't exist without a rate.
func Inheritable(former, request Spec) Spec {
	former.Limits.IOPS = cmp.Or(request.Limits.IOPS, former.Limits.IOPS)
	former.Limits.BytesPerSecond = cmp.Or(request.Limits.BytesPerSecond, former.Limits.BytesPerSecond)
	request.Limits.IOPS, request.Limits.BytesPerSecond = 0, 0
	return Without(former, append(Names(request), "encrypt", "master-key")...)
}

// Unmet returns the options of wanted that got lacks, as flags. Further groups are no difference.
func Unmet(wanted, got Spec) (flags []string) {
	wanted.Groups = slices.DeleteFunc(slices.Clone(wanted.Groups), func(g string) bool {
		return slices.Contains(got.Groups, g)
	})
	for _, o := range options {
		if o.IsSet(&wanted) && o.Text(&wanted) != o.Text(&got) {
			flags = append(flags, "--"+o.Name+"="+o.Text(&wanted))
		}
	}
	return flags
}

// ReplicasOfStandby returns the replicas that a policy gives its standbys in a cluster with so many daemons, or 0 for
// those of the primary. A second site is often smaller than the first.
func ReplicasOfStandby(daemons int) int32 {
	if daemons < 3 {
		return int32(daemons)
	}
	return 0
}
