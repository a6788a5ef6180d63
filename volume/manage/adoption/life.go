package adoption

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/gravenio/graven/internal/volumes/description"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

const (
	// WatchTime is how long a volume must show no sign of life. It covers three pulses, and the 30 s after which a
	// gateway stores any write.
	WatchTime = 3*description.PulseEvery + watchPause
	// watchPause is the time between two looks at the store.
	watchPause = description.PulseEvery / 2
)

// ErrAlive means that a gateway has shown a sign of life.
var ErrAlive = errors.New("it is in use")

// ReadPulse returns a volume's pulse, or the zero value if the store has no intact pulse.
func ReadPulse(ctx context.Context, store objects.Store, volumeID string) (description.Pulse, error) {
	text, err := store.Tail(ctx, description.PulseObject(volumeID), description.MaxBytes)
	if err != nil && !errors.Is(err, objects.ErrNotExist) && !errors.Is(err, objects.ErrUnreadable) {
		return description.Pulse{}, fmt.Errorf("read the pulse of volume %s: %w", volumeID, err)
	}
	return description.DecodePulse(text), nil
}

// Watch looks for signs of life in a folder or a bucket, for as long as it is told, and at least once. ownCluster is
// the ID of the cluster that wants to carry out the plan. A new plan then leaves out the volumes that are in use.
//
// A volume is in use if it changes, or if one of its origins or clones does. It is also in use if it belongs to another
// cluster of which any volume changes: that cluster still exists, and may open its idle volumes at any time.
//
// No pulse makes the watch needless. A gateway may be restarting under its guest, and one of 0.12.0 stores no pulse.
func (c *Catalog) Watch(
	ctx context.Context, store objects.Store, plan *Plan, ownCluster string, d time.Duration,
) error {
	var wanted []*Volume
	for _, s := range plan.Steps {
		if !s.Unfinished {
			wanted = append(wanted, s.Volume)
		}
	}
	for end, again := time.Now().Add(d), true; again && len(wanted) > 0; again = time.Now().Before(end) {
		if err := wait.Sleep(ctx, min(d, watchPause)); err != nil {
			return err
		}
		for _, v := range c.dependents(wanted, ownCluster) {
			if errors.Is(v.Err, ErrAlive) {
				continue
			}
			err := v.Unchanged(ctx, store)
			if errors.Is(err, ErrAlive) {
				for _, other := range c.dependents([]*Volume{v}, ownCluster) {
					other.Err = err
				}
			} else if err != nil {
				return err
			}
		}
		wanted = slices.DeleteFunc(wanted, func(v *Volume) bool { return errors.Is(v.Err, ErrAlive) })
	}
	return nil
}

// WatchPulse returns ErrAlive if a volume's pulse changes within WatchTime.
func WatchPulse(ctx context.Context, store objects.Store, volumeID string) error {
	first, err := ReadPulse(ctx, store, volumeID)
	for end := time.Now().Add(WatchTime); err == nil && time.Now().Before(end); {
		if err = wait.Sleep(ctx, watchPause); err != nil {
			break
		}
		var now description.Pulse
		if now, err = ReadPulse(ctx, store, volumeID); err == nil && now != first {
			return fmt.Errorf("%w: host %s has just used it", ErrAlive, now.Host)
		}
	}
	return err
}

// dependents returns the unknown volumes that are in use if one of some volumes is, and the other way round.
func (c *Catalog) dependents(some []*Volume, ownCluster string) []*Volume {
	others := map[string]bool{}
	for _, v := range some {
		others[v.pulse.ClusterID] = v.pulse.ClusterID != "" && v.pulse.ClusterID != ownCluster
	}
	all := slices.Clone(some)
	for _, v := range c.Volumes() {
		if others[v.pulse.ClusterID] {
			all = append(all, v)
		}
	}
	return slices.DeleteFunc(c.relatives(all), func(v *Volume) bool { return v.Known })
}

// Unchanged returns ErrAlive if a volume's pulse or objects have changed since its catalog was read.
func (v *Volume) Unchanged(ctx context.Context, store objects.Store) error {
	pulse, err := ReadPulse(ctx, store, v.ID)
	if err != nil {
		return err
	}
	if pulse != v.pulse {
		return fmt.Errorf("%w: host %s of cluster %s has just used volume %s",
			ErrAlive, pulse.Host, pulse.ClusterID, v.Title())
	}
	return store.List(ctx, v.ID+"/", func(name string, _ int64) error {
		if n, ok := format.ParseName(name); ok && v.objects[n] == nil {
			return fmt.Errorf("%w: a gateway has just written to volume %s", ErrAlive, v.Title())
		}
		return nil
	})
}
