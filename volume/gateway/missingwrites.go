package gateway

import (
	"context"
	"fmt"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway/control"
)

// missingWrites decides what an open does about staged writes that no copy returns at present.
type missingWrites struct {
	g        *Gateway
	reported time.Time
}

// decide is volume.Options.MissingWrites. A gateway for NBD clients waits like its guests, a recovery asks its user,
// and any other open fails.
func (m *missingWrites) decide(ctx context.Context, blocks int, first *volume.DamagedError) (giveUp bool, _ error) {
	g := m.g
	if g.o.Recovery != nil {
		err := g.o.Recovery.giveUpStaged(ctx, g, blocks, first)
		return err == nil, err
	}
	if g.o.Mode != serve || g.o.server.o.Program {
		return false, first
	}

	if time.Since(m.reported) >= control.NumbersEvery {
		m.reported = time.Now()
		err := g.notOpened(ctx, first)
		g.Logger.Error("the open waits for acknowledged writes", "blocks", blocks, "err", err,
			"remedy", StageRemedy(g.Record.Name))
	}
	return false, nil
}

// StageRemedy says what to do about a stage without which a volume can't be opened.
func StageRemedy(name string) string {
	return fmt.Sprintf("start the daemons that have copies of the volume, or put the file back: then nothing is lost. "+
		"Otherwise stop its gateway; `graven volume recover %s` gives up only the blocks that can't be read", name)
}

// giveUpStaged returns nil if the user gives up blocks of staged writes.
func (r *Recovery) giveUpStaged(ctx context.Context, g *Gateway, blocks int, first *volume.DamagedError) error {
	count := words.Count(uint64(blocks), "block")
	// A confirmation holds for the same text, so the text leaves out the copies' errors, which vary.
	g.Feedback.Infof("No copy that answers has %s of the newest writes intact, first in object %s. "+
		"Start all daemons with copies, or put the file back, if you can: then nothing is lost.\n"+
		"Otherwise these blocks can't be read until they are written again. All other blocks stay.",
		count, first.Object)
	if err := r.confirm(ctx, g); err != nil {
		return err
	}

	r.confirmed.Store(true)
	if err := r.record(ctx, g, "stages", "a recovery has given up "+count+" of the newest writes"); err != nil {
		g.Logger.Warn("the journal does not have this recovery", "err", err)
	}
	return nil
}
