package restores

import (
	"time"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/view"
)

// Service has the transactions on what a restored etcd has forgotten.
type Service struct {
	*records.Reader
	view   *View
	copies *copies.Service
	// patience is how long a call waits for the daemons' reports.
	patience time.Duration
}

// NewService starts nothing.
func NewService(r *records.Reader, v *View, copies *copies.Service, patience time.Duration) *Service {
	return &Service{Reader: r, view: v, copies: copies, patience: patience}
}

// View answers from the table, under the lock that all subjects share.
type View struct {
	*view.View
	t *Table
}

// Show replaces the table. The caller holds the lock.
func (v *View) Show(t *Table) { v.t = t }

// Table is the part of the view that knows what a restored etcd has forgotten. The view's lock guards it.
type Table struct {
	*view.Tables
	copies *copies.Table
}

// NewTable returns an empty table.
func NewTable(shared *view.Tables, copies *copies.Table) *Table {
	return &Table{
		Tables: shared, copies: copies,
	}
}
