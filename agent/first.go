package agent

import (
	"errors"
	"io/fs"
	"os"

	"github.com/gravenio/graven/volume/copies"
)

// firstStart checks that the agent can listen and has its store disk, if New would create a pool: a start that fails must leave none behind, whose size
// the next start could only enlarge. Wrong options are left to New, which refuses them before it creates anything.
func firstStart(o Options) error {
	o = o.withDefaults()
	if o.Media == MediaVolatile || o.validate() != nil {
		return nil
	}
	if _, err := os.Stat(o.poolPath()); !errors.Is(err, fs.ErrNotExist) {
		return nil //nolint:nilerr // there is a pool
	}
	for _, at := range []struct{ field, address string }{{"Listen", o.Listen}, {"MetricsListen", o.MetricsListen}, {"StoreListen", o.StoreListen}} {
		if at.address == "" {
			continue
		}
		ln, err := listen(at.field, at.address)
		if err != nil {
			return err
		}
		defer ln.Close()
	}
	for _, dir := range o.storeDirs() {
		if CreatesStore(o.Dir, dir) {
			continue
		}
		if err := examineStore(absolute(dir), &copies.Options{Size: uint64(o.StoreSize)}); err != nil {
			return err
		}
	}
	return nil
}
