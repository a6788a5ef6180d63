package spec

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/golden"
)

func TestEveryMemberIsAnOption(t *testing.T) {
	t.Parallel()
	var s, again Spec
	for _, o := range options {
		if err := cmp.Or(o.Parse(&s, o.Example), o.Parse(&again, o.Text(&s))); err != nil || o.Form() == "" {
			t.Errorf("%s, of the form %q: %v", o.Name, o.Form(), err)
		}
	}
	if !reflect.DeepEqual(again, s) {
		t.Errorf("from its texts: %+v, want %+v", again, s)
	}
	s.Placement.Exclude = []string{"only for the first placement"}
	var walk func(reflect.Value)
	walk = func(v reflect.Value) {
		for f, value := range v.Fields() {
			if value.Kind() == reflect.Struct {
				walk(value)
			} else if value.IsZero() {
				t.Errorf("%s has no row in options.go", f.Name)
			}
		}
	}
	walk(reflect.ValueOf(Or(Spec{}, s)))
}

// Servers hash this text, and a repetition may reach a server of another release.
func TestRequestsKeepTheirEncoding(t *testing.T) {
	t.Parallel()
	r := openapi.CreateVolumeRequest{Name: "v"}
	Into(&r, Spec{Replicas: 1, AckQuorum: 1})
	const want = `{"ack_quorum":1,"name":"v","replicas":1}`
	if got, err := json.Marshal(r); string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

// TestDashboardOptions compares the dashboard's list with the table. With -update, it rewrites the list.
func TestDashboardOptions(t *testing.T) {
	t.Parallel()
	lines := []string{"// Code generated from internal/volumes/spec. DO NOT EDIT.", "", "export const OPTIONS = ["}
	for _, o := range options {
		advised, _ := json.Marshal(append([]string{}, o.Advised...))
		before, value, _ := strings.Cut(o.Usage, "`")
		value, after, _ := strings.Cut(value, "`")
		lines = append(lines,
			fmt.Sprintf("  { name: %q, form: %q, section: %q, label: %q,", o.Name, o.Form(), o.Section, o.Label),
			fmt.Sprintf("    byDefault: %q, advised: %s,", o.Default, advised),
			fmt.Sprintf("    help: %q },", before+strings.ToLower(value)+after))
	}
	golden.Text(t, "../../../web/static/options.js", strings.Join(lines, "\n")+"\n];\n")
}

func TestAnotherRateKeepsTheBurstAndTheLock(t *testing.T) {
	t.Parallel()
	type limits = openapi.SetVolumeLimitsRequest
	former := Spec{Limits: limits{IOPS: 100, BurstSeconds: 5, Locked: true}}
	for _, tt := range []struct {
		named, want limits
		without     string
	}{
		{named: limits{IOPS: 200}, want: limits{IOPS: 200, BurstSeconds: 5, Locked: true}},
		{named: limits{IOPS: 200, BurstSeconds: 1}, want: limits{IOPS: 200, BurstSeconds: 1, Locked: true}},
		{named: limits{IOPS: 200}, without: "lock-limits", want: limits{IOPS: 200, BurstSeconds: 5}},
		{
			named: limits{BytesPerSecond: 1 << 20}, without: "iops",
			want: limits{BytesPerSecond: 1 << 20, BurstSeconds: 5, Locked: true},
		},
		{without: "iops"},
	} {
		request := Spec{Limits: tt.named}
		// The job's owner and the server both work out what is inherited.
		sent := Without(Inheritable(former, request), tt.without)
		if got := Or(request, Inheritable(sent, request)).Limits; got != tt.want {
			t.Errorf("with %+v and without %q: got %+v, want %+v", tt.named, tt.without, got, tt.want)
		}
	}
}

func TestAdvisedValuesSurviveAFailedHost(t *testing.T) {
	t.Parallel()
	for _, o := range options {
		if o.Section == "" || o.Label == "" || o.Default == "" {
			t.Errorf("%s lacks its section, its label or its default", o.Name)
		}
		for _, text := range o.Advised {
			s := Spec{Replicas: 3, AckQuorum: 2}
			if err := o.Parse(&s, text); err != nil || HostRisk(&s) != "" || s.Placement.Media == "volatile" {
				t.Errorf("%s=%s: got %v and the risk %q, want a safe value", o.Name, text, err, HostRisk(&s))
			}
		}
	}
}

func TestHostRisk(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		s    Spec
		want string
	}{
		{Spec{Replicas: 1, AckQuorum: 1}, "only one replica"},
		{Spec{Replicas: 2, AckQuorum: 2}, "both replicas"},
		{Spec{Replicas: 5, AckQuorum: 5}, "quorum to 4"},
		{Spec{Replicas: 3, AckQuorum: 2, Placement: openapi.PlacementRules{FailureDomain: "daemon"}}, "share a host"},
		{Spec{Replicas: 4, AckQuorum: 3}, ""},
		{Spec{}, ""},
	} {
		if got := HostRisk(&tt.s); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%+v: got %q, want %q", tt.s, got, tt.want)
		}
	}
}

func TestUpdate(t *testing.T) {
	t.Parallel()
	present := openapi.PlacementRules{FailureDomain: "rack", Media: "file"}
	for given, want := range map[string]string{
		`{"options":{"iops":"2k","burst":"none"}}`:        `{"limits":{"burst_seconds":null,"iops":2000}}`,
		`{"limits":{"iops":5},"options":{"burst":"1m"}}`:  `{"limits":{"burst_seconds":60,"iops":5}}`,
		`{"options":{"media":"None","transport":""}}`:     `{"placement":{"failure_domain":"rack"}}`,
		`{"options":{"label":"none,a=b","media":""}}`:     `{"placement":{"failure_domain":"rack","labels":{"a":"b"}}}`,
		`{"options":{"policy":"none","together":""}}`:     `{"policies":[],"together":""}`,
		`{"options":{"group":"Admins, b"}}`:               `{"groups":["Admins","b"]}`,
		`{"options":{"group":"None,a off"}}`:              `{"groups":["a","off"]}`,
		`{"options":{"group":"none,","policy":"none,"}}`:  `{"groups":[],"policies":[]}`,
		`{"options":{"policy":"none,nightly"}}`:           `{"policies":["nightly"]}`,
		`{"options":{"locality":"No","capacity":"1g"}}`:   `{"locality":false,"log_capacity_bytes":1073741824}`,
		`{"limits":{"iops":null},"options":{"iops":"5"}}`: "also has it as a member",
		`{"options":{"encrypt":"on"}}`:                    "only a new volume",
		`{"options":{"owner":"none"}}`:                    "must name a client",
		`{"options":{"iops":"2.000"}}`:                    "such as 2000 or 2k",
		`{"options":{"speed":"1"}}`:                       "the options are replicas",
	} {
		var r openapi.UpdateVolumeRequest
		if err := json.Unmarshal([]byte(given), &r); err != nil {
			t.Fatal(err)
		}
		r, err := Update(r, present)
		got, _ := json.Marshal(r)
		if string(got) != want && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %s, %v; want %s", given, got, err, want)
		}
	}
}
