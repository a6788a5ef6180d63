package hostpod

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/moby/sys/mountinfo"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/internal/fault"
)

// disks returns the folders at which store disks are mounted. A folder whose disk is missing is none of them, so no
// copies get onto the node's own file system by mistake.
func (p *Pod) disks() (dirs []string, _ error) {
	if p.DisksBelow == "" {
		return nil, nil
	}
	entries, err := os.ReadDir(p.DisksBelow)
	for _, e := range entries {
		dir := filepath.Join(p.DisksBelow, e.Name())
		if isMounted, _ := mountinfo.Mounted(dir); isMounted && e.IsDir() {
			dirs = append(dirs, dir)
		}
	}
	if err == nil && len(dirs) == 0 {
		err = fault.WithHint(fmt.Errorf("node %s has no disk below %s", p.self.Spec.NodeName, p.DisksBelow),
			"mount its disks; a new one is an empty file system at a folder such as %s",
			filepath.Join(p.DisksBelow, "disk1"))
	}
	return dirs, err
}

// addDisks adds an empty disk that has been mounted since the join, also in the place of a former disk. That restarts
// the agent, so it takes a turn. A disk that an operator has removed is still a store disk, and stays out.
func (p *Pod) addDisks(ctx context.Context) error {
	mounted, err := p.disks()
	if err != nil {
		return err
	}
	return p.addOneOf(ctx, mounted)
}

// addOneOf adds the first new disk that is fit. An unfit disk takes no turn, and keeps no other out.
func (p *Pod) addOneOf(ctx context.Context, mounted []string) (problems error) {
	for _, dir := range mounted {
		if machine.IsStoreDisk(dir) {
			continue
		}
		if _, err := p.Machine.ExamineDisk(dir); err != nil {
			problems = errors.Join(problems, err)
			continue
		}
		if err := p.takeTurn(ctx); err != nil {
			return fault.WithHint(err, "`graven cluster disk add %s` in this pod adds the disk at once", dir)
		}
		return errors.Join(p.Cluster(ctx, "", "disk", "add", dir), problems)
	}
	return problems
}
