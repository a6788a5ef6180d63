package ui

import (
	"strings"
	"testing"

	"github.com/gravenio/graven/openapi"
)

func TestProblemsAreExplained(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		problem openapi.Problem
		status  int
		want    []string
	}{
		{
			openapi.Problem{Type: openapi.ProblemInvalidRequest, Detail: "bad", Fields: []openapi.FieldProblem{{Name: "name", Rule: "must be short"}}},
			ExitUsage,
			[]string{"error: bad (invalid-request)", "  name: must be short", "hint: see `graven x --help`"},
		},
		{
			openapi.Problem{Type: openapi.ProblemNoPlacement, Detail: "no", Placement: &openapi.PlacementProblem{
				Rule: "media", Replicas: 3, Daemons: 4, Eligible: 1, Domains: 1, Removed: map[string]int{"media": 2, "down": 1},
			}},
			ExitFailed,
			[]string{"3 replicas requested; 1 of 4 daemons qualify, in 1 failure domain; rule not met: media", "excluded by rule down: 1", "excluded by rule media: 2", "hint: "},
		},
		{
			openapi.Problem{Type: openapi.ProblemLogInUse, Title: "in use", Writer: &openapi.Writer{Host: "h1", PID: 12, Epoch: 3}},
			ExitFailed,
			[]string{"error: in use (log-in-use)", "unnamed (process 12 on h1), epoch 3", "--takeover"},
		},
		{openapi.Problem{Type: openapi.ProblemBlank, Title: "Internal", Status: 500, RequestID: "r1"}, ExitFailed, []string{"request r1"}},
	} {
		err := &openapi.ProblemError{Problem: tt.problem}
		var b strings.Builder
		Report(&b, "graven x", "", err)
		for _, w := range tt.want {
			if !strings.Contains(b.String(), w) {
				t.Errorf("%s: %q lacks %q", tt.problem.Type, b.String(), w)
			}
		}
		if got := ExitStatus(err); got != tt.status {
			t.Errorf("%s: exit status %d, want %d", tt.problem.Type, got, tt.status)
		}
	}
}

// The refusal for a job's lock names a writer only because its problem type has one.
func TestWriterWithoutProcessIsNotShown(t *testing.T) {
	t.Parallel()
	var b strings.Builder
	reportDetails(&b, &openapi.Problem{Type: openapi.ProblemLogInUse, Writer: &openapi.Writer{Name: "volume command", Epoch: 1}})
	if b.Len() > 0 {
		t.Errorf("the details are %q", b.String())
	}
}

func TestHintsFitTheRefusal(t *testing.T) {
	t.Parallel()
	const (
		unplaced, foreign = openapi.ProblemNoPlacement, openapi.ProblemForeignLog
		down              = "; hosts that are down or unreachable: h3"
	)
	for _, tt := range []struct {
		kind         openapi.ProblemType
		detail, want string // the hint begins with want
	}{
		{unplaced, "3 replicas cannot be placed on 3 daemons: rule down (down excluded 1)" + down, "start the hosts"},
		{unplaced, "2 replicas cannot be placed on 3 daemons: rule failure-domain (…)" + down, "start the hosts"},
		{unplaced, "3 replicas cannot be placed on 3 daemons: rule failure-domain (…)", "add agents"},
		{unplaced, "3 replicas cannot be placed on 3 daemons: rule space (space excluded 3)", "request less"},
		{unplaced, "5 replicas cannot be placed on 3 daemons: rule daemons (…)" + down, "check the daemons"},
		{foreign, `the volume belongs to "ann"`, "its owner"},
		{foreign, "only an admin may lock the limits of volume a, or change locked limits", "ask an admin"},
		{foreign, "the request would use the quota of owner bob, which is not yours: ask an admin to make this", ""},
		{foreign, `only an admin may create a volume for "ann": leave the owner out`, ""},
		{foreign, "the limits of volume a are locked, and its clones inherit them: leave the limits out", ""},
	} {
		got := ProblemHint(&openapi.Problem{Type: tt.kind, Detail: tt.detail})
		if !strings.HasPrefix(got, tt.want) || (tt.want == "" && got != "") {
			t.Errorf("%s: the hint is %q, want %q", tt.detail, got, tt.want)
		}
	}
}
