package servicecmd

import (
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// StoreDiskFlags are the flags of an agent's disk for copies of volumes.
type StoreDiskFlags struct {
	Dir, Listen, advertise string
	Size                   ui.Size
	weight                 *float64
}

func (fl *StoreDiskFlags) register(f *pflag.FlagSet) {
	f.StringVar(&fl.Dir, "store-dir", "", "`FOLDER` for copies of volumes (default none)")
	f.Var(&fl.Size, "store-size", "maximum space for copies of volumes (default the size of the file system)")
	fl.weight = f.Float64("store-weight", 1, "`FACTOR` for the disk's share of the data: 0.5 fills it half as much as other disks, and 0 gives it no new copies")
	f.StringVar(&fl.Listen, "store-listen", "", "`HOST:PORT` to serve copies of volumes on (default the host of --listen, port "+agent.DefaultStorePort+")")
	f.StringVar(&fl.advertise, "store-advertise", "", "`HOST` or HOST:PORT at which gateways reach the copies of volumes (default that of --advertise)")
}

func (fl *StoreDiskFlags) set(o *agent.Options) {
	o.StoreDir, o.StoreSize, o.StoreListen, o.StoreAdvertise = fl.Dir, int64(fl.Size), fl.Listen, fl.advertise
	if fl.weight != nil && *fl.weight != 1 {
		o.StoreWeight = fl.weight
	}
}
