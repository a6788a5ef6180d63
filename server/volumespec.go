package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
	"github.com/gravenio/graven/store/placement"
)

// recordWith creates a volume's records with a specification.
func (s *Server) recordWith(
	ctx context.Context, b openapi.CreateVolumeRequest, wanted spec.Spec, key, hash string,
) (*store.Volume, error) {
	spec.Into(&b, wanted)
	log, err := newCreate(openapi.CreateLogRequest{
		Replicas: b.Replicas, AckQuorum: b.AckQuorum, Placement: b.Placement,
		CapacityBytes: cmp.Or(b.LogCapacityBytes, defaultVolumeLog),
	}, key)
	if err != nil {
		return nil, err
	}
	log.log.RequestHash = hash
	return create(ctx, s, log, func(l store.CreateLogRequest) (*store.Volume, error) {
		return s.store.CreateVolume(ctx, store.CreateVolumeRequest{
			Name: b.Name, From: snapshotOf(b.From), SizeBytes: b.SizeBytes, Stores: storeStores(b.Stores), Log: l,
			Adopt: adoption(b.Adopt), ForImport: b.ForImport, BlockSize: int(b.BlockSizeBytes),
			Copies: int(b.Copies), MinCopies: int(b.MinCopies), Exclude: b.Placement.Exclude,
			NoLocality: b.Locality != nil && !*b.Locality, Owners: store.Ownership{Owner: b.Owner, Groups: b.Groups},
			Limits: storeLimits(b.Limits), Policies: b.Policies, Together: b.Together, Claim: b.Claim,
			Compress:        b.Compress,
			FormerParties:   b.InheritedParties,
			CopyOf:          b.CopyOf,
			NoDefaultPolicy: b.DefaultPolicy != nil && !*b.DefaultPolicy,
			Keys: func(ctx context.Context, id string, origin store.OriginKeys) (*store.VolumeKeys, error) {
				return s.keysForNewVolume(ctx, b, id, origin)
			},
		})
	})
}

// showSpec adds the specification to a volume's answer. It begins with the options that no other member shows.
func showSpec(out *openapi.Volume, v *store.Volume) {
	protection := deref(v.Protection)
	out.Spec = spec.Spec{MinCopies: int32(v.MinCopies), Claim: protection.Claim, Compress: v.Compress}
	if protection.NoDefault {
		out.Spec.DefaultPolicy = new(false)
	}
	out.Spec = spec.OfVolume(out)
	out.HostRisk = spec.HostRisk(&out.Spec)
}

// addSpareHostRisk adds the one risk that depends on the cluster: each write needs two copies, and no third host could
// replace one of them. It looks at all daemons, so lists of volumes go without it. A host that is down counts, because
// an alarm covers that. A disk counts only if it holds a copy or could get one, within the volume's rules.
func addSpareHostRisk(view *store.View, v *openapi.Volume) {
	needed := int(v.Spec.MinCopies)
	if needed < 2 || len(v.Copies) == 0 {
		return
	}

	rules, hostsIn := v.Spec.Placement, map[string]map[string]bool{} // by failure domain
	daemons, _ := view.Daemons()
	for i := range daemons {
		d := daemon(&daemons[i])
		if d.Store != nil && len(d.Disks) == 0 {
			d.Disks = append(d.Disks, *d.Store)
		}
		hasCopy := slices.ContainsFunc(v.Copies, func(c openapi.VolumeCopy) bool { return c.DaemonID == d.DaemonID })
		counts := func(disk openapi.DaemonStore) bool {
			return !disk.Draining && (hasCopy || disk.Weight == nil || *disk.Weight > 0)
		}
		host := cmp.Or(d.Labels["host"], d.DaemonID)
		domain := domainUnder(rules, host, d.Labels)
		if daemons[i].Draining || domain == "" || !slices.ContainsFunc(d.Disks, counts) {
			continue
		}
		if hostsIn[domain] == nil {
			hostsIn[domain] = map[string]bool{}
		}
		hostsIn[domain][host] = true
	}

	left := len(hostsIn) // domains after the worst loss of a host
	for _, hosts := range hostsIn {
		if len(hosts) == 1 {
			left = len(hostsIn) - 1
		}
	}
	if left < needed {
		risk := fmt.Sprintf("each write needs %d copies, and no further host has a store disk that it may use, so one "+
			"failed host stops its writes when its log is full; add such a disk on another host", needed)
		v.HostRisk = strings.TrimPrefix(v.HostRisk+". Also, "+risk, ". Also, ")
	}
}

