package backupcmd

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/volumes/schedule"
	"github.com/gravenio/graven/openapi"
)

func night(n int) time.Time { return time.Date(2027, 1, n, 2, 0, 0, 0, time.UTC) }

// nightsOf returns a series' backups. partners are series, with spaces between them.
func nightsOf(series, name string, spec openapi.VolumeSpec, partners string, nights ...int) (all []openapi.Backup) {
	for _, n := range nights {
		all = append(all, openapi.Backup{
			Series: series, VolumeID: series, Volume: name, Snapshot: fmt.Sprint(n), TakenAt: night(n),
			Partners: new(strings.Fields(partners)),
		})
	}
	all[len(all)-1].Spec = &spec
	return all
}

func TestPlanTakesEachGroupAtOneMoment(t *testing.T) {
	t.Parallel()
	vm, shop := openapi.VolumeSpec{Together: "vm"}, openapi.VolumeSpec{Owner: "ann", Groups: []string{"shop"}}
	var backups []openapi.Backup
	for _, some := range [][]openapi.Backup{
		nightsOf("a", "system", vm, "b gone", 1, 2), nightsOf("a", "system", vm, "b never", 3, 4, 5, 6),
		nightsOf("b", "data", vm, "a gone", 1, 2), nightsOf("b", "data", vm, "a never", 3, 4),
		nightsOf("gone", "removed", vm, "a b", 1, 2),
		nightsOf("before", "db", shop, "", 1, 2), nightsOf("db", "db", shop, "", 3, 6),
		nightsOf("drill", "web", shop, "", 4), nightsOf("web", "web", shop, "", 1, 6),
		nightsOf("k", schedule.DeletedClaimPrefix+"x", shop, "", 6), nightsOf("rot", "", shop, "", 6),
	} {
		backups = append(backups, some...)
	}
	for _, c := range []struct {
		want     selection
		begun    string
		plan     string
		warnings int
	}{
		{selection{choice: schedule.AllVolumes}, "", "b@4 db@6 gone@2 a@4 web@6", 1},
		{selection{choice: schedule.AllVolumes, after: night(3)}, "", "b@4 db@6 a@4 web@6", 1},
		{selection{choice: schedule.AllVolumes, at: night(2)}, "", "b@2 before@2 gone@2 a@2 web@1", 0},
		{selection{choice: schedule.OfGroup("vm"), after: night(3)}, "3", "b@3 a@3", 0},
		{selection{choice: schedule.OfOwner("shop")}, "", "db@6 web@6", 1},
		{selection{choice: schedule.OfOwner("bob")}, "", "", 0},
	} {
		all, unreadable := newCatalog(backups, nil, c.want.at)
		chosen, warnings := all.choose(c.want)
		var plan []string
		for _, s := range chosen {
			b, isCommon := all.moment(s, map[string]bool{c.begun: true})
			if plan = append(plan, b.Series+"@"+b.Snapshot); !isCommon {
				t.Errorf("%+v: %s has no common moment", c.want, b.Volume)
			}
		}
		got := strings.Join(plan, " ")
		if got != c.plan || len(warnings) != c.warnings || (len(unreadable) == 1) != c.want.at.IsZero() {
			t.Errorf("%+v: got %s with %q and %v, want %s", c.want, got, warnings, unreadable, c.plan)
		}
	}
}

func TestPlanTakesAGroupFromOneSite(t *testing.T) {
	t.Parallel()
	var backups []openapi.Backup
	for _, one := range []string{"a b here", "a b there", "b a there", "b a here"} {
		f := strings.Fields(one)
		some := nightsOf(f[0], f[0], openapi.VolumeSpec{Together: "vm"}, f[1], 1)
		some[0].VolumeID, some[0].ClusterID = f[0]+f[2], f[2]
		backups = append(backups, some...)
	}
	all, _ := newCatalog(backups, nil, time.Time{})
	chosen, warnings := all.choose(selection{choice: schedule.AllVolumes})
	a, _ := all.moment(chosen[0], nil)
	b, _ := all.moment(chosen[1], nil)
	if a.ClusterID != b.ClusterID || len(warnings) != 2 {
		t.Errorf("got the backups of %s and %s, and the warnings %q", a.ClusterID, b.ClusterID, warnings)
	}
}

func TestPromotionKeepsTenantsApart(t *testing.T) {
	t.Parallel()
	standby := func(name, together, owner string, groups ...string) (v openapi.Volume) {
		v.Name, v.Protection = name, &openapi.Protection{Standby: true, Together: together}
		v.Log.Owner, v.Log.Groups = owner, groups
		return v
	}
	volumes := []openapi.Volume{
		standby("a", "vm", "h1", "gateways"), standby("b", "vm", "ann"), standby("c", "vm", "h2", "gateways"),
		standby("d", "", "ann"), standby("e", "", "ann"),
		{Name: "plain"},
	}
	got, chosen := batchesOf(volumes, schedule.AllVolumes, true)
	if fmt.Sprint(got, chosen) != "[[a c] [b] [d] [e]] 5" {
		t.Errorf("got %v of %d", got, chosen)
	}
}
