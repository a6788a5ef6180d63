package manager

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/objects"
)

// allowPause is the backoff after systemd has refused to give the running agent a folder.
const allowPause = 30 * time.Second

// targetFolders returns the sorted folders of the cluster's targets whose files this host has.
func (h *Host) targetFolders() (dirs []string) {
	for secret := range h.readEditions(heldFile) {
		kind, name := secret.split()
		if kind != Target {
			continue
		}
		f, err := targetfile.Read(h.Machine.Path(targetfile.Default.Path(name)))
		if err != nil {
			continue // keepSecrets reports the file, or fetches it again
		}
		where, _ := objects.ParseLocation(f.URL)                                    // the agent reports a wrong address
		if where.Dir != "" && !strings.ContainsFunc(where.Dir, unicode.IsControl) { // no unit can name such a path
			dirs = append(dirs, where.Dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// keepTargetFolders lets the agent write to the folders of targets. It never restarts the agent: all hosts get a target
// at the same moment, and guests would wait. It runs apart from keepSecrets, because a share may hang.
func (s *service) keepTargetFolders(ctx context.Context) {
	f := &folderKeeper{service: s}
	s.repeat(ctx, "let the agent write to the folders of backup targets", busyPause, f.follow)
}

type folderKeeper struct {
	*service
	loaded string               // the drop-in that systemd is known to have read
	tried  map[string]allowance // for each folder that exists
}

// allowance is the result of giving the running agent a folder.
type allowance struct {
	at  time.Time
	err error
}

func (f *folderKeeper) follow(ctx context.Context) error {
	var dropIn string
	dirs := f.targetFolders()
	present, err := wait.Unless(ctx, func() (present []string, _ error) {
		dropIn, present = f.Machine.PlanTargets(dirs)
		return present, nil
	})
	if err != nil {
		return err
	}
	if err := f.install(ctx, dropIn); err != nil {
		return err
	}

	before := f.tried
	f.tried = map[string]allowance{}
	for _, dir := range present {
		a, known := before[dir]
		if !known || (a.err != nil && time.Since(a.at) > f.paced(allowPause)) {
			a = allowance{time.Now(), f.Machine.Services.Allow(ctx, machine.AgentUnit, dir)}
		}
		f.tried[dir] = a
		if a.err != nil {
			err = cmp.Or(err, fmt.Errorf("%s: %w; restart graven-agent, on one host at a time", dir, a.err))
		}
	}
	return err
}

func (f *folderKeeper) install(ctx context.Context, dropIn string) error {
	if has, _ := f.Machine.Read(machine.TargetsDropIn); string(has) == dropIn && f.loaded == dropIn {
		return nil
	}
	return f.locked(ctx, func() error {
		if f.IsLeaving() {
			return nil
		}
		if err := f.Machine.WriteTargets(dropIn); err != nil {
			return err
		}
		if err := f.Machine.Services.Reload(ctx); err != nil {
			return err
		}
		f.loaded = dropIn
		return nil
	})
}
