package volume

import (
	"context"
	"time"
)

// unanswered is a read of the store that was failing when its reader gave up.
type unanswered struct {
	object  string
	failing uint64 // see health.fail
}

// retryRead is retry for a read of an object. A reader that gives up does not make the store work: see askAgain.
func (v *Volume) retryRead(ctx context.Context, object string, f func(context.Context) (final bool, err error)) error {
	var failed error // the store's last own error
	begun := time.Now()
	err := v.retry(ctx, "read from the store", func(ctx context.Context) (bool, error) {
		final, err := f(ctx)
		if ctx.Err() == nil {
			failed = err
		}
		return final, err
	})
	if err == nil || ctx.Err() == nil || failed == nil || isLost(failed) || time.Since(begun) <= failingAfter {
		return err
	}
	u := unanswered{object, v.health.fail(0, failed)}
	select {
	case v.unanswered <- u:
	default: // another one stands for it
		v.health.ended(u.failing)
	}
	return err
}

// askAgain repeats the reads that their readers have given up, until the store answers. The store counts as failing until then.
func (v *Volume) askAgain() {
	for {
		select {
		case u := <-v.unanswered:
			_ = v.retry(v.life.ctx, "read from the store", func(ctx context.Context) (bool, error) { // any answer will do
				err := v.store.Get(ctx, u.object, 0, make([]byte, 1))
				return isLost(err), err
			})
			if v.life.ctx.Err() == nil {
				v.health.ended(u.failing)
			}
		case <-v.life.ctx.Done():
			return
		}
	}
}
