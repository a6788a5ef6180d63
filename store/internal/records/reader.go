package records

import (
	"log/slog"

	"github.com/gravenio/graven/internal/volumes/hostlist"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/rollback"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/txn"
	"github.com/gravenio/graven/store/internal/view"
)

// Reader reads logs and volumes from etcd, and has what all transactions need.
type Reader struct {
	DB        *txn.DB
	Etcd      *etcd.Client
	Rollback  *rollback.Detector
	Log       *slog.Logger
	View      *view.View
	IdemLease *etcd.SharedLease
	TaskLease *etcd.SharedLease
	// CopyHoldersOf returns the daemons that have a copy of a log's volume, and may be bound to a name.
	CopyHoldersOf func(logID string, rec *schema.LogRecord, name string) []string
	// TenureOf returns which gateway a log's disk has had, as far as the daemons' reports tell.
	TenureOf func(l *Log, generation uint64) hostlist.Tenure
}
