package backup

import "context"

// probeObject is written and deleted to find out whether a client can write.
const probeObject = "probe"

// ProbeWrite returns the error that a backup would meet with its first write.
func (t *Target) ProbeWrite(ctx context.Context) error {
	if err := t.put(ctx, probeObject, []byte(probeObject)); err != nil {
		return err
	}
	_ = t.store.Delete(ctx, probeObject) // keys that may not delete can still make backups
	return nil
}
