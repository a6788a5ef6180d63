package publications

import (
	"github.com/tidwall/btree"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/jobs"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/restores"
	"github.com/gravenio/graven/store/internal/view"
)

// Service has the transactions on the published volumes and the proxies.
type Service struct {
	*records.Reader
	view     *View
	restores *restores.Service
	jobs     *jobs.Service
}

// NewService starts nothing.
func NewService(r *records.Reader, v *View, restores *restores.Service, jobs *jobs.Service) *Service {
	return &Service{Reader: r, view: v, restores: restores, jobs: jobs}
}

// View answers from the table, under the lock that all subjects share.
type View struct {
	*view.View
	t *Table
}

// Show replaces the table. The caller holds the lock.
func (v *View) Show(t *Table) { v.t = t }

// Table is the part of the view that knows the published volumes and the proxies. The view's lock guards it.
type Table struct {
	*view.Tables
	copies *copies.Table

	proxies   btree.Map[string, proxyRow] // by daemon ID
	routes    map[string]*Route           // by volume ID
	routesSum [16]byte                    // the XOR of their hashes, so all servers have the same
	peersSum  [16]byte                    // the hash of the proxies' addresses
	hosted    map[string]int              // how many routes name each daemon
}

// NewTable returns an empty table.
func NewTable(shared *view.Tables, copies *copies.Table) *Table {
	return &Table{
		Tables: shared, copies: copies,
	}
}
