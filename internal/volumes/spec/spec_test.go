package spec

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/gravenio/graven/internal/test/golden"
	"github.com/gravenio/graven/openapi"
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

// Servers hash this text, and a repetition may reach a server of 0.10.0.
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
		lines = append(lines,
			fmt.Sprintf("  { name: %q, member: %q, form: %q, example: %q,", o.Name, o.Member, o.Form(), o.Example),
			fmt.Sprintf("    help: %q },", strings.ToLower(strings.ReplaceAll(o.Usage, "`", ""))))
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
