package csi

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/volumes/limits"
	volumespec "github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/volume/manage"
)

// parameters returns what a StorageClass can set. They have the names and the values of the flags of
// `graven volume create`.
func parameters() []string {
	names := []string{"shared", "store"}
	for _, o := range volumespec.Options() {
		names = append(names, o.Name)
	}
	slices.Sort(names)
	return names
}

// kubernetesPrefix begins the parameters that the sidecars add.
const kubernetesPrefix = "csi.storage.k8s.io/"

// classOf returns the parameters that apply to a request.
func classOf(r *spec.CreateVolumeRequest) (map[string]string, error) {
	class := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(r.GetParameters())) {
		switch {
		case strings.HasPrefix(key, kubernetesPrefix), (key == "store" || key == "block-size") && r.GetVolumeContentSource() != nil: // a clone has its origin's
		case key == "shared", isLimit(key), isProtection(key): // see wantsSharing, firstLimits and protectionOf
		case slices.Contains(parameters(), key):
			class[key] = strings.TrimSpace(r.GetParameters()[key])
		default:
			return nil, status.Errorf(codes.InvalidArgument,
				"the StorageClass has the parameter %.80q: must be one of %s", key, strings.Join(parameters(), " "))
		}
	}
	if _, locks := class["lock-limits"]; locks { // a client can lock limits only at the creation
		for key := range strings.FieldsSeq(limits.RateNames) {
			if text := cmp.Or(r.GetMutableParameters()[key], r.GetParameters()[key]); text != "" {
				class[key] = text
			}
		}
	}
	return class, nil
}

// optionsOf reads the parameters of a StorageClass.
func optionsOf(class map[string]string) (o manage.CreateOptions, err error) {
	texts := maps.Clone(class)
	delete(texts, "store")
	o.Store = class["store"]
	o.Spec, err = volumespec.Parse(texts)
	if e, ok := errors.AsType[*volumespec.TextError](err); ok {
		err = status.Errorf(codes.InvalidArgument, "the StorageClass has the parameter %s with the value %.80q: %s",
			e.Name, e.Text, e.Err)
	}
	return o, err
}
