package manage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/manage/internal/backup"
	"github.com/gravenio/graven/volume/objects"
)

const (
	// searchTimeout is how long an agent waits for a look at a target's folder, whose file system may hang.
	searchTimeout = 100 * time.Millisecond
	// An agent reads each target every probeEvery. It writes less often, since a bucket may keep each version.
	probeEvery, writeProbeEvery = 30 * time.Second, 5 * time.Minute
	probeTimeout                = time.Minute
	maxTargetError              = 512 // bytes
)

// offeredTargets are the backup targets that an agent announces, and what keeps it from using them. It announces a
// folder once it has found that folder, so that a host without the mount takes no jobs from the others. A nil value
// ignores the outcomes of jobs.
type offeredTargets struct {
	files  targetfile.Folder
	log    *slog.Logger
	probes sync.WaitGroup

	mu      sync.Mutex
	targets map[string]*offeredTarget // one for each file
	logged  string
}

type offeredTarget struct {
	search chan error // nil unless a look for the folder is under way
	found  bool

	file                  targetfile.File // as it was probed
	probing               bool
	read, probed, written time.Time
	failure               *openapi.TargetError
	failingSince          time.Time
}

func newOfferedTargets(files targetfile.Folder, log *slog.Logger) *offeredTargets {
	return &offeredTargets{files: files, log: log, targets: map[string]*offeredTarget{}}
}

// announce returns the sorted names, and the known errors, which also say why a folder was not found.
// It starts the probes that are due, which end with ctx.
func (o *offeredTargets) announce(ctx context.Context) (offered []string, failures []openapi.TargetError) {
	o.mu.Lock()
	defer o.mu.Unlock()
	names, err := o.files.Names()
	if len(names) > targetfile.Max {
		names, err = names[:targetfile.Max], fmt.Errorf("%s has more than %d targets", o.files, targetfile.Max)
	}
	if err != nil && err.Error() != o.logged {
		o.logged = err.Error()
		o.log.Warn("the agent does not announce all backup targets", "err", err)
	}
	maps.DeleteFunc(o.targets, func(name string, _ *offeredTarget) bool { return !slices.Contains(names, name) })

	for _, name := range names {
		if o.isFound(name) {
			o.probeIfDue(ctx, name, o.targets[name])
			offered = append(offered, name)
		}
		if failure := o.targets[name].failure; failure != nil {
			failures = append(failures, *failure)
		}
	}
	return offered, failures
}

// wait returns when all probes have ended.
func (o *offeredTargets) wait() { o.probes.Wait() }

func (o *offeredTargets) isFound(name string) bool {
	t := o.targets[name]
	if t == nil {
		t = &offeredTarget{}
		o.targets[name] = t
	}
	if t.found {
		return true
	}
	if t.search == nil {
		result := make(chan error, 1)
		go func() { result <- o.findFolder(name) }()
		t.search = result
	} else if len(t.search) == 0 {
		return false
	}
	select {
	case err := <-t.search:
		t.search, t.found = nil, err == nil || errors.Is(err, fs.ErrPermission)
		if t.found {
			t.failure = nil
			break
		}
		if t.failure == nil {
			o.log.Warn("the agent takes no jobs of a backup target until it has its folder", "target", name, "err", err)
		}
		t.fail(name, err, false)
	case <-time.After(searchTimeout):
	}
	return t.found
}

// findFolder returns nil for a bucket, and for a wrong file, which the probe reports.
func (o *offeredTargets) findFolder(name string) error {
	var where objects.Location
	f, err := o.files.Read(name)
	if err == nil {
		where, _ = objects.ParseLocation(f.URL)
	}
	if where.Dir == "" {
		return nil
	}
	folder, err := objects.OpenFolder(where.Dir, f.StoreID)
	if err != nil {
		return err
	}
	return folder.Close()
}

func (o *offeredTargets) probeIfDue(ctx context.Context, name string, t *offeredTarget) {
	if time.Since(t.read) < time.Second { // an agent announces its targets with each claim
		return
	}
	t.read = time.Now()
	f, err := o.files.Read(name)
	if err != nil {
		t.file = targetfile.File{}
		t.fail(name, err, false)
		return
	}
	if t.probing || (*f == t.file && time.Since(t.probed) < probeEvery) {
		return
	}

	writes := *f != t.file || t.failure != nil || time.Since(t.written) >= writeProbeEvery
	t.file, t.probing, t.probed = *f, true, time.Now()
	if writes {
		t.written = t.probed
	}
	o.probes.Go(func() {
		readable, err := probeTarget(ctx, f, writes)
		o.mu.Lock()
		defer o.mu.Unlock()
		t.probing = false
		if err != nil {
			t.fail(name, err, readable)
		} else if writes {
			t.failure = nil
		}
	})
}

func probeTarget(ctx context.Context, f *targetfile.File, writes bool) (readable bool, _ error) {
	ctx, cancel := context.WithTimeoutCause(ctx, probeTimeout, errors.New("it has not answered for a minute"))
	defer cancel()
	t, err := backup.Open(ctx, f)
	if err != nil {
		return false, err
	}
	defer t.Close()
	if !writes {
		return true, nil
	}
	return true, t.ProbeWrite(ctx)
}

func (t *offeredTarget) fail(name string, err error, readable bool) {
	if t.failure == nil {
		t.failingSince = time.Now()
	}
	t.failure = &openapi.TargetError{Target: name, Detail: words.Clip(err.Error(), maxTargetError), Readable: readable}
}

// noteFailure announces a job's error until the next probe. It returns since when the target fails, or zero.
func (o *offeredTargets) noteFailure(name string, err error, readable bool) (since time.Time) {
	o.change(name, func(t *offeredTarget) {
		t.fail(name, err, readable)
		t.probed, since = time.Now(), t.failingSince
	})
	return since
}

// noteSuccess has a failing target probed at once.
func (o *offeredTargets) noteSuccess(name string) {
	o.change(name, func(t *offeredTarget) {
		if t.failure != nil {
			t.probed = time.Time{}
		}
	})
}

func (o *offeredTargets) change(name string, do func(*offeredTarget)) {
	if o == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if t := o.targets[name]; t != nil {
		do(t)
	}
}
