package jobs

import (
	"context"

	"github.com/tidwall/btree"

	"github.com/gravenio/graven/store/internal/copies"
	"github.com/gravenio/graven/store/internal/etcd"
	"github.com/gravenio/graven/store/internal/records"
	"github.com/gravenio/graven/store/internal/schema"
	"github.com/gravenio/graven/store/internal/view"
)

// Service has the transactions on the jobs.
type Service struct {
	*records.Reader
	view     *View
	jobLease *etcd.SharedLease
	jobTurns turns
	// checkQuotas refuses a job whose result would exceed a quota.
	checkQuotas func(context.Context, *CreateJobRequest) error
}

// NewService starts nothing.
func NewService(r *records.Reader, v *View, checkQuotas func(context.Context, *CreateJobRequest) error) *Service {
	return &Service{
		Reader: r, view: v,
		checkQuotas: checkQuotas, jobLease: r.Etcd.NewSharedLease(jobTTL),
	}
}

// View answers from the table, under the lock that all subjects share.
type View struct {
	*view.View
	t *Table
}

// Show replaces the table. The caller holds the lock.
func (v *View) Show(t *Table) { v.t = t }

// Table is the part of the view that knows the jobs. The view's lock guards it.
type Table struct {
	*view.Tables
	copies *copies.Table

	rows       btree.Map[string, *JobRow]
	unfinished btree.Set[string]
	finished   btree.Map[int64, string]          // by the revision at which they have ended; one job ends at a time
	claims     map[string]string                 // job ID to claim ID
	claimed    map[string]string                 // the reverse
	deadlines  map[string]bool                   // the jobs whose deadline has not passed
	Queues     map[string]*schema.JobQueueRecord // by volume ID
	creators   map[string]int                    // how many unfinished jobs each client has, except admins
	readers    map[string]int                    // how many unfinished jobs read each snapshot, by its ID
	ofPolicies policyJobs
	agents     map[string]agentRow // by daemon ID
}

// NewTable returns an empty table.
func NewTable(shared *view.Tables, copies *copies.Table) *Table {
	return &Table{
		Tables: shared, copies: copies,
		claims:    make(map[string]string),
		claimed:   make(map[string]string),
		deadlines: make(map[string]bool),
		Queues:    make(map[string]*schema.JobQueueRecord),
		agents:    make(map[string]agentRow),
		readers:   make(map[string]int),
		ofPolicies: policyJobs{
			verifies: map[string]int{}, newest: map[policyWork]*JobRow{}, superseded: map[string]bool{},
		},
		creators: make(map[string]int),
	}
}
