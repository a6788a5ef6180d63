package agent

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/copies"
)

// descriptions stores what the control plane says about the volumes of the disk's copies. With it, they can be adopted when etcd is lost.
type descriptions struct {
	log     *slog.Logger
	disk    func() *copies.Disk
	news    wait.Signal                    // there is something to report
	waiting chan []openapi.CopyDescription // capacity 1
	warn    rate.Sometimes

	lacking map[string]bool // copies without a description at the last look
}

func newDescriptions(log *slog.Logger, disk func() *copies.Disk, news wait.Signal) *descriptions {
	return &descriptions{log: log, disk: disk, news: news, waiting: make(chan []openapi.CopyDescription, 1), warn: rate.Sometimes{Interval: time.Hour}}
}

// asked hands on the descriptions of an answer. It never waits: the next answer repeats what is dropped.
func (d *descriptions) asked(some []openapi.CopyDescription) {
	if len(some) == 0 {
		return
	}
	select {
	case d.waiting <- some:
	default:
	}
}

// look has a report sent when there is a new copy, whose description comes with the answer. Only one goroutine calls it.
func (d *descriptions) look(all []copies.Copy) {
	before := d.lacking
	d.lacking = map[string]bool{}
	for i := range all {
		if c := &all[i]; c.Described == 0 && !c.Removing {
			if d.lacking[c.ID] = true; !before[c.ID] {
				d.news.Notify()
			}
		}
	}
}

// run stores descriptions until ctx ends.
func (d *descriptions) run(ctx context.Context) {
	for {
		select {
		case some := <-d.waiting:
			d.store(ctx, some)
		case <-ctx.Done():
			return
		}
	}
}

func (d *descriptions) store(ctx context.Context, some []openapi.CopyDescription) {
	for _, one := range some {
		disk := d.disk()
		if disk == nil || ctx.Err() != nil {
			return
		}
		if err := disk.Describe(one.CopyID, one.Text); err != nil && !errors.Is(err, copies.ErrNoCopy) {
			d.warn.Do(func() {
				d.log.Warn("can't store the name and size of a volume beside its copy; the agent tries again", "err", err)
			})
		}
	}
}
