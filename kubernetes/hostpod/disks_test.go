package hostpod

import (
	"context"
	"errors"
	"os"
	"testing"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
)

// withDisks is a Machine on which all disks are fit, except for the disk bad.
type withDisks struct{ Machine }

func (withDisks) ExamineDisk(dir string) (machine.Disk, error) {
	if dir == "bad" {
		return machine.Disk{}, errors.New("it is unfit")
	}
	return machine.Disk{Dir: dir}, nil
}

func TestUnfitDiskKeepsNoOtherOut(t *testing.T) {
	s := newScene(t)
	s.want(os.MkdirAll(s.Machine.(container).Path(machine.ManagerDir), 0o700), "")
	s.k.Set("podtemplates/"+guardTemplate, "template: {}")
	s.want(s.look(t.Context()), "")
	s.Machine, s.Host = withDisks{s.Machine}, alone{s.Host}
	s.isSafe.Store(true)

	s.want(s.addOneOf(t.Context(), []string{"bad"}), "unfit")
	s.want(s.addOneOf(t.Context(), []string{"bad", "good"}), "unfit", "maintenance n1 --for 15m0s", "disk add good")
}

// alone is a Host whose cluster has no others.
type alone struct{ Host }

func (alone) List(context.Context) (manager.Cluster, error) { return manager.Cluster{}, nil }
