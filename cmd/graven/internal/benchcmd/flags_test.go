package benchcmd

import (
	"bytes"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

func TestBenchWrongUsage(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ args, want string }{
		{"log --depth 0", "--depth is 0: must be 1 to 1024"},
		{"log --depth 1,2000", "--depth is 2000"},
		{"log --block 2MiB", "--block is 2MiB"},
		{"log --replicas 8", "--replicas is 8: must be 1 to 7"},
		{"log --ack 1", "--ack is 1: must be 2, a majority of the replicas, to 3"},
		{"fabric --media tape", "media"},
		{"fabric --media ,", "--media need at least one value"},
		{"fabric --rounds 0", "--rounds is 0"},
		{"fabric --duration 0s", "--duration is 0s"},
		{"fabric now", `unexpected argument "now"`},
		{"serve --ring 1KiB", "at most --ring"},
		{"volume --size 4097", "--size is 4097: must be a multiple of 1MiB"},
		{"volume --capacity 1MiB", "--capacity is 1MiB: must be 64MiB to 64GiB"},
		{"volume --laps 0", "--laps is 0: must be 1 to 1000"},
		{"volume --rounds 0", "--rounds is 0"},
	} {
		var out, errs bytes.Buffer
		status := cmdtest.Command(New).Run(t.Context(), append([]string{"bench"}, strings.Fields(tt.args)...), ui.Streams{Out: &out, Err: &errs})
		if status != ui.ExitUsage || !strings.Contains(errs.String(), tt.want) {
			t.Errorf("bench %s: exit status %d, said %q; want %q", tt.args, status, errs.String(), tt.want)
		}
	}
}
