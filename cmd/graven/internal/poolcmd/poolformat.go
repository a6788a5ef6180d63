package poolcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/pmemlog/format"
)

// poolFormatFlags are the flags of `pool format`.
type poolFormatFlags struct {
	size                       ui.Size
	replicas                   int
	media, durability, cluster string
	overwrite                  bool
}

func newPoolFormat(a *ui.App) *cobra.Command {
	fl := poolFormatFlags{size: agent.DefaultPoolSize}
	cmd := &cobra.Command{
		Use:   "format PATH",
		Short: "Create an empty pool",
		Long: `Create an empty pool in a new file or on a device. If PATH is the --dir of an
agent, the pool gets the file name that the agent expects. Existing files and
pools are never overwritten; other data on a device only with --overwrite.

An agent creates the pool in its --dir automatically. Create it yourself to
choose the number of replicas, or the cluster that may use it. A pool for an
agent's --pool must always be created first. A pool's file is sparse until it
is used.`,
		Example: `  graven pool format /var/lib/graven --size 64GiB
  graven pool format ./d4/pool --size 1GiB --replicas 64
  graven pool format /mnt/pmem0/graven --size 64GiB --media pmem`,
		Args: ui.Exactly("PATH"),
	}
	f := cmd.Flags()
	f.Var(&fl.size, "size", "size of the pool; on a device, the default is the whole device")
	f.IntVar(&fl.replicas, "replicas", pmemlog.DefaultReplicas, fmt.Sprintf("maximum number of replicas, 1 to %d", pmemlog.MaxReplicas))
	f.StringVar(&fl.media, "media", agent.MediaFile, "`MEDIUM` of the pool: file or pmem (persistent memory)")
	ui.DurabilityFlag(f, &fl.durability)
	f.StringVar(&fl.cluster, "cluster", "", "`UUID` of the cluster that may use the pool (default the first one that does)")
	f.BoolVar(&fl.overwrite, "overwrite", false, "overwrite other data on a device")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		o, err := fl.options(args[0], cmd.Flags().Changed("size"))
		if err != nil {
			return err
		}
		if err := o.make(); err != nil {
			return err
		}
		return withPool(cmd.Context(), o.path, func(v *View) error {
			info := v.info()
			return a.ShowValue(info, info.identityRows)
		})
	}
	return cmd
}

// newPoolOptions are the arguments and flags of `pool format`.
type newPoolOptions struct {
	path       string
	media      string
	durability pmemlog.Durability
	pmemlog.FormatOptions
}

func (fl *poolFormatFlags) options(path string, sized bool) (*newPoolOptions, error) {
	if err := ui.OneOf("media", fl.media, agent.MediaFile, agent.MediaPmem); err != nil {
		return nil, err
	}
	if err := ui.CheckPoolMedia(fl.media, fl.durability); err != nil {
		return nil, err
	}
	if fl.replicas < 1 || fl.replicas > pmemlog.MaxReplicas {
		return nil, fault.Invalidf("--replicas is %d: must be 1 to %d", fl.replicas, pmemlog.MaxReplicas)
	}
	o := &newPoolOptions{path: path, media: fl.media, durability: pmemlog.Durability(fl.durability)}
	o.PoolID, o.Size, o.Replicas, o.Overwrite = format.ID(uuid.New()), int64(fl.size), fl.replicas, fl.overwrite
	if fl.cluster != "" {
		id, err := uuid.Parse(fl.cluster)
		if err != nil || id == uuid.Nil {
			return nil, fault.Invalidf("--cluster is %q: must be the UUID of a cluster, which `graven status` shows", fl.cluster)
		}
		o.ClusterID = format.ID(id)
	}
	info, err := os.Stat(path)
	switch {
	case err != nil: // it is new
	case info.IsDir():
		o.path = filepath.Join(path, agent.PoolFile)
	case info.Mode()&fs.ModeDevice != 0 && !sized:
		o.Size = 0
	}
	return o, nil
}

// make creates the pool and closes it.
func (o *newPoolOptions) make() error {
	var p *pmemlog.Pool
	var err error
	if o.media == agent.MediaPmem {
		p, err = pmemlog.CreatePMemPool(o.path, o.FormatOptions, o.durability)
	} else {
		p, err = pmemlog.CreateFilePool(o.path, o.FormatOptions)
	}
	switch {
	case errors.Is(err, pmemlog.ErrRange):
		return fault.Invalidf("%s", err)
	case errors.Is(err, fs.ErrNotExist):
		return fault.WithHint(fmt.Errorf("folder %s does not exist", filepath.Dir(o.path)), "create it first; the user that runs the agent needs write access")
	case errors.Is(err, pmemlog.ErrForeign):
		return fault.WithHint(poolFailed(o.path, err), "--overwrite replaces the data on the device")
	case err != nil:
		return poolFailed(o.path, err)
	}
	return p.Close()
}
