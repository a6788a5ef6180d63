package backupcmd

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

// restoreAll runs the command on an empty cluster with room for 100 GiB. other has further answers, by their routes.
func restoreAll(t *testing.T, backups []openapi.Backup, other map[string]any, flags ...string) (string, int) {
	t.Helper()
	_, errs, exit := outputOfRestore(t, backups, other, flags...)
	return errs, exit
}

func outputOfRestore(
	t *testing.T, backups []openapi.Backup, other map[string]any, flags ...string,
) (out, errs string, exit int) {
	t.Helper()
	return cmdtest.Command(newRestore).Output(t, slices.Concat([]string{"restore", "--all"},
		clusterFlags(t, backups, other), flags)...)
}

// clusterFlags starts that cluster, and returns the flags for it. An answer can also be a handler.
func clusterFlags(t *testing.T, backups []openapi.Backup, other map[string]any) []string {
	t.Helper()
	var status openapi.Status
	status.ClusterID, status.Daemons.Up, status.Bytes.Free = "cccc", 3, 1<<40
	answers := map[string]any{
		"GET /v1/status":            status,
		"GET /v1/space":             openapi.Space{UsableBytes: 100 << 30},
		"GET /v1/policies":          openapi.PolicyList{},
		"GET /v1/jobs":              openapi.JobList{Items: []openapi.Job{}},
		"GET /v1/volumes":           openapi.VolumeList{Items: []openapi.Volume{}, DefaultStore: apicall.ClusterStore},
		"GET /v1/targets":           json.RawMessage(`{"items": [{"name": "t", "daemons": ["d"]}]}`),
		"GET /v1/targets/t/backups": openapi.BackupList{Items: backups},
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route := r.Method + " " + r.URL.Path
		switch answer := other[route].(type) {
		case openapi.Problem:
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(int(answer.Status))
			_ = json.NewEncoder(w).Encode(answer)
		case http.HandlerFunc:
			answer(w, r)
		case nil:
			if answers[route] == nil {
				t.Logf("no answer to %s", route)
			}
			cmdtest.AnswerJSON(w, http.StatusOK, answers[route])
		default:
			cmdtest.AnswerJSON(w, http.StatusOK, answer)
		}
	}))
	t.Cleanup(s.Close)
	return []string{"--targets", t.TempDir(), "--api", s.URL}
}

func backupOf(name string, gib int64, compress bool) openapi.Backup {
	return openapi.Backup{
		Series: name, VolumeID: name, Volume: name, BackupID: "2", Snapshot: "s", TakenAt: time.Now(),
		DataBytes: gib << 30, Spec: &openapi.VolumeSpec{Compress: &compress},
	}
}

// A site with compressed volumes has more data than its disks have room.
func TestCompressedSiteFitsItsOwnDisks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		gib      int64
		compress bool
		flag     string
		fits     bool
	}{
		{30, false, "--dry-run", true},
		{40, false, "--dry-run", false},
		{40, true, "--dry-run", true},
		{40, false, "--compress", true},
		{40, true, "--compress=off", false},
		{40, true, "--encrypt", false},
		{101, true, "--dry-run", true},
	} {
		var all []openapi.Backup
		for _, name := range []string{"a", "b", "c"} {
			all = append(all, backupOf(name, c.gib, c.compress))
		}
		errs, exit := restoreAll(t, all, nil, "--dry-run", c.flag)
		if (exit == ui.ExitOK) != c.fits || (c.gib > 30 && !strings.Contains(errs, "have room for 100 GiB")) {
			t.Errorf("%+v: exit status %d: %s", c, exit, errs)
		}
	}
}

// The usable space assumes the cluster's default number of copies, and a restored volume keeps its own number.
func TestRoomFollowsTheCopies(t *testing.T) {
	t.Parallel()
	const fits, warns, refuses = "", "only with fewer copies", "error: the volumes have"
	ofTwo := openapi.Space{FreeBytes: 300 << 30, UsableBytes: 150 << 30, Copies: 2}
	ofThree := openapi.Space{FreeBytes: 300 << 30, UsableBytes: 100 << 30, Copies: 3}
	for _, c := range []struct {
		space      openapi.Space
		gib        int64
		copies     int32
		flag, want string
	}{
		{ofTwo, 120, 2, "--all", fits},
		{ofTwo, 90, 3, "--all", fits},
		{ofTwo, 120, 3, "--all", warns}, // a cluster with store disks on two hosts gives it two
		{ofTwo, 120, 3, "--copies=2", fits},
		{ofTwo, 160, 3, "--all", refuses},
		{ofThree, 120, 3, "--all", refuses},
		{ofThree, 120, 0, "--all", refuses},
		{ofThree, 120, 2, "--all", fits},
		{ofThree, 120, 3, "--copies=2", fits},
		{ofThree, 160, 2, "--all", refuses},
	} {
		b := backupOf("a", c.gib, false)
		b.Spec.Copies = c.copies
		errs, exit := restoreAll(t, []openapi.Backup{b}, map[string]any{"GET /v1/space": c.space}, "--dry-run", c.flag)
		mentionsRoom := strings.Contains(errs, "have room for")
		if (exit == ui.ExitOK) == (c.want == refuses) || mentionsRoom == (c.want == fits) ||
			!strings.Contains(errs, c.want) {
			t.Errorf("%d GiB with %d copies and %s, where the default is %d: exit status %d and %q, want %q",
				c.gib, c.copies, c.flag, c.space.Copies, exit, errs, c.want)
		}
	}
}

