package manage_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/faultproxy"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/manage"
)

func (d *disk) setLog(to manage.LogChange) openapi.Log {
	d.t.Helper()
	return get(d.Set(d.t.Context(), d.name, manage.SetOptions{Log: to}))(d.t).Record.Log
}

// wantLog compares the number of replicas, the ack quorum and the capacity in MiB. No successor may be left.
func (d *disk) wantLog(want string) {
	d.t.Helper()
	v := get(d.Find(d.t.Context(), d.name))(d.t)
	if got := fmt.Sprint(len(v.Log.Replicas), v.Log.AckQuorum, v.Log.CapacityBytes>>20); got != want {
		d.t.Errorf("the log is %s, want %s", got, want)
	}
	if hasSuccessor(d.t, v.VolumeID) {
		d.t.Error("a successor is left")
	}
}

func hasSuccessor(t testing.TB, volumeID string) bool {
	t.Helper()
	c := get(openapi.NewClientWithResponses(api))(t)
	return get(c.GetLogWithResponse(t.Context(), "next-v-"+volumeID))(t).JSON200 != nil
}

func oneReplica() manage.CreateOptions {
	o := small(16 << 20)
	o.Replicas = 1
	return o
}

func TestLogChangesUnderWrites(t *testing.T) {
	t.Parallel()
	d := newDisk(t, oneReplica())
	v := d.open(manage.GatewayOptions{})
	begun, done := make(chan struct{}), make(chan int64, 1)
	go func() {
		acknowledged, _ := writeUntilItFails(v, begun)
		done <- acknowledged
	}()
	<-begun
	d.setLog(manage.LogChange{Replicas: 3, Capacity: 65 << 20})
	d.wantLog("3 2 65")
	get(v.ReadAt(make([]byte, 4096), 0))(t)
	if len(done) > 0 {
		t.Fatal("a write has failed")
	}
	must(t, v.Close())
	wantWrites(t, d.open(manage.GatewayOptions{}), <-done)
}

func TestLogChangeKeepsSnapshotsAndClones(t *testing.T) {
	t.Parallel()
	skipRestoreIfShort(t)
	key, _ := newMasterKey(t, sharedCluster)
	inFolder := oneReplica()
	inFolder.Store = t.TempDir()
	for _, o := range []manage.CreateOptions{inFolder, encrypted(16<<20, key)} {
		d := newDisk(t, o)
		d.setLog(manage.LogChange{Replicas: 2}) // it has never been open
		d.fill(1, 0, 9<<20)
		d.snapshot("before")
		clone := newDisk(t, manage.CreateOptions{From: d.at("before"), LogCapacity: 64 << 20, Replicas: 1})
		d.fill(2, 0, 4096)

		first := d.setLog(manage.LogChange{Replicas: 3})
		if again := d.setLog(manage.LogChange{Replicas: 3}); again.LogID != first.LogID {
			t.Errorf("a repetition has replaced the log %s by %s", first.LogID, again.LogID)
		}
		served := clone.open(manage.GatewayOptions{})
		clone.wantRoute(http.StatusOK, "PATCH /V", `{"replicas":3,"ack_quorum":3}`, "Prefer: wait=60")
		must(t, served.Close())
		clone.wantLog("3 3 64")
		d.snapshot("after")
		for snapshot, b := range map[string]byte{"before": 1, "after": 2} {
			get(d.Rollback(t.Context(), d.at(snapshot), manage.RollbackOptions{}))(t)
			d.want(b, 0, 4096)
			d.want(1, 4096, 8<<20)
		}
		clone.want(1, 0, 9<<20)
		if r := get(d.Check(t.Context(), d.name))(t); len(r.Damaged) > 0 {
			t.Errorf("damaged: %+v", r.Damaged)
		}
	}
}

func TestRefusedLogChangeLeavesNothing(t *testing.T) {
	t.Parallel()
	d := newDisk(t, oneReplica())
	d.open(manage.GatewayOptions{})
	before := get(d.Find(t.Context(), d.name))(t).Log
	for body, problem := range map[string]openapi.ProblemType{
		`{"replicas":7}`:                         openapi.ProblemNoPlacement,
		`{"placement":{"labels":{"no":"such"}}}`: openapi.ProblemNoPlacement,
		`{"ack_quorum":2}`:                       openapi.ProblemInvalidRequest,
		`{"replicas":3,"ack_quorum":1}`:          openapi.ProblemInvalidRequest,
		`{"replicas":3,"limits":{"iops":100}}`:   openapi.ProblemInvalidRequest,
		`{"log_capacity_bytes":4096}`:            openapi.ProblemInvalidRequest,
	} {
		_, answer := d.route("PATCH /V", body, "Prefer: wait=60")
		if got := get(apicall.Decoded[openapi.Problem](answer))(t); got.Type != problem {
			t.Errorf("%s: got %s, want %s", body, answer, problem)
		}
	}
	d.wantLog("1 1 64")
	if now := get(d.Find(t.Context(), d.name))(t).Log; now.Epoch != before.Epoch {
		t.Errorf("the gateway has restarted: epoch %d, want %d", now.Epoch, before.Epoch)
	}
}

