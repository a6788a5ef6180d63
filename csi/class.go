package csi

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	spec "github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/internal/volumes/limits"
	"github.com/gravenio/graven/internal/volumes/masterkey"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage"
)

// parameters are what a StorageClass can set. They have the names and the values of the flags of
// `graven volume create` and `set`.
const parameters = "ack block-size capacity copies encrypt failure-domain label master-key media min-copies " +
	"replicas shared store transport " + limits.RateNames + " " + protectionNames

// kubernetesPrefix begins the parameters that the sidecars add.
const kubernetesPrefix = "csi.storage.k8s.io/"

// classOf returns the parameters that apply to a request.
func classOf(r *spec.CreateVolumeRequest) (map[string]string, error) {
	class := map[string]string{}
	for _, key := range slices.Sorted(maps.Keys(r.GetParameters())) {
		switch {
		case strings.HasPrefix(key, kubernetesPrefix), (key == "store" || key == "block-size") && r.GetVolumeContentSource() != nil: // a clone has its origin's
		case key == "shared", isLimit(key), isProtection(key): // see wantsSharing, firstLimits and protectionOf
		case slices.Contains(strings.Fields(parameters), key):
			class[key] = strings.TrimSpace(r.GetParameters()[key])
		default:
			return nil, status.Errorf(codes.InvalidArgument, "the StorageClass has the parameter %.80q: must be one of %s", key, parameters)
		}
	}
	return class, nil
}

// optionsOf reads the parameters of a StorageClass.
func optionsOf(class map[string]string) (o manage.CreateOptions, err error) {
	for _, key := range slices.Sorted(maps.Keys(class)) {
		if err := setOption(&o, key, class[key]); err != nil {
			return o, status.Errorf(codes.InvalidArgument, "the StorageClass has the parameter %s with the value %.80q: %s", key, class[key], err)
		}
	}
	return o, nil
}

func setOption(o *manage.CreateOptions, key, text string) (err error) {
	p := &o.Placement
	switch key {
	case "ack":
		o.AckQuorum, err = countOf(text, 7)
	case "replicas":
		o.Replicas, err = countOf(text, 7)
	case "copies":
		if o.Copies, err = countOf(text, 3); err != nil || o.Copies < 2 {
			err = errors.New("must be 2 or 3")
		}
	case "min-copies":
		o.MinCopies, err = countOf(text, 2)
	case "capacity":
		if o.LogCapacity, err = words.ParseSize(text); err == nil && o.LogCapacity < limits.MinLogCapacity {
			err = errors.New("must be 64MiB or more")
		}
	case "block-size":
		o.BlockSize, err = limits.ParseBlockSize(text)
	case "encrypt":
		o.Encrypt = new(bool)
		*o.Encrypt, err = settings.ParseBool(text)
	case "master-key":
		o.MasterKey, err = text, masterkey.CheckName(text)
	case "store":
		o.Store = text
	case "label":
		if p.Labels, err = labels.Parse([]string{text}); err != nil {
			err = errors.New("must be KEY=VALUE without spaces, or several with commas between them")
		}
	case "failure-domain":
		p.FailureDomain, err = wordOf(text, openapi.DomainHost, openapi.DomainRack, openapi.DomainZone, openapi.DomainDaemon)
	case "media":
		p.Media, err = wordOf(text, openapi.MediaPmem, openapi.MediaFile, openapi.MediaVolatile)
	case "transport":
		p.Transport, err = wordOf(text, openapi.TransportTCP, openapi.TransportVerbs)
	}
	return err
}

func countOf(text string, most int64) (int32, error) {
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("must be a whole number from 1 to %d", most)
	}
	return int32(n), nil
}

// wordOf reads one of a few words, also in capitals. An empty text selects the default.
func wordOf[T ~string](text string, known ...T) (T, error) {
	if word := T(strings.ToLower(text)); word == "" || slices.Contains(known, word) {
		return word, nil
	}
	return "", fmt.Errorf("must be one of %s", strings.Trim(fmt.Sprint(known), "[]"))
}
