package backupcmd

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/openapi"
)

// A volume's verification fails if a user is backing that volume up, or has just deleted its backups.
func TestVerifyGoesOnAfterAVolumeThatFails(t *testing.T) {
	t.Parallel()
	all := []openapi.Backup{backupOf("a", 1, false), backupOf("busy", 1, false), backupOf("c", 1, false)}
	for _, isDamaged := range []bool{false, true} {
		answers := map[string]any{"POST /v1/jobs": http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var request openapi.JobRequest
			_ = json.NewDecoder(r.Body).Decode(&request)
			cmdtest.AnswerJSON(w, http.StatusAccepted, openapi.Job{JobID: request.Volume})
		})}
		for _, b := range all {
			b.Damaged = isDamaged
			result := &openapi.JobResult{Backups: []openapi.Backup{b}}
			answers["GET /v1/jobs/"+b.Volume] = openapi.Job{JobID: b.Volume, State: openapi.JobDone, Result: result}
		}
		answers["GET /v1/jobs/busy"] = openapi.Job{
			JobID: "busy", State: openapi.JobFailed, Problem: &openapi.Problem{Detail: "a job is in the way"},
		}

		out, errs, exit := cmdtest.Command(newVerify).Output(t,
			append([]string{"verify", "-o", "json"}, clusterFlags(t, all, answers)...)...)
		var got openapi.BackupList
		if err := json.Unmarshal([]byte(out), &got); err != nil || len(got.Items) != 2 || exit != ui.ExitFailed {
			t.Errorf("exit status %d, and the result %q: %s", exit, out, errs)
		}
		for text, want := range map[string]bool{
			"in the way": true, "busy were not verified": true, "2 backups can't be restored": isDamaged,
		} {
			if strings.Contains(errs, text) != want {
				t.Errorf("%q is not as wanted (%t) in: %s", text, want, errs)
			}
		}
	}
}
