package gateway

import (
	"context"
	"sync"
	"sync/atomic"
	"weak"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/gateway/control"
	"github.com/gravenio/graven/volume/internal/feedback"
)

// CompactWriter is the writer's name of a job that compacts an idle volume.
const CompactWriter = "volume compact"

// compressOption passes changes of the option compress to the volume that a server has open. It remembers the last
// change, which may arrive after an open has read the volume's record.
type compressOption struct {
	mu   sync.Mutex
	last *bool
	open weak.Pointer[volume.Volume] // it must not keep the memory of a volume that was closed
}

func (c *compressOption) set(on *bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = on
	if v := c.open.Value(); v != nil {
		v.SetCompress(on)
	}
}

func (c *compressOption) passTo(v *volume.Volume) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open = weak.Make(v)
	if c.last != nil {
		v.SetCompress(c.last)
	}
}

// Compact compresses or expands the volume's data with feedback, and collects its garbage. It returns how many bytes it
// has converted, and what is left. It sets the functions in o.
func (g *Gateway) Compact(
	ctx context.Context, o volume.CompactOptions, say *feedback.Sink,
) (converted int64, _ openapi.Compression, _ error) {
	verb := "compacting "
	if g.Volume.Stats().Compression.On {
		verb = "compressing "
	}
	var done, total atomic.Int64
	defer say.Track(feedback.Compact, func() feedback.Progress {
		p := feedback.Progress{Text: verb + g.Record.Name, Done: done.Load()}
		if p.Left = max(0, total.Load()-p.Done); p.Left > 0 {
			p.Text += ": " + words.Size(p.Left) + " left"
		}
		return p
	})()
	o.Record = g.Reporter.Record
	o.Progress = func(n, of int64) {
		total.Store(of)
		done.Store(n)
	}
	left, err := g.Volume.Compact(ctx, o)
	return done.Load(), control.CompressionOf(left), err
}
