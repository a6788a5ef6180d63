package csi

import (
	"strings"
	"testing"

	spec "github.com/container-storage-interface/spec/lib/go/csi"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/testcluster"
	"github.com/gravenio/graven/volume/manage"
)

func TestWhenVolumesCanSpread(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		zones   string // of each agent; - for none, and ~ for one without a zone that is drained
		class   map[string]string
		spreads bool
		whyNot  string
	}{
		{zones: "---"},
		{zones: "aaa"},
		{zones: "aa-"},
		{zones: "abc", spreads: true},
		{zones: "aabbcc", spreads: true},
		{zones: "abc~", spreads: true},
		{zones: "abc-", whyNot: "agent - has no label zone"},
		{zones: "aabb", whyNot: "its log has 3 replicas, and the agents are in 2 zones"},
		{zones: "aabb", class: map[string]string{"replicas": "2"}, spreads: true},
		{zones: "aaabc", class: map[string]string{"label": "zone=a"}},
	} {
		var agents []openapi.Daemon
		for zone := range strings.SplitSeq(c.zones, "") {
			a := openapi.Daemon{DaemonID: zone, Labels: map[string]string{"zone": strings.Trim(zone, "-~")}}
			if zone == "~" {
				a.State = openapi.DaemonDraining
			}
			agents = append(agents, a)
		}
		o := get(optionsOf(c.class))(t)
		if spreads, whyNot := canSpread(agents, &o); spreads != c.spreads || whyNot != c.whyNot {
			t.Errorf("%s with %v: got %t %q, want %t %q", c.zones, c.class, spreads, whyNot, c.spreads, c.whyNot)
		}
	}
}

func TestClaimsSpreadOverZones(t *testing.T) {
	t.Parallel()
	cluster := testcluster.InZones(t, map[string]string{"d1": "a", "d2": "b", "d3": "c"})
	o := optionsAt(t, cluster.URL)
	d, m := newDriver(t, o), get(manage.New(o))(t)
	create := func(r *spec.CreateVolumeRequest, want openapi.FailureDomain, warning string) string {
		t.Helper()
		r.Parameters["store"] = apicall.ClusterStore
		made := get(d.CreateVolume(t.Context(), r))(t).GetVolume()
		got := get(m.Find(t.Context(), made.GetVolumeId()))(t).Log.Placement.FailureDomain
		_, said, _ := strings.Cut(made.GetVolumeContext()[warningsKey], notSpread)
		if got != want || said != warning {
			t.Errorf("%v yields the domain %q and the warning %q, want %q and %q", r, got, said, want, warning)
		}
		return made.GetVolumeId()
	}

	create(newRequest(), openapi.DomainZone, "")

	byHost := newRequest()
	byHost.Parameters[domainKey] = "host"
	origin := &spec.VolumeContentSource_VolumeSource{VolumeId: create(byHost, openapi.DomainHost, "")}

	clone := newRequest()
	clone.VolumeContentSource = &spec.VolumeContentSource{Type: &spec.VolumeContentSource_Volume{Volume: origin}}
	create(clone, openapi.DomainZone, "")

	cluster.AddAgent(t, "d4", cluster.URL)
	create(newRequest(), "", "agent d4 has no label zone")
}

// A full zone must not refuse a claim for which other hosts have room.
func TestClaimDoesWithoutAFullZone(t *testing.T) {
	if testing.Short() {
		t.Skip("it starts a cluster of its own")
	}
	t.Parallel()
	cluster := testcluster.InZones(t, map[string]string{"d1": "a", "d2": "b", "d3": "c", "d4": "a"})
	cluster.AddAgent(t, "d4", cluster.URL)
	o := optionsAt(t, cluster.URL)
	d := newDriver(t, o)
	filler := newRequest()
	filler.Parameters = map[string]string{"replicas": "1", "label": "zone=c", "capacity": "3GiB", "store": t.TempDir()}
	get(d.CreateVolume(t.Context(), filler))(t)

	r := newRequest()
	r.Parameters = map[string]string{"capacity": "2GiB", "store": apicall.ClusterStore}
	warnings := get(d.CreateVolume(t.Context(), r))(t).GetVolume().GetVolumeContext()[warningsKey]
	if !strings.Contains(warnings, notSpread+"too few zones have room") {
		t.Errorf("the warnings are %q", warnings)
	}
}
