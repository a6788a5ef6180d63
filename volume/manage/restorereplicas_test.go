package manage_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/faultproxy"
	"github.com/gravenio/graven/volume/manage"
)

// moveReplica moves a replica of an idle volume's log to a daemon.
func (c *restorable) moveReplica(d *disk, from, to string) {
	c.t.Helper()
	ctx := c.t.Context()
	log := get(d.Find(ctx, d.name))(c.t).Log.LogID
	get(apicall.Checked(c.api.StartReplacementWithResponse(ctx, log, nil, openapi.StartReplacementRequest{Replica: from, To: to})))(c.t)
	await.Until(c.t, "the replica on "+to, func() bool {
		l := get(d.Find(ctx, d.name))(c.t).Log
		return l.Writer == nil && !slices.ContainsFunc(l.Replicas, func(r openapi.Replica) bool { return r.DaemonID == from })
	})
}

// awaitEmptyPools returns when the daemons have removed all their replicas.
func (c *restorable) awaitEmptyPools(daemons ...string) {
	c.t.Helper()
	for _, id := range daemons {
		await.Until(c.t, "an empty pool on "+id, func() bool {
			d := get(apicall.Checked(c.api.GetDaemonWithResponse(c.t.Context(), id)))(c.t).JSON200
			return d.ReservedBytes+d.QuarantinedBytes == 0
		})
	}
}

// One agent has not yet removed its replica of a deleted volume when etcd is restored. No agent can
// open that log to compare the volume.
func TestRestoreWhileADeletedLogIsRemoved(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	c := newRestorable(t, apicall.ClusterStore)
	d := c.disk(1)
	slow := faultproxy.Start(t, strings.TrimPrefix(c.URL, "http://"))
	c.AddAgent(t, "d4", "http://"+slow.Addr())
	c.moveReplica(d, "d3", "d4")
	backup := c.Backup(t)
	slow.Refuse(true)
	slow.Cut()
	d.delete(manage.DeleteOptions{})
	c.awaitEmptyPools("d1", "d2")
	c.Restore(t, backup)
	slow.Refuse(false)

	await.NoError(t, func() error {
		l, alarms := get(d.Find(t.Context(), d.name))(t).Log, c.alarms(d.name)
		found := slices.ContainsFunc(l.Replicas, func(r openapi.Replica) bool { return r.DaemonID == "d4" && r.Lacks == "" })
		if !found || !slices.Contains(alarms, openapi.AlarmRecordOutdated) {
			return fmt.Errorf("the alarms are %v, and the replicas %+v", alarms, l.Replicas)
		}
		return nil
	})
	d.delete(manage.DeleteOptions{})
	c.awaitEmptyPools("d4")
}

// The restored record names too few of an idle volume's replicas to open its log.
func TestRestoreAfterReplicasHaveMoved(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	for _, moved := range [][]string{{"d1", "d2"}, {"d1", "d2", "d3"}} {
		t.Run(fmt.Sprint(len(moved)), func(t *testing.T) {
			t.Parallel()
			c := newRestorable(t, apicall.ClusterStore)
			d := c.disk(1)
			for _, id := range moved {
				c.AddAgent(t, id+"-new", c.URL)
			}
			backup := c.Backup(t)
			for _, id := range moved {
				c.moveReplica(d, id, id+"-new")
			}
			c.awaitEmptyPools(moved...)
			c.Restore(t, backup)

			await.NoError(t, func() error {
				v, alarms := get(d.Find(t.Context(), d.name))(t), c.alarms(d.name)
				if v.Unreconciled || v.Log.State == openapi.LogUnavailable || slices.Contains(alarms, openapi.AlarmRecordOutdated) {
					return fmt.Errorf("the alarms are %v, and the log is %s", alarms, v.Log.State)
				}
				return nil
			})
			d.want(1, 0, 4096)
		})
	}
}
