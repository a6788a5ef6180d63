package manage

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/targetfile"
	"github.com/gravenio/graven/volume/objects"
)

// probePatience is how long an agent waits for a look at a target's folder, whose file system may hang.
const probePatience = 100 * time.Millisecond

// offeredTargets are the backup targets that an agent announces. It announces a folder once it has found that
// folder, so that a host without the mount takes no jobs from the others. It is not safe for concurrent use.
type offeredTargets struct {
	files  targetfile.Folder
	log    *slog.Logger
	probes map[string]*targetProbe // one for each file
	logged string
}

// targetProbe is the search for a target's folder.
type targetProbe struct {
	result        chan error // nil unless a look is under way
	found, logged bool
}

func newOfferedTargets(files targetfile.Folder, log *slog.Logger) *offeredTargets {
	return &offeredTargets{files: files, log: log, probes: map[string]*targetProbe{}}
}

// names returns the sorted names. It logs each new trouble once.
func (o *offeredTargets) names() []string {
	names, err := o.files.Names()
	if len(names) > targetfile.Max {
		names, err = names[:targetfile.Max], fmt.Errorf("%s has more than %d targets", o.files, targetfile.Max)
	}
	if err != nil && err.Error() != o.logged {
		o.logged = err.Error()
		o.log.Warn("the agent does not announce all backup targets", "err", err)
	}
	maps.DeleteFunc(o.probes, func(name string, _ *targetProbe) bool { return !slices.Contains(names, name) })
	return slices.DeleteFunc(names, func(name string) bool { return !o.isFound(name) })
}

func (o *offeredTargets) isFound(name string) bool {
	p := o.probes[name]
	if p == nil {
		p = &targetProbe{}
		o.probes[name] = p
	}
	if p.found {
		return true
	}
	if p.result == nil {
		result := make(chan error, 1)
		go func() { result <- o.findFolder(name) }()
		p.result = result
	} else if len(p.result) == 0 {
		return false
	}
	select {
	case err := <-p.result:
		if p.result, p.found = nil, err == nil; !p.found && !p.logged {
			p.logged = true
			o.log.Warn("the agent takes no jobs of a backup target until it has its folder", "target", name, "err", err)
		}
	case <-time.After(probePatience):
	}
	return p.found
}

// findFolder returns nil for a bucket, and for a wrong file, which a job explains to its user.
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
