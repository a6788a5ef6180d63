package volume

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// lifetime ends when a volume is closed or fenced, and counts the volume's goroutines. It is a
// handle: each part of a volume has a copy.
type lifetime struct {
	ctx     context.Context // canceled when the volume ends
	cancel  context.CancelFunc
	running *sync.WaitGroup // the goroutines for which Close waits
	opened  time.Time
	log     interface{ Err() error }
	logger  *slog.Logger
}

func newLifetime(o *Options) lifetime {
	ctx, cancel := context.WithCancel(context.Background())
	return lifetime{ctx: ctx, cancel: cancel, running: &sync.WaitGroup{}, opened: time.Now(), log: o.Log, logger: o.Logger}
}

// err returns why the volume has ended, or nil.
func (l *lifetime) err() error {
	if l.ctx.Err() == nil {
		return nil
	}
	if err := l.log.Err(); err != nil {
		return fmt.Errorf("%w: %w", ErrClosed, err)
	}
	return ErrClosed
}

// fail ends the volume because its log accepts no more records.
func (l *lifetime) fail(err error) {
	if l.ctx.Err() == nil {
		l.logger.Warn("the volume's log can't be written any more: the volume ends", "err", err)
	}
	l.cancel()
}
