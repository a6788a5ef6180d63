package main

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest/scene"
	"github.com/gravenio/graven/store"
)

func TestPlainAnswers(t *testing.T) {
	t.Parallel()
	s := scene.New(t, 3, store.Options{})
	s.Volumes("v1 v2", "d1 d2 d3", "h1")
	s.Report("v1", store.VolumeReport{UsedBytes: 4096, WaitsFor: "the store", WaitingSince: time.Now()})
	s.Kill("v2")
	folder := t.TempDir()
	for command, want := range map[string]string{
		"volume create v1 --size 1G --store " + folder:               "hint: `graven volume show v1` shows that volume",
		"volume create V3 --size 1G --store " + folder:               `must be in lower case: "v3", not "V3"`,
		"volume create v3 --size 1G --capacity 4G --store " + folder: `each needs 4096.1 MiB, and none has that: d1 has 3967.9 MiB, d2 has .* free`,
		"volume show V1": `must be in lower case: "v1", not "V1"`,
		"volume ls":      `(?s)GUEST\n.*writes wait .* \d+ s old +- +none +- +-\n.*lost on h1`,
		"volume stop v1": "systemctl stop graven-volume@NAME",
		"stop":           "Ctrl-C or SIGTERM stops",
		"ps":             "did you mean daemon ls or log ls or volume ls",
		"volume PS":      `did you mean ls\?`,
		"Resize v1":      `did you mean volume resize\?`,
		"log resize l1":  "a log keeps its capacity",
		"--help":         `(?s)^Graven serves block volumes.*Examples:.*Volumes:\n(  \w+ [^\n]*\n)+  volume `,
	} {
		if out := s.Command(run, strings.Fields(command)...); !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("graven %s: want %s in\n%s", command, want, out)
		}
	}
}
