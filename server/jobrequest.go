package server

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// defaultDeadline is the time within which a snapshot must begin.
const defaultDeadline = 60

// membersOf returns the members of a request that a kind of job needs, and those that it takes besides.
func membersOf(kind jobkind.Kind) (needs, takes []string) {
	takes = strings.Fields("by_caller " + kind.Takes)
	if kind.TakesSpec {
		takes = append(takes, spec.Members()...)
	}
	return strings.Fields("kind volume " + kind.Needs), takes
}

// checkMembers refuses a request that lacks a member that its kind needs, or has a member that its kind would ignore.
func checkMembers(b *openapi.JobRequest) error {
	kind := jobkind.Of(b.Kind)
	if kind.Name == "" {
		return invalid("kind", "must be one of %s, not %q", strings.Join(jobkind.Names(), ", "), clip(string(b.Kind)))
	}
	needs, takes := membersOf(kind)
	if len(b.Volumes) > 0 && kind.Group {
		if b.Volume != "" {
			return invalid("volumes", "can't be combined with volume: name all volumes in volumes")
		}
		needs[slices.Index(needs, "volume")] = "volumes"
	}
	given := decoded[map[string]json.RawMessage](encoded(b))
	var fields []openapi.FieldProblem
	for _, name := range needs {
		if given[name] == nil {
			fields = append(fields, openapi.FieldProblem{Name: name, Rule: fmt.Sprintf("is required for the kind %s", b.Kind)})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if !slices.Contains(needs, name) && !slices.Contains(takes, name) {
			fields = append(fields, openapi.FieldProblem{Name: name, Rule: fmt.Sprintf("is not for the kind %s; remove it", b.Kind)})
		} else if b.Kind == openapi.JobImport && !slices.Contains(needs, name) && !b.Upload.Create {
			fields = append(fields, openapi.FieldProblem{Name: name, Rule: "needs create=true"})
		}
	}
	return invalidFields(fields)
}

// jobRequest checks a request, and fills in its defaults.
func (s *Server) jobRequest(b openapi.JobRequest) (store.CreateJobRequest, error) {
	if err := checkMembers(&b); err != nil {
		return store.CreateJobRequest{}, err
	}
	hash, err := hashOf(b)
	if err != nil {
		return store.CreateJobRequest{}, err
	}
	creates := createsVolume(&b)
	if creates {
		if err := s.completeNewVolume(&b); err != nil {
			return store.CreateJobRequest{}, err
		}
	}
	if b.Kind == openapi.JobSnapshot {
		b.DeadlineSeconds = cmp.Or(b.DeadlineSeconds, defaultDeadline)
	}
	deadline := time.Duration(b.DeadlineSeconds) * time.Second
	if b.Kind == openapi.JobImport {
		deadline = uploadDeadline
	}
	if b.NewLog && b.Confirms == "" {
		return store.CreateJobRequest{}, invalid("new_log", "needs confirms: first post recover without both, which reports what would be lost")
	}
	if err := s.checkBackupJob(&b); err != nil {
		return store.CreateJobRequest{}, err
	}
	volumes := b.Volumes
	if len(volumes) == 0 {
		volumes = []string{b.Volume}
	}
	if b.Target == "" && (b.Kind == openapi.JobDemote || b.Kind == openapi.JobPromote && !b.Force) {
		if b.Target, err = s.targetOfSites(volumes); err != nil {
			return store.CreateJobRequest{}, err
		}
	}
	var tries string
	if b.Force {
		tries, _ = s.targetOfSites(volumes) // a failover needs no target
	} else if b.Kind == openapi.JobBackup && b.Snapshot != "" {
		tries = b.Target // the previous release records no moment that fits those of the guest's other disks
	}
	return store.CreateJobRequest{
		Kind: string(b.Kind), Volumes: volumes, Creates: creates, From: snapshotOf(b.From), Snapshot: b.Snapshot, SizeBytes: b.SizeBytes,
		WithSnapshots: b.WithSnapshots, Store: b.Store, Deadline: deadline, ByCaller: b.ByCaller,
		Request: encoded(b), RequestHash: hash, Target: b.Target, Yields: b.Unhurried, OfGuest: isOfGuest(&b),
		Tries: tries,
	}, checkStoreURL(b.Store)
}

// isOfGuest reports whether an agent of the previous release would do only a part of a job.
func isOfGuest(b *openapi.JobRequest) bool {
	isOfSeveral := len(b.Volumes) > 1 && (b.Kind == openapi.JobFollow || b.Kind == openapi.JobDemote)
	return isOfSeveral || b.KeepSeries || b.TakeOver || b.OfCluster != ""
}

func createsVolume(b *openapi.JobRequest) bool {
	return jobkind.Of(b.Kind).Creates || (b.Upload != nil && b.Upload.Create)
}

// completeNewVolume checks the members that describe a new volume, and chooses its store.
func (s *Server) completeNewVolume(b *openapi.JobRequest) error {
	if _, err := newCreate(openapi.CreateLogRequest{Replicas: b.Replicas, AckQuorum: b.AckQuorum, Placement: b.Placement}, ""); err != nil || b.From != nil {
		return err
	}
	if b.Store = cmp.Or(b.Store, s.defaultStore()); b.Store == "" {
		return invalid("store", "is required, because fewer than two hosts have a store disk, and the server has "+
			"no --volume-store: name a folder or a bucket")
	}
	return nil
}

// checkStoreURL refuses a store for which no owner would ever come, and credentials, which every viewer could read.
func checkStoreURL(url string) error {
	rest, isBucket := strings.CutPrefix(url, "s3://")
	authority, _, _ := strings.Cut(rest, "/")
	switch {
	case isBucket && strings.Contains(authority, "@"):
		return invalid("store", "must not contain credentials: the job's owner takes them from its own settings")
	case url == "", url == store.ClusterStore, isBucket, strings.HasPrefix(url, "/"), strings.HasPrefix(url, "file:///"):
		return nil
	}
	return invalid("store", "must be %s, the absolute path of a folder, file:///PATH or s3://BUCKET/PREFIX, not %q", store.ClusterStore, clip(url))
}
