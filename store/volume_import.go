package store

import (
	"context"
	"fmt"

	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/refuse"
	"github.com/gravenio/graven/store/internal/view"
)

// UnfinishedImport is an import that is running or was interrupted.
type UnfinishedImport = view.UnfinishedImport

// protectImport refuses an older gateway, which would serve a partial import. Newer gateways, which
// send their socket path, look for the import marker in the volume itself, because the registered
// list may be out of date.
func (s *Store) protectImport(ctx context.Context, o *opening, l *records.Log, v *records.Volume) error {
	if v == nil || o.req.Name != view.GatewayName || o.req.Recovering || o.req.Socket != "" {
		return nil
	}
	if err := s.view.WaitRevision(ctx, l.AsOf.Revision); err != nil {
		return err
	}
	now, _ := s.view.Volume(v.ID)
	if now.Import == nil {
		return nil
	}
	remedy := "repeat it"
	if to := now.Import.RollbackTo; to != "" {
		remedy = fmt.Sprintf("repeat it, or run `graven volume snapshot rollback %s@%s`", now.Name, to)
	}
	return refuse.As(ErrConflict, "volume %s has an unfinished import: with graven 0.7.0 or later, %s", now.Name,
		remedy)
}
