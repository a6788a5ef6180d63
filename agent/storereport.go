package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
)

const (
	firstReports = 30 * time.Second // between reports, until a server says how often
	retryReport  = 5 * time.Second  // after one that has failed

	// Bytes of texts in a report.
	maxDiskError = 512
	maxPlace     = 256
	maxStoreDir  = 4096
)

// report tells the control plane how the store disk is: after each registration, regularly, and when something has changed. It hands on what
// the answers ask for.
func (d *storeDisk) report(ctx context.Context) {
	if !d.group.awaitFirstReport(ctx, d) {
		return
	}
	api, every, said := d.a.api.Apart(), firstReports, false
	for next := time.Duration(0); sleepAtLeast(ctx, d.newsWait(), next, d.news) == nil; {
		next = every
		if !d.a.metrics.lease.Load() {
			continue // a registration is news
		}
		generation := d.generation()
		tasks, err := d.send(ctx, api)
		if err == nil {
			if tasks.ReportEverySeconds > 0 {
				every = max(time.Duration(tasks.ReportEverySeconds*float64(time.Second)), leastRenewal)
			}
			next, said = every, false
			d.unneed(tasks.Remove, generation)
			d.group.answered(d, tasks)
			d.tests.asked(tasks.Test)
			d.audits.asked(tasks.Audit)
			d.descriptions.asked(tasks.Describe)
			continue
		}
		next = retryReport
		var problem *openapi.ProblemError
		if ctx.Err() != nil || !errors.As(err, &problem) || openapi.IsProblem(err, openapi.ProblemLeaseExpired) {
			continue // the lease's log says more
		}
		if !said {
			said = true
			d.a.log.Warn("the control plane refuses the report of the store disk; the agent tries again",
				"api", api.URL(), "err", err)
		}
	}
}

// newsWait returns how long news has to wait after a report.
func (d *storeDisk) newsWait() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Duration(len(d.reported)) * newsPause
}

func (d *storeDisk) send(ctx context.Context, api *apiclient.Client) (*openapi.StoreTasks, error) {
	body := d.state()
	r, err := ask(ctx, callTimeout, func(ctx context.Context) (*openapi.ReportStoreResponse, error) {
		return api.API().ReportStoreWithResponse(ctx, d.a.id, body)
	})
	if err != nil {
		return nil, fmt.Errorf("report the store disk: %w", err)
	}
	if r.JSON200 == nil {
		return nil, fmt.Errorf("report the store disk: %s answered %s without an answer", api.URL(), r.Status())
	}
	return r.JSON200, nil
}

// state returns the report. It does not wait for I/O.
func (d *storeDisk) state() openapi.ReportStoreRequest {
	err, disk := d.failure(), d.now()
	d.mu.Lock()
	s := d.status
	d.toldFree = s.Free
	d.mu.Unlock()
	out := openapi.ReportStoreRequest{
		Incarnation: int64(d.a.Incarnation()), Address: d.group.address, Dir: words.Clip(d.dir, maxStoreDir),
		Place: words.Clip(s.Place.Text, maxPlace), Volatile: s.Volatile(),
		Untested: d.a.opts.AdvertiseUntried, ClientLevel: release.ClientLevel, Audits: true, Describes: true, SlowBytesPerSecond: int64(s.SlowRate), FewInodes: s.FewInodes, Weight: d.a.opts.StoreWeight,
		DiskID: cmp.Or(s.Disk, noDisk(d.a.id)), SizeBytes: int64(s.Size), UsedBytes: int64(s.Used), FreeBytes: steady(int64(s.Free)),
	}
	if out.Several = len(d.group.all) > 1; out.Several && (s.Disk == "" || cmp.Or(d.group.openAs(s.Disk), d) != d) { // its former disk may be in another folder now
		out.DiskID = noDisk(d.a.id + ":" + d.dir)
	}
	if err != nil {
		out.Error = words.Clip(err.Error(), maxDiskError)
	}
	out.Copies, out.Unreachable = d.copies(disk), d.tests.unreachable()
	return out
}

// isNews reports whether the free space has changed by a 20th of the copies' room since the last report. Copies are placed and moved by that figure.
func isNews(told, free, used uint64) bool { return max(told, free)-min(told, free) > (free+used)/20 }

// copies returns the copies on the disk, or those that it had when it was open last.
func (d *storeDisk) copies(disk *copies.Disk) []openapi.StoredCopy {
	all := []openapi.StoredCopy{}
	if disk != nil {
		for _, c := range disk.Copies() {
			if !c.Removing { // that goes on by itself
				one := openapi.StoredCopy{
					CopyID: c.ID, VolumeID: c.Volume, Bytes: int64(c.Bytes), Damaged: int32(len(c.Damaged)), Missing: int32(c.Missing), Audited: c.Audited,
					MissingSum: int64(c.MissingSum), Described: int64(c.Described),
				}
				if c.Err != nil { // it must not count as intact
					one.Damaged = 1
				}
				all = append(all, one)
			}
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if disk != nil {
		d.reported = all
	}
	return append(all[:0:0], d.reported...)
}

// noDisk is the disk ID in the reports of a daemon that has never had a disk.
func noDisk(daemon string) string {
	return uuid.NewSHA1(uuid.NameSpaceURL, []byte("graven:no-disk:"+daemon)).String()
}

// failure returns why the disk can't be used, or nil.
func (d *storeDisk) failure() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if limit := diskPatience * d.a.opts.slow; !d.asked.IsZero() && time.Since(d.asked) > limit {
		return fmt.Errorf("the disk at %s has not answered for more than %v; see whether the kernel reports errors of the disk", d.dir, limit)
	}
	return d.err
}