// A volume may wait for its turn for hours after the plan, and another command may begin to restore it meanwhile.
func TestRestoreTakesNoJobOfAnotherBackup(t *testing.T) {
	t.Parallel()
	conflict := openapi.Problem{Status: http.StatusConflict, Type: openapi.ProblemJobConflict, JobID: "j"}
	for _, c := range []struct {
		backup           string
		isStandby, takes bool
		flag             string
	}{
		{"a@2", false, true, "--all"},
		{"a@1", false, false, "--all"},
		{"a@2", true, false, "--all"},
		{"a@2", false, false, "--standby"},
		{"a@1", true, true, "--standby"}, // a standby goes on to the newest backup
	} {
		request := openapi.JobRequest{Kind: openapi.JobRestore, Backup: c.backup, Standby: c.isStandby}
		errs, exit := restoreAll(t, []openapi.Backup{backupOf("a", 1, false)}, map[string]any{
			"POST /v1/jobs":  conflict,
			"GET /v1/jobs/j": openapi.Job{JobID: "j", Kind: request.Kind, State: openapi.JobDone, Request: request},
		}, c.flag)
		if (exit == ui.ExitOK) != c.takes {
			t.Errorf("%+v: exit status %d: %s", c, exit, errs)
		}
	}
}

// The plan has the sizes by which the user chooses what to leave out.
func TestDryRunPrintsAPlanThatDoesNotFit(t *testing.T) {
	t.Parallel()
	for gib, want := range map[int64]int{1: ui.ExitOK, 101: ui.ExitFailed} {
		backups := []openapi.Backup{backupOf("a", gib, false)}
		out, errs, exit := outputOfRestore(t, backups, nil, "--dry-run", "-o", "json")
		var plan struct{ Items []item }
		if err := json.Unmarshal([]byte(out), &plan); err != nil || len(plan.Items) != 1 || exit != want {
			t.Errorf("with %d GiB: exit status %d, and the plan %q: %s", gib, exit, out, errs)
		}
	}
}

// An operator abandons a job that hangs before its first byte. Any other such failure may be a short outage.
func TestAbandonedJobIsNotStartedAgain(t *testing.T) {
	t.Parallel()
	for problem, want := range map[openapi.ProblemType]int32{
		openapi.ProblemOutcomeUnknown: 1, openapi.ProblemUnavailable: 2,
	} {
		var started atomic.Int32
		job := openapi.Job{JobID: "j", State: openapi.JobFailed, Problem: &openapi.Problem{Type: problem, Detail: "no"}}
		errs, exit := restoreAll(t, []openapi.Backup{backupOf("a", 1, false)}, map[string]any{
			"GET /v1/jobs/j": job,
			"POST /v1/jobs": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				started.Add(1)
				cmdtest.AnswerJSON(w, http.StatusAccepted, openapi.Job{JobID: "j"})
			}),
		})
		if started.Load() != want || exit != ui.ExitFailed {
			t.Errorf("%s: %d jobs, want %d; exit status %d: %s", problem, started.Load(), want, exit, errs)
		}
	}
}

// The remedies name flags of the restore, such as --capacity and --skip-damage.
func TestFollowNamesTheCommandThatHasTheFlags(t *testing.T) {
	t.Parallel()
	mirror := openapi.Policy{Name: "mirror", EverySeconds: 3600, KeepLast: 1, Backup: "t"}
	answers := map[string]any{
		"GET /v1/policies/mirror": mirror, "GET /v1/policies": openapi.PolicyList{Items: []openapi.Policy{mirror}},
	}
	damaged := backupOf("a", 1, false)
	damaged.Damaged = true
	for _, b := range []openapi.Backup{damaged, backupOf("a", 101, false)} {
		flags := clusterFlags(t, []openapi.Backup{b}, answers)
		_, errs, exit := cmdtest.Command(newFollow).Output(t,
			append([]string{"follow", "mirror", "--all", "--dry-run"}, flags...)...)
		// Like follow, that command must skip deleted volumes, and keep the policies that delete imported snapshots.
		const advice = "`graven backup restore --standby --target t --newer-than 3h10m0s`"
		if exit != ui.ExitFailed || !strings.Contains(errs, advice) {
			t.Errorf("exit status %d: %s", exit, errs)
		}
	}
}