// stepOf returns the step of a handover that a request takes, or "", and the request's body.
func stepOf(r *http.Request) (step, body string) {
	if !strings.HasSuffix(r.URL.Path, "/log") {
		return "", ""
	}
	b, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(b))
	request, _ := apicall.Decoded[openapi.ReplaceVolumeLogRequest](b)
	return string(request.Handover.Step), string(b)
}

// The gateway hears of no commit and no abort, and goes on with the old log. Then the commit arrives.
func TestLateCommitOfALogChange(t *testing.T) {
	t.Parallel()
	d := newDisk(t, oneReplica())
	var late atomic.Pointer[string]
	cutOff := &disk{intercepted(t, "h1", func(r *http.Request) openapi.ProblemType {
		step, body := stepOf(r)
		if step == "commit" {
			late.Store(&body)
		}
		if step != "" && late.Load() != nil {
			return openapi.ProblemConflict
		}
		return ""
	}), t, d.name}
	v := cutOff.open(manage.GatewayOptions{})
	get(v.WriteAt(filled(1, 8192), 0))(t)
	_, err := d.try(openapi.JobRequest{Kind: openapi.JobReconfigure, Replicas: 3})
	wantProblem(t, "the job", err, openapi.ProblemConflict)
	get(v.WriteAt(filled(2, 4096), 0))(t)

	d.wantRefusal(openapi.ProblemSuperseded, "POST /V/log", *late.Load())
	must(t, v.Close())
	d.want(2, 0, 4096)
	d.want(1, 4096, 4096)
	id := d.volumeID()
	if !hasSuccessor(t, id) {
		t.Fatal("the test has left no successor")
	}
	if d.delete(manage.DeleteOptions{}); hasSuccessor(t, id) {
		t.Error("the successor has outlived its volume")
	}
}

func TestLogChangeWhoseAnswerIsLost(t *testing.T) {
	t.Parallel()
	d := newDisk(t, oneReplica())
	deaf := &disk{intercepted(t, "h1", func(r *http.Request) openapi.ProblemType {
		step, body := stepOf(r)
		if step != "commit" {
			return ""
		}
		for range 2 {
			if status, answer := d.route("POST /V/log", body); status != http.StatusCreated {
				t.Errorf("commit: %d %s", status, answer)
			}
		}
		return openapi.ProblemConflict
	}), t, d.name}
	v := deaf.open(manage.GatewayOptions{})
	get(v.WriteAt(filled(1, 4096), 0))(t)
	d.setLog(manage.LogChange{Replicas: 3})
	d.wantLog("3 2 64")
	wantFilled(t, v, 1, 0, 4096)
}

func TestRestoreToBeforeALogChange(t *testing.T) {
	skipRestoreIfShort(t)
	inBothStores(t, func(t *testing.T, c *restorable) {
		d := c.disk(1)
		old := get(d.Find(t.Context(), d.name))(t).Log
		backup := c.Backup(t)
		now := d.setLog(manage.LogChange{Capacity: 65 << 20})
		d.fill(2, 0, 4096)
		for _, r := range old.Replicas {
			await.Until(t, "the old replica is removed", func() bool {
				daemon := get(c.api.GetDaemonWithResponse(t.Context(), r.DaemonID))(t).JSON200
				return daemon.ReservedBytes == now.ReplicaBytes
			})
		}
		c.Restore(t, backup)
		await.NoError(t, func() error {
			yes := func(context.Context, string, manage.Loss) error { return nil }
			return errorOf(d.Recover(t.Context(), d.name, manage.RecoverOptions{NewLog: true, Confirm: yes}))
		})
		d.want(2, 0, 4096)
	})
}

// The old log's only replica was never removed, so a restored etcd grants a log with an outdated head.
func TestRestoreRevivesTheLogBeforeALogChange(t *testing.T) {
	skipRestoreIfShort(t)
	inBothStores(t, func(t *testing.T, c *restorable) {
		d := c.disk(1)
		slow := faultproxy.Start(t, strings.TrimPrefix(c.URL, "http://"))
		c.AddAgent(t, "d4", "http://"+slow.Addr())
		d.setLog(manage.LogChange{Replicas: 1, Placement: &openapi.PlacementRules{Exclude: []string{"d1", "d2", "d3"}}})
		backup := c.Backup(t)
		slow.Refuse(true)
		slow.Cut()
		v := d.open(manage.GatewayOptions{})
		d.setLog(manage.LogChange{Replicas: 3, Placement: &openapi.PlacementRules{Exclude: []string{"d4"}}})
		get(v.WriteAt(filled(2, 4096), 0))(t)
		must(t, v.Close())
		c.Restore(t, backup)
		slow.Refuse(false)

		var err error
		await.Until(t, func() string { return fmt.Sprint("the open fails with ", err) }, func() bool {
			if v, err = d.Open(t.Context(), d.name, manage.GatewayOptions{}); err == nil {
				t.Fatal("the outdated log was opened", v.Close())
			}
			return errors.Is(err, volume.ErrLogBehind)
		})
		yes := func(context.Context, string, manage.Loss) error { return nil }
		get(d.Recover(t.Context(), d.name, manage.RecoverOptions{Confirm: yes}))(t)
		d.want(2, 0, 4096)
	})
}
