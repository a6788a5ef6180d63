package servicecmd

import (
	"fmt"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/store"
)

// partSize is the flag --part-size.
type partSize struct{ ui.Size }

func (p *partSize) register(f *pflag.FlagSet) {
	f.Var(p, "part-size", "size to which each part of a volume on the daemons' disks grows (default by the sizes of the volume and the disks)")
}

// Set implements pflag.Value.
func (p *partSize) Set(text string) error {
	if err := p.Size.Set(text); err != nil || p.Size == 0 || p.Size >= store.MinPartBytes {
		return err
	}
	return fmt.Errorf("must be at least %s, such as 16GiB", words.Size(int64(store.MinPartBytes)))
}
