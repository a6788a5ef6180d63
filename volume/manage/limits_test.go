package manage_test

import (
	"bytes"
	"fmt"
	"net"
	"sync"
	"testing"

	"github.com/gravenio/graven"
	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/latewrites"
	"github.com/gravenio/graven/volume/frontend/nbd"
	"github.com/gravenio/graven/volume/manage"
)

// quota gives the volume a group of its own, with a quota.
func (d *disk) quota(bytes int64) {
	d.t.Helper()
	c, ctx := get(graven.Connect(graven.Config{API: api, Via: "tcp", NoEnvironment: true}))(d.t), d.t.Context()
	defer c.Close()
	get(d.Set(ctx, d.name, manage.SetOptions{Groups: &manage.GroupsChange{Add: []string{d.name}}}))(d.t)
	most := openapi.SetQuotaRequest{SizeBytes: bytes}
	get(apicall.Checked(c.API().SetQuotaWithResponse(ctx, openapi.QuotaGroup, d.name, most)))(d.t)
}

func TestImportsWithinAQuota(t *testing.T) {
	t.Parallel()
	d, replace := newDisk(t, single(1<<20)), apiclient.UploadOptions{Replace: true}
	d.fill(7, 0, 1<<20)
	d.quota(2<<20 + 4096)
	d.wantKept(t, filled(7, 1<<20), filled(1, 3<<20), replace, openapi.ProblemQuotaExceeded)
	fits := filled(2, 2<<20+4096)
	get(d.uploadStream(bytes.NewReader(fits), replace))(t)
	d.wantContents(fits)
}

func TestFullQuotaRefusesOnlyGrowth(t *testing.T) {
	t.Parallel()
	d, ctx := newDisk(t, single(2<<20)), t.Context()
	d.fill(1, 1<<20, 4096)
	d.snapshot("large")
	get(d.Resize(ctx, d.name, 1<<20, manage.ResizeOptions{Shrink: true}))(t)
	d.quota(4096)
	wantKind(t, "growth", errorOf(d.Resize(ctx, d.name, 2<<20, manage.ResizeOptions{})), manage.ErrFull)
	d.fill(2, 0, 4096)
	d.snapshot("small")
	get(d.Rollback(ctx, d.at("large"), manage.RollbackOptions{}))(t)
	d.want(1, 1<<20, 4096)
}

func TestGroupsAreAddedAtOnce(t *testing.T) {
	t.Parallel()
	d := newDisk(t, single(1<<20))
	var all sync.WaitGroup
	for i := range 4 {
		all.Go(func() {
			add := manage.SetOptions{Groups: &manage.GroupsChange{Add: []string{fmt.Sprint("g", i)}}}
			if _, err := d.Set(t.Context(), d.name, add); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
	remove := manage.SetOptions{Groups: &manage.GroupsChange{Remove: []string{"g1"}}}
	if got := fmt.Sprint(get(d.Set(t.Context(), d.name, remove))(t).Record.Log.Groups); got != "[g0 g2 g3]" {
		t.Errorf("the groups are %s", got)
	}
}

func TestProgramObeysLimits(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for a renewal of the lease")
	}
	t.Parallel()
	d := newDisk(t, single(1<<20))
	v := d.open(manage.GatewayOptions{})
	get(d.Set(t.Context(), d.name, manage.SetOptions{Limits: manage.LimitsChange{IOPS: new(int64(5))}}))(t)
	await.Until(t, "throttled reads and writes are reported", func() bool {
		get(v.WriteAt(filled(1, 4096), 0))(t)
		wantFilled(t, v, 1, 0, 4096)
		g := get(d.Find(t.Context(), d.name))(t).Guest
		return g != nil && g.ThrottledRatio > 0 && g.ReadBytesPerSecond > 0 && g.WrittenBytesPerSecond > 0
	})
}

func TestNBDClientsObeyLimits(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for renewals of the lease")
	}
	t.Parallel()
	for _, how := range []string{"served", "published"} {
		t.Run(how, func(t *testing.T) {
			t.Parallel()
			d, ctx, local := newDisk(t, small(1<<20)), t.Context(), socketIn(t)
			limit := func(iops int64) {
				get(d.Set(ctx, d.name, manage.SetOptions{Limits: manage.LimitsChange{IOPS: &iops}}))(t)
			}
			limit(5)
			network, address := "unix", local.Socket
			if how == "served" {
				d.open(local)
			} else {
				p := get(d.Publish(ctx, d.name, manage.PublishOptions{}))(t).Publication
				defer func() { get(d.Unpublish(ctx, d.name, manage.UnpublishOptions{Force: true}))(t) }()
				network, address = "tcp", p.Proxies[0].Address
			}
			guest := latewrites.Conn{Conn: get(nbd.NewLink(ctx, get(net.Dial(network, address))(t), d.name))(t)}
			defer guest.Close()
			for _, limited := range []bool{true, false} {
				await.Until(t, fmt.Sprint("throttled is ", limited), func() bool {
					must(t, guest.Put(0, 1))
					get(guest.Get(0))(t)
					g := get(d.Find(ctx, d.name))(t).Guest
					return g != nil && g.ThrottledRatio > 0 == limited
				})
				limit(0)
			}
		})
	}
}
