package store

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	caller "github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/store/internal/schema"
)

func TestKeysBelongToTheirCallers(t *testing.T) {
	t.Parallel()
	s := jobStore(t)
	create := func(who, name string) (string, error) {
		r := CreateJobRequest{Kind: "create", Volumes: []string{name}, Creates: true, IdempotencyKey: "1", RequestHash: name}
		job, err := s.CreateJob(as(t, who, caller.RoleClient), r)
		if err != nil {
			return "", err
		}
		return job.JobID, nil
	}
	jobs := map[string]string{}
	for _, who := range []string{"alice", "bob", "carol", "bob", "alice"} {
		id, err := create(who, who)
		if first, repeated := jobs[who]; err != nil || repeated && id != first {
			t.Fatalf("%s: job %q, %v; the first was %q", who, id, err, first)
		}
		jobs[who] = id
		if _, err := create(who, "other"); !errors.Is(err, ErrIdempotencyMismatch) {
			t.Errorf("%s, with another request: %v", who, err)
		}
	}
	// The first caller's record has the shared place, and expires first.
	if rsp, err := s.client.Delete(t.Context(), schema.PrefixIdem+"1"); err != nil || rsp.Deleted != 1 {
		t.Fatalf("the shared place: %v, %v", rsp, err)
	}
	id, err := create("bob", "bob")
	check(t, err, equal("the job after the first caller's key has expired", id, jobs["bob"]))
}

// Each store has its own turns for jobs, as each server has.
func TestSimultaneousRepetitionsGetOneJob(t *testing.T) {
	t.Parallel()
	e := own(t, t.TempDir())
	stores := []*Store{startOwn(t, e, Options{CallTimeout: time.Minute}), startOwn(t, e, Options{CallTimeout: time.Minute})}
	for _, s := range stores {
		knowingServers(t, s, len(stores))
	}
	for round := range 40 {
		name := fmt.Sprint("v", round)
		var all sync.WaitGroup
		for _, s := range stores {
			all.Go(func() {
				r := CreateJobRequest{Kind: "create", Volumes: []string{name}, Creates: true, IdempotencyKey: name}
				check(t, posted(s.CreateJob(t.Context(), r)))
			})
		}
		all.Wait()
	}
}
