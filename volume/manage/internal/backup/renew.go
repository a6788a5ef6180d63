package backup

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/gravenio/graven/internal/files/atomicfile"
	"github.com/gravenio/graven/internal/volumes/schedule"
)

// An object lock counts from the object's creation. No restore begins without the store's marker and keyCheck, which
// are older than any backup, so their locks would end first. Each backup therefore writes both again when they are due.
//
// keyCheck has the time of that, so all volumes and clusters together add one version a day. It is written last, and
// so an interrupted renewal is repeated.

// maxKeyCheck limits what is read of keyCheck's content, in bytes.
const maxKeyCheck = 256

// renew writes both objects again unless they are younger than a day, and than a policy's refresh if that is not zero.
func (t *Target) renew(ctx context.Context, refresh time.Duration) error {
	if t.storeID == "" {
		return nil
	}
	renewed, err := t.lastRenewal(ctx)
	if age := t.now().Sub(renewed).Abs(); err == nil && age >= min(schedule.Day, cmp.Or(refresh, schedule.Day)) {
		if err = t.put(ctx, markerFile, []byte(t.storeID+"\n")); err == nil {
			err = t.putKeyCheck(ctx, "\n"+t.now().UTC().Format(time.RFC3339))
		}
	}
	if err != nil {
		return fmt.Errorf("%s and %s, which each restore needs, were not written again: %w", markerFile, keyCheck, err)
	}
	return nil
}

// lastRenewal returns zero if there was none. It fails if the place has got another key, whose objects must stay.
func (t *Target) lastRenewal(ctx context.Context) (at time.Time, _ error) {
	sealed, err := t.get(ctx, keyCheck, maxPiece)
	if err != nil {
		return at, err
	}
	err = t.unseal(keyCheck, sealed, func(in io.Reader) error {
		content, err := io.ReadAll(io.LimitReader(in, maxKeyCheck))
		at, _ = time.Parse(time.RFC3339, strings.TrimPrefix(string(content), keyCheck+"\n"))
		return err
	})
	return at, err
}

func (t *Target) putKeyCheck(ctx context.Context, suffix string) error {
	write := atomicfile.Bytes([]byte(keyCheck + suffix))
	sealed, err := t.newSealer(0).seal(func(w *zstd.Encoder) error { return write(w) })
	if err != nil {
		return err
	}
	return t.put(ctx, keyCheck, sealed)
}
