package volumecmd

import (
	"cmp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/internal/volumes/schedule"
)

func TestPolicyFlags(t *testing.T) {
	t.Parallel()
	before := schedule.Policy{Name: "p", EverySeconds: 60, KeepDaily: 7, Backup: "b", RefreshSeconds: 600}
	read := func(args string) (schedule.Policy, error) {
		p, f := before, pflag.NewFlagSet("", pflag.ContinueOnError)
		addPolicyFlags(f)
		err := cmp.Or(f.Parse(strings.Split(args, "|")), readPolicyFlags(f, &p))
		return p, err
	}
	want := schedule.Policy{Name: "p", EverySeconds: 86400, At: "2:00", KeepDaily: 7, KeepMonthly: 3}
	if got, err := read("--every=1 day|--at= 2:00|--keep-monthly=3|--backup=None"); got != want || err != nil {
		t.Errorf("got %+v, %v", got, err)
	}
	want = before
	want.EverySeconds, want.RefreshSeconds, want.At, want.Zone = 86400, 7*86400, "02:00", "Europe/Berlin"
	if got, err := read("--every=Daily|--refresh=1w|--at=2am|--zone=europe/berlin"); got != want || err != nil {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	for args, flag := range map[string]string{
		"--keep-daily=0": "--keep-last", "--every=60": "--every", "--every=36h": "--every", "--every=none": "--every",
		"--at=14pm": "--at", "--zone=Berlin": "--zone", "--refresh=1s": "--refresh", "--backup=/mnt": "--backup",
	} {
		if _, err := read(args); err == nil || !strings.HasPrefix(err.Error(), flag+" ") {
			t.Errorf("%s: %v", args, err)
		}
	}
}
