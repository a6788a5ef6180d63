package main

import (
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// storeDiskFlags are the flags of an agent's disk for copies of volumes.
type storeDiskFlags struct {
	dir, listen, advertise string
	size                   ui.Size
}

func (fl *storeDiskFlags) register(f *pflag.FlagSet) {
	f.StringVar(&fl.dir, "store-dir", "", "`FOLDER` for copies of volumes (default none)")
	f.Var(&fl.size, "store-size", "maximum space for copies of volumes (default the size of the file system)")
	f.StringVar(&fl.listen, "store-listen", "", "`HOST:PORT` to serve copies of volumes on (default the host of --listen, port "+agent.DefaultStorePort+")")
	f.StringVar(&fl.advertise, "store-advertise", "", "`HOST` or HOST:PORT at which gateways reach the copies of volumes (default that of --advertise)")
}

func (fl *storeDiskFlags) set(o *agent.Options) {
	o.StoreDir, o.StoreSize, o.StoreListen, o.StoreAdvertise = fl.dir, int64(fl.size), fl.listen, fl.advertise
}
