package servicecmd

import (
	"regexp"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

// StoreDiskFlags are the flags of an agent's disk for copies of volumes.
type StoreDiskFlags struct {
	Dirs              folders
	Listen, advertise string
	Size              ui.Size
	weight            *float64
	keepFree          int
	pageCache         bool
}

func (fl *StoreDiskFlags) register(f *pflag.FlagSet) {
	f.Var(&fl.Dirs, "store-dir", "`FOLDER` for copies of volumes; repeat it for each disk (default none)")
	f.Var(&fl.Size, "store-size", "maximum space for copies of volumes on each disk (default the size of the file system)")
	f.IntVar(&fl.keepFree, "store-keep-free", 0,
		"`PERCENT` of a file system that stays free if the store disk is a folder in it (default 5, at most 10GiB)")
	fl.weight = f.Float64("store-weight", 1, "`FACTOR` for the disk's share of the data: 0.5 fills it half as much as other disks, and 0 gives it no new copies")
	ui.PageCacheFlag(f, &fl.pageCache)
	f.StringVar(&fl.Listen, "store-listen", "", "`HOST:PORT` to serve copies of volumes on (default the host of --listen, port "+agent.DefaultStorePort+")")
	f.StringVar(&fl.advertise, "store-advertise", "", "`HOST` or HOST:PORT at which gateways reach the copies of volumes (default that of --advertise)")
}

func (fl *StoreDiskFlags) set(o *agent.Options) {
	if len(fl.Dirs) > 0 {
		o.StoreDir, o.MoreStoreDirs = fl.Dirs[0], fl.Dirs[1:]
	}
	o.StoreSize, o.StoreListen, o.StoreAdvertise = int64(fl.Size), fl.Listen, fl.advertise
	o.PageCache, o.StoreKeepFree = fl.pageCache, fl.keepFree
	if fl.weight != nil && *fl.weight != 1 {
		o.StoreWeight = fl.weight
	}
}

// folders is a flag that can be repeated. A comma separates folders only before a slash, so a name may have commas.
type folders []string

// nextFolder matches between two folders of a list; read-only.
var nextFolder = regexp.MustCompile(`\s*,\s*(\.{0,2}/)`)

// Set implements pflag.Value. An empty text clears the list.
func (f *folders) Set(text string) error {
	if *f = append(*f, strings.Split(nextFolder.ReplaceAllString(text, "\x00$1"), "\x00")...); text == "" {
		*f = nil
	}
	return nil
}

// Collects implements [ui.Collector].
func (*folders) Collects() {}

func (f *folders) String() string { return strings.Join(*f, ",") }

// Type implements pflag.Value.
func (*folders) Type() string { return "string" }
