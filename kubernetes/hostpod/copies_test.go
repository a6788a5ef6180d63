package hostpod

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/kubernetes/kube"
	"github.com/gravenio/graven/openapi"
)

// A drained node may be deleted, so a dead node keeps its guard while it may have the only instance of an object.
func TestDeadNodeWithTheOnlyIntactCopyKeepsItsGuard(t *testing.T) {
	t.Parallel()
	dead := openapi.VolumeCopy{DaemonID: "d1", State: openapi.CopyDown, Complete: true}
	intact := openapi.VolumeCopy{DaemonID: "d2", State: openapi.CopyOK, Complete: true}
	lacking := openapi.VolumeCopy{DaemonID: "d2", State: openapi.CopyOK, Complete: true, Missing: 1}
	unknown := []openapi.VolumeCopy{{DaemonID: "d1", State: openapi.CopyDown}, {DaemonID: "d2", State: openapi.CopyOK}}
	good, bad := []openapi.VolumeCopy{dead, intact}, []openapi.VolumeCopy{dead, lacking}
	none, one := new(int32(0)), new(int32(1))
	degraded := openapi.Status{AlarmCount: 1, Alarms: []openapi.Alarm{{Kind: openapi.AlarmVolumeCopies}}}
	part, origin := []openapi.VolumePart{{Copies: bad}}, []openapi.OriginCopies{{Copies: bad}}

	for name, c := range map[string]struct {
		volume *openapi.Volume // nil if the list fails
		status openapi.Status
		want   bool
	}{
		"intact":       {&openapi.Volume{IndependentCopies: one, Copies: good}, degraded, true},
		"misplaced":    {&openapi.Volume{IndependentCopies: none, Copies: good}, degraded, true},
		"never opened": {&openapi.Volume{Copies: unknown}, degraded, true},
		"elsewhere":    {&openapi.Volume{IndependentCopies: none, Copies: bad[1:]}, degraded, true},
		"lacking":      {&openapi.Volume{IndependentCopies: none, Copies: bad}, degraded, false},
		"unknown":      {&openapi.Volume{IndependentCopies: none, Copies: unknown}, degraded, false},
		"part":         {&openapi.Volume{IndependentCopies: none, Copies: good, Parts: part}, degraded, false},
		"origin":       {&openapi.Volume{Origins: origin}, degraded, false},
		"many alarms":  {&openapi.Volume{IndependentCopies: none, Copies: bad}, openapi.Status{AlarmCount: 300}, false},
		"no answer":    {nil, degraded, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t)
			api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				switch {
				case strings.HasSuffix(r.URL.Path, "/daemons"):
					_, _ = w.Write([]byte(`{"items": [{"daemon_id": "d1"}]}`))
				case c.volume == nil:
					w.WriteHeader(http.StatusInternalServerError)
				default:
					_ = json.NewEncoder(w).Encode(openapi.VolumeList{Items: []openapi.Volume{*c.volume}})
				}
			}))
			defer api.Close()
			s.API = func() (*openapi.ClientWithResponses, error) { return openapi.NewClientWithResponses(api.URL) }

			s.k.Set("pods/guard", "spec: {nodeName: n1}")
			host := manager.Listed{Name: "n1", Daemon: "d1", State: manager.StateDown}
			v := view{hosts: []placed{{Listed: host, nodes: []string{"n1"}}}, guards: make([]kube.Pod, 1)}
			guard := &v.guards[0]
			guard.Metadata, guard.Spec.NodeName = kube.Meta{Name: "guard", Labels: map[string]string{}}, "n1"
			s.want(steward{s.Pod, &v}.keepBudget(t.Context(), &c.status), "")
			if got := isReleased(guard); got != c.want {
				t.Errorf("the guard is released: %t, want %t", got, c.want)
			}
		})
	}
}
