package gateway

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/datakeys"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
)

// keyPause is the pause between two requests for keys while the key service does not work.
const keyPause = time.Second

// Encryption returns how a reader of a volume gets its data keys.
func (c *Cluster) Encryption(v *openapi.Volume) volume.Encryption {
	e := volume.Encryption{Unwrap: func(ctx context.Context, k format.WrappedKeys) ([]byte, error) {
		return c.unwrap(ctx, v, k, false)
	}}
	if v.Encryption != nil {
		e.Wrapped = format.WrappedKeys(*v.Encryption)
	}
	return e
}

// DataKeys remembers the keys that an operation has got last, so that it needs the key service only once.
type DataKeys struct{ last atomic.Pointer[[]byte] }

// Keep remembers keys. d may be nil.
func (d *DataKeys) Keep(keys []byte) {
	if d != nil {
		d.last.Store(&keys)
	}
}

// find returns the keys with a digest, or nil.
func (d *DataKeys) find(digest string) []byte {
	if d == nil {
		return nil
	}
	if keys := d.last.Load(); keys != nil && datakeys.Digest(*keys) == digest {
		return *keys
	}
	return nil
}

// unwrap returns a volume's data keys. With waits, it outlasts a key service that does not work.
func (c *Cluster) unwrap(ctx context.Context, v *openapi.Volume, k format.WrappedKeys, waits bool) ([]byte, error) {
	if keys := c.DataKeys.find(k.Digest); keys != nil {
		return keys, nil
	}
	request := openapi.UnwrapVolumeKeysRequest{Keys: openapi.WrappedKeys(k)}
	var down error
	for {
		got, err := apicall.Answer[openapi.DataKeys](
			c.API.UnwrapVolumeKeysWithResponse(apiclient.Repeatable(ctx), v.VolumeID, request))
		switch {
		case err == nil:
			c.DataKeys.Keep(got.DataKeys)
			return got.DataKeys, nil
		case ctx.Err() != nil:
			return nil, cmp.Or(down, err)
		case !waits || !IsUnreachable(err):
			return nil, err
		case down == nil:
			c.Feedback.Waiting(fmt.Sprintf("waiting for the keys of volume %s: %v", v.Name, err))
			c.Logger.Warn("waiting for the volume's keys", "err", err)
		}
		if down = err; wait.Sleep(ctx, keyPause) != nil {
			return nil, err
		}
	}
}

// fetchKeys gets the data keys by a volume's record, ahead of their use.
func (c *Cluster) fetchKeys(ctx context.Context, v *openapi.Volume, waits bool) error {
	if v.Encryption == nil {
		return nil
	}
	if _, err := c.unwrap(ctx, v, format.WrappedKeys(*v.Encryption), waits); err != nil {
		return fmt.Errorf("open volume %s: %w", v.Name, err)
	}
	return nil
}

// needsKeys reports whether the open fails without the data keys. Other opens get them if they read or write.
func (g *Gateway) needsKeys() bool { return g.o.Mode == serve || g.o.NeedsKeys }

// prepareKeys keeps a gateway without keys from fencing a gateway that has them. If there is no such gateway, the
// open goes on to the checkpoint, because the record may be outdated or damaged.
func (g *Gateway) prepareKeys(ctx context.Context) error {
	if !g.needsKeys() {
		return nil
	}
	if patience := g.patience(ctx); patience > 0 && (g.o.Mode != serve || g.o.server.o.Program) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, patience)
		defer cancel()
	}
	err := g.fetchKeys(ctx, &g.Record, !g.isForJob())
	takesOver := g.o.Mode == serve && g.o.server.o.Takeover
	if openapi.IsProblem(err, openapi.ProblemKeyUnusable) && g.Record.Log.Writer == nil && !takesOver {
		return nil
	}
	return err
}

// Rewrap gives the open volume another master key. The record names that key before a checkpoint has it, and drops
// the former key only after that checkpoint is registered. So it lists each key that the volume may need.
func (g *Gateway) Rewrap(ctx context.Context, masterKey string) error {
	g.wrapping.Lock()
	defer g.wrapping.Unlock()
	next, err := apicall.Answer[openapi.WrappedKeys](g.API.RewrapVolumeKeysWithResponse(
		apiclient.Repeatable(ctx), g.who.Volume, openapi.RewrapVolumeKeysRequest{
			WriterID: g.who.WriterID, Epoch: int64(g.who.Epoch), Nonce: g.who.Nonce,
			Keys: openapi.WrappedKeys(g.Volume.WrappedKeys()), MasterKey: masterKey,
		}))
	if err != nil {
		return err
	}
	if err := g.Volume.Rewrap(ctx, format.WrappedKeys(next)); err != nil {
		return err
	}
	return g.recordKeys(ctx, next, "")
}

// correctKeys replaces the keys in a record that was restored or damaged. Only Rewrap ends a rotation.
func (g *Gateway) correctKeys(ctx context.Context, record *openapi.Volume) error {
	if record.Encryption == nil {
		return nil
	}
	if !g.wrapping.TryLock() {
		return InUsef("volume %s is getting another master key", record.Name)
	}
	defer g.wrapping.Unlock()
	if err := g.correctPlaintext(ctx, record); err != nil {
		g.Logger.Info("the volume's record does not say whether it has plain blocks until the next open", "err", err)
	}
	stored := openapi.WrappedKeys(g.Volume.WrappedKeys())
	if stored == *record.Encryption || slices.Contains(record.NextMasterKeys, stored.MasterKey) {
		return nil
	}
	return g.recordKeys(ctx, stored, "")
}

// correctPlaintext has a record say whether the volume has plain blocks. It repeats "some", because a server that has
// inferred that from an origin would forget it with the origin.
func (g *Gateway) correctPlaintext(ctx context.Context, record *openapi.Volume) error {
	found := openapi.PlaintextNone
	if g.Volume.Stats().PartlyPlain {
		found = openapi.PlaintextSome
	}
	if record.Plaintext == "" || (record.Plaintext == found && found == openapi.PlaintextNone) {
		return nil
	}
	return g.recordKeys(ctx, *record.Encryption, found)
}

// recordKeys registers the newest checkpoint, and then its keys, or only its plaintext unless that is "".
func (g *Gateway) recordKeys(ctx context.Context, keys openapi.WrappedKeys, plaintext openapi.Plaintext) error {
	if err := g.Reporter.Now(ctx); err != nil {
		return err
	}
	_, err := apicall.Checked(g.API.RecordVolumeKeysWithResponse(ctx, g.who.Volume,
		openapi.RecordVolumeKeysRequest{
			WriterID: g.who.WriterID, Epoch: int64(g.who.Epoch), Nonce: g.who.Nonce, Keys: keys, Plaintext: plaintext,
		}))
	return err
}