// domainUnder returns a host's failure domain under some rules, or "" if they exclude the host.
func domainUnder(rules openapi.PlacementRules, host string, labels openapi.Labels) string {
	for key, value := range rules.Labels {
		if labels[key] != value {
			return ""
		}
	}
	if rules.FailureDomain == openapi.DomainRack || rules.FailureDomain == openapi.DomainZone {
		return labels[string(rules.FailureDomain)]
	}
	return host
}

// jobKey is the key of a context's value: the request of the job whose volume is being created.
type jobKey struct{}

// maxFits bounds the attempts of recordInheriting. Placement has eight options, which have 256 subsets.
const maxFits = 512

// recordInheriting creates a volume's records with all that its request and its job ask for, and with as much of the
// inherited specification as possible. A refusal leaves nothing behind, and points to some options. So it searches
// breadth first: without one of these options, then without two. If nothing helps, it returns the last refusal.
func (s *Server) recordInheriting(
	ctx context.Context, b openapi.CreateVolumeRequest, key, hash string,
) (v *store.Volume, err error) {
	job, _ := ctx.Value(jobKey{}).(openapi.JobRequest)
	own := spec.Or(spec.Of(&b), bindingOptions(spec.Of(&job)))
	inherited := spec.Inheritable(deref(b.Inherited), own)
	inherited.Policies = slices.DeleteFunc(inherited.Policies, func(name string) bool {
		p, exists := s.policyNamed(name)
		return !exists || (job.Standby && differs(p.Backup, job.Target)) // it would follow another target
	})

	queue, seen := []spec.Spec{inherited}, map[string]bool{string(encoded(inherited)): true}
	for i := 0; i < min(len(queue), maxFits); i++ {
		v, err = s.recordWith(ctx, b, spec.Or(own, queue[i]), key, hash)
		suspects := suspectsOf(err)
		if len(suspects) == 0 {
			break
		}
		for _, name := range suspects {
			less := spec.Without(queue[i], name)
			if text := string(encoded(less)); !seen[text] {
				seen[text], queue = true, append(queue, less)
			}
		}
	}
	return v, err
}

// suspectsOf returns the options that may have caused a refusal. Those that protect data come last.
func suspectsOf(err error) []string {
	field, isInvalid := errors.AsType[*store.InvalidError](err)
	switch {
	case is[*placement.NoPlacementError](err), is[*placement.RefusedError](err), is[*store.NoDiskError](err):
		return []string{"capacity", "transport", "media", "label", "ack", "failure-domain", "copies", "replicas"}
	case errors.Is(err, store.ErrQuotaExceeded), errors.Is(err, store.ErrForeignLog):
		return []string{"capacity", "group", "owner"}
	case isInvalid:
		for _, o := range spec.Options() {
			if o.Member == field.Field {
				return []string{o.Name}
			}
		}
	}
	return nil
}

// bindingOptions returns the options of a job that its volume gets even if the job's owner leaves them out.
func bindingOptions(s spec.Spec) spec.Spec {
	s.Placement = openapi.PlacementRules{}
	s.BlockSizeBytes, s.Copies, s.MinCopies, s.Replicas, s.AckQuorum, s.LogCapacityBytes = 0, 0, 0, 0, 0, 0
	s.Encrypt, s.MasterKey = nil, ""
	return s
}
