package server

import (
	"context"
	"net/http"
	"strings"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store"
)

// forHostedGateways reports whether the gateway of a published volume needs an operation, on its own volume.
func forHostedGateways(operation string) bool {
	switch operation {
	case "openLog", "renewLog", "closeLog", "changeReplicas", "startReplacement", "recordLogEvent",
		"reportVolume", "changeCopies", "volumeArrived", "volumeFlattened", "reconcileVolume", "nextSnapshotTask",
		"claimJob", "reportJob", "claimTransfer", "createSnapshot", "deleteSnapshot", "resizeVolume", "moveVolume",
		"unwrapVolumeKeys", "rewrapVolumeKeys", "recordVolumeKeys", "replaceVolumeLog":
		return true
	}
	return false
}

// enterHosting returns the context, with its principal, for a request that may come from the gateway of a published volume.
func (s *Server) enterHosting(r *http.Request, p identity.Principal) (context.Context, error) {
	ctx, info := identity.With(r.Context(), p), infoOf(r)
	own, entryID, ok := strings.Cut(r.Header.Get(apicall.PublicationHeader), ".")
	if !ok || s.store == nil || info.operation == nil || !forHostedGateways(info.operation.OperationID) {
		return ctx, nil
	}
	if id, named := s.volumeOfRequest(info); named && id != own && (info.operation.OperationID != "changeCopies" || !s.store.View().IsOrigin(id, own)) {
		return ctx, nil
	}
	return s.store.EnterHosting(ctx, store.Hosting{VolumeID: own, EntryID: entryID})
}

// checkHostedClaim keeps a hosted gateway from claiming the work of its owner's other volumes. other is what else the claim names.
func checkHostedClaim(ctx context.Context, volumeID, other string) error {
	if own := store.HostingIn(ctx).VolumeID; own != "" && (volumeID != own || other != "") {
		return invalid("volume_id", "the gateway of a published volume claims only the work of that volume")
	}
	return nil
}
