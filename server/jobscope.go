package server

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/jobkind"
	"github.com/gravenio/graven/internal/volumes/successor"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

// jobHeader names the claim for which a job's owner makes a request, as JOB_ID.CLAIM_ID.
const jobHeader = "Graven-Job"

// everyJobCalls reports whether the owner of any job may need an operation, also on the origins of the job's volumes.
func everyJobCalls(operation string) bool {
	switch operation {
	case "openLog", "renewLog", "closeLog", "changeReplicas", "startReplacement", "recordLogEvent", "reportVolume",
		"changeCopies", "volumeArrived", "volumeFlattened", "reconcileVolume", "nextSnapshotTask", "claimTransfer",
		"createVolume", "recordVolumeKeys":
		return true
	}
	return false
}

// enterJob returns the principal and the context for a request that may name a claim. An agent acts
// as the job's creator as far as the job needs that, and a new volume always belongs to the creator.
// Otherwise an owner acts as itself.
func (s *Server) enterJob(ctx context.Context, r *http.Request, p identity.Principal) (context.Context, identity.Principal, error) {
	info, header := infoOf(r), r.Header.Get(jobHeader)
	if header == "" || s.store == nil || info.operation == nil {
		return ctx, p, nil
	}
	byAll := everyJobCalls(info.operation.OperationID)
	kinds := jobkind.Where(func(k jobkind.Kind) bool { return k.MayCall(info.operation.OperationID) })
	if !byAll && len(kinds) == 0 {
		return ctx, p, nil
	}
	jobID, claimID, ok := strings.Cut(header, ".")
	if !ok {
		return ctx, p, invalid(jobHeader, "must be JOB_ID.CLAIM_ID")
	}
	scope, err := s.store.JobScope(identity.With(ctx, p), jobID, claimID)
	closes := info.operation.OperationID == "closeLog" // a former owner should free the log, if its own rights suffice
	switch {
	case closes && errors.Is(err, store.ErrJobLost):
		return ctx, p, nil
	case err != nil:
		return ctx, p, err
	}
	volumeID, named := s.volumeOfRequest(info)
	switch creates := info.operation.OperationID == "createVolume"; {
	case info.operation.OperationID == "reportProtection" && scope.IsAgent() && scope.UsesTarget():
		p = scope.AsCreator(p) // the backups in which a job finds damage can be those of any volume
	case named && !scope.Includes(volumeID), creates && !scope.Creates(): // the store compares a new volume, and an upload, with the job's
		return ctx, p, nil
	case creates, scope.IsAgent() && (byAll || (slices.Contains(kinds, scope.Kind()) && scope.Changes(volumeID))):
		p = scope.AsCreator(p)
	}
	if info.operation.OperationID == "createVolume" {
		ctx = context.WithValue(ctx, jobKey{}, decoded[openapi.JobRequest](scope.Request()))
	}
	return scope.Within(ctx), p, nil
}

// volumeOfRequest returns the ID of the volume that a request is about, and false if its path names no volume or log.
func (s *Server) volumeOfRequest(info *requestInfo) (id string, named bool) {
	if ref, ok := info.params["volume"]; ok {
		v, _ := s.store.View().Volume(ref)
		return cmp.Or(v.VolumeID, ref), true // a deleted origin has only its ID
	}
	ref, named := info.params["log"]
	l, _ := s.store.View().Log(ref)
	return cmp.Or(l.VolumeID, successor.VolumeOf(cmp.Or(l.Name, ref))), named
}
