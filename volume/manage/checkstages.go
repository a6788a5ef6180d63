package manage

import (
	"context"
	"errors"
	"time"

	"github.com/gravenio/graven/internal/volumes/damagetext"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/gateway"
)

// stageCheckTime limits the open of checkStages, because a check must also work on a volume whose log is unavailable.
const stageCheckTime = 45 * time.Second

// checkStages returns a stage that keeps blocks from being read, and updates the record. Only the log has the
// checksums of stages, so only an open verifies them, and its report has the result.
func checkStages(ctx context.Context, c *gateway.Cluster, v *openapi.Volume) []volume.Damage {
	if !mayHaveUnreadStages(v) {
		return reportedStage(v)
	}

	opening, cancel := context.WithTimeout(ctx, stageCheckTime)
	defer cancel()
	err := c.Use(opening, v.VolumeID, gateway.Options{}, func(g *gateway.Gateway) error { return g.Close(ctx) })
	if err != nil && !errors.Is(err, volume.ErrDamaged) {
		c.Feedback.Notef("the newest writes were not checked: %v", err)
	}
	if now, err := findCurrent(ctx, c, v.VolumeID); err == nil {
		*v = now
	}
	return reportedStage(v)
}

// mayHaveUnreadStages reports whether a volume's last gateway may have left staged writes that no gateway loads now.
func mayHaveUnreadStages(v *openapi.Volume) bool {
	isIdle := v.State == openapi.VolumeIdle && v.Log.Writer == nil && v.Publication == nil
	if !isIdle || v.InitialFormat < format.Version3 || len(v.Copies) == 0 {
		return false
	}
	r := v.Report
	return v.LostGateway != nil || (r != nil && (r.UnstoredBytes > 0 || damagetext.PreventsOpen(r.Damage)))
}

// reportedStage returns the stage for which the volume's open waits, or has failed. Blocks that an open has given up
// are in a segment, where a check finds them itself.
func reportedStage(v *openapi.Volume) []volume.Damage {
	if v.Report == nil {
		return nil
	}
	object, why, ok := damagetext.ParseNotOpened(v.Report.Damage)
	if n, _ := format.ParseName(object); !ok || n.Kind != format.KindStage {
		return nil
	}
	return []volume.Damage{{Object: object, Why: errors.New(why)}}
}
