package server

import (
	"context"
	"encoding/json"
	"io"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/transfer"
	"github.com/gravenio/graven/internal/volumes/recovery"
	"github.com/gravenio/graven/internal/volumes/spec"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
)

// maxBackupList limits an agent's list, in bytes. It has room for about 200,000 backups.
const maxBackupList = 96 << 20

// ListBackups implements api.StrictServerInterface.
func (s *Server) ListBackups(
	ctx context.Context, r api.ListBackupsRequestObject,
) (api.ListBackupsResponseObject, error) {
	p := identity.From(ctx)
	list, err := s.listBackups(ctx, transfer.Request{
		Target: r.Target, Volume: r.Params.Volume, Client: p.Name, Groups: p.Groups, Admin: p.Is(identity.RoleAdmin),
	})
	return api.ListBackups200JSONResponse(list), err
}

// listBackups has an agent list a target.
func (s *Server) listBackups(ctx context.Context, r transfer.Request) (list openapi.BackupList, _ error) {
	if len(s.store.View().Targets()[r.Target]) == 0 {
		return list, contentErrorf(openapi.ProblemNotFound,
			"no agent that is up has the target %s: give the hosts its file, and mount its folder if it has one",
			r.Target)
	}
	ctx, cancel := s.whileRunning(ctx)
	defer cancel()
	r.Kind = transfer.Backups
	d, err := s.beginDownload(ctx, r)
	if err != nil {
		return list, err
	}
	defer d.stream.Close()
	if err := json.NewDecoder(io.LimitReader(d.data, maxBackupList)).Decode(&list); err != nil {
		return list, d.failure(err)
	}
	return list, nil
}

// checkBackupJob refuses a deletion that is unclear, and a restore that would fail at its end.
func (s *Server) checkBackupJob(b *openapi.JobRequest) error {
	if b.Kind == openapi.JobDeleteBackup && b.All == (b.Snapshot != "") {
		return invalid("snapshot", "or all is required for the kind delete_backup, but not both")
	}
	if b.SkipDamage && b.Standby {
		return invalid("skip_damage", "is not for a standby, whose disk must equal a backup")
	}
	switch {
	case b.KeepSeries && b.Standby:
		return invalid("keep_series", "is not for a standby, which always keeps its series")
	case b.EndsUntil > 0 && !b.KeepSeries:
		return invalid("ends_until", "needs keep_series")
	case !b.Force && (b.AsIs || (b.OfCluster != "" && b.OfCluster != recovery.ThisCluster)):
		return invalid("force", "is required with as_is, and with of_cluster")
	case b.AsIs && b.OfCluster != "" && b.OfCluster != recovery.ThisCluster:
		return invalid("as_is", "keeps the disks of this site, so of_cluster can only be this")
	}
	for _, name := range b.Without {
		if _, ok := spec.Named(name); !ok {
			return invalid("without", "must list options such as policy or failure-domain, not %q", name)
		}
	}
	for _, name := range b.Policies {
		switch p, ok := s.policyNamed(name); {
		case !ok:
			return invalid("policies", "there is no policy %q; `graven policy ls` lists them", name)
		case b.Standby && len(b.Policies) == 1 && p.Backup != b.Target:
			return invalid("policies", "policy %s would not follow the target: "+
				"run `graven policy set %[1]s --backup %s`", name, b.Target)
		}
	}
	return nil
}
