package manage

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/manage/internal/owner"
)

// LogChange is a change of a volume's log. Zero values change nothing.
type LogChange struct {
	// With Replicas, the default of AckQuorum is a majority.
	Replicas, AckQuorum int32
	Capacity            int64
	// Placement replaces all rules. The volume's copies follow its failure domain and its labels.
	Placement *openapi.PlacementRules
}

// setLog has a job change the volume's log, and reads v again.
func (m *Manager) setLog(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, to LogChange) error {
	r := openapi.JobRequest{
		Kind: openapi.JobReconfigure, Volume: v.VolumeID,
		Replicas: to.Replicas, AckQuorum: to.AckQuorum, LogCapacityBytes: to.Capacity,
	}
	if to.Placement != nil {
		r.Placement = *to.Placement
		r.Placement.FailureDomain = cmp.Or(r.Placement.FailureDomain, openapi.DomainHost) // zero rules are not sent
	}
	o := &caller{Cluster: c, m: m, jobs: apiclient.NewJobs(c.API)}
	job, err := o.jobs.Start(ctx, r, "")
	if err != nil {
		return err
	}
	if err := o.follow(ctx, job); err != nil {
		return err
	}

	if *v, err = c.Find(ctx, v.VolumeID); err != nil {
		return err
	}
	warnHostRisk(c, v)
	if to.Replicas > 1 && isFolderStore(v) {
		c.Feedback.Infof("The volume's data is still only in %s. To keep it on two hosts' disks, run "+
			"`graven volume move %s --store cluster://`.", v.Stores[0].URL, v.Name)
	}
	return nil
}

func isFolderStore(v *openapi.Volume) bool {
	return len(v.Stores) == 1 && !apicall.InCluster(v) && !strings.HasPrefix(v.Stores[0].URL, "s3:")
}

// reconfigure can be repeated: it changes nothing if the volume's log is as requested.
func (j *job) reconfigure(ctx context.Context) (_ *openapi.JobResult, err error) {
	c, r := j.begin(), &openapi.JobResult{Served: j.gateway != nil}
	if r.Served {
		err = j.changeLog(ctx, c, j.gateway)
	} else {
		err = c.Use(ctx, j.volume.VolumeID, gateway.Options{Mode: gateway.Command}, func(g *gateway.Gateway) error {
			return errors.Join(j.changeLog(ctx, c, g), g.Close(context.WithoutCancel(ctx)))
		})
	}
	if err != nil {
		return nil, err
	}

	r.Warnings = c.Feedback.Warnings()
	if v, err := j.Find(ctx, j.volume.VolumeID); err == nil && hostRisk(v) != "" { // the change is made in any case
		r.Warnings = append(r.Warnings, hostRisk(v))
	}
	return r, nil
}

func (j *job) changeLog(ctx context.Context, c *gateway.Cluster, g *gateway.Gateway) error {
	q := &j.request
	to := openapi.ReplaceVolumeLogRequest{
		Replicas: q.Replicas, AckQuorum: q.AckQuorum, LogCapacityBytes: q.LogCapacityBytes,
	}
	if !reflect.ValueOf(q.Placement).IsZero() {
		to.Placement = &q.Placement
	}
	if err := g.AbortHandover(ctx, c.API); err != nil { // of an earlier owner
		return err
	}
	v, err := j.Find(ctx, j.volume.VolumeID)
	if err != nil || isAsRequested(&v.Log, &to) {
		return err
	}

	if j.gateway == nil { // the volume will end without a last report
		if err := errors.Join(g.Snapshots.Report(ctx, ""), g.Reporter.Record(ctx)); err != nil {
			return err
		}
	}
	switch v, err = g.HandOver(ctx, c.API, to); {
	case err != nil && g.Volume.Err() != nil: // the volume's next writer finds out which log it has
		return owner.Wait(err, false)
	case err != nil:
		return err
	}
	if warnDegraded(c, v); j.gateway == nil {
		c.Describe(ctx, v)
	}
	return nil
}

func isAsRequested(l *openapi.Log, to *openapi.ReplaceVolumeLogRequest) bool {
	members, ack := apicall.Members(l), l.AckQuorum
	if to.Replicas != 0 {
		ack = to.Replicas/2 + 1
	}
	has, wants := &l.Placement, cmp.Or(to.Placement, &l.Placement)
	isExcluded := func(r openapi.Replica) bool { return slices.Contains(wants.Exclude, r.DaemonID) }
	return cmp.Or(int(to.Replicas), len(members)) == len(members) &&
		cmp.Or(to.AckQuorum, ack) == l.AckQuorum &&
		cmp.Or(to.LogCapacityBytes, l.CapacityBytes) == l.CapacityBytes &&
		cmp.Or(wants.FailureDomain, openapi.DomainHost) == cmp.Or(has.FailureDomain, openapi.DomainHost) &&
		wants.Media == has.Media && wants.Transport == has.Transport && maps.Equal(wants.Labels, has.Labels) &&
		!slices.ContainsFunc(members, isExcluded)
}
