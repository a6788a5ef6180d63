package manage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/volumes/damagetext"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
)

const (
	// stageCheckTime limits checkByOpening, because a check must also work on a volume whose log is unavailable.
	stageCheckTime = 45 * time.Second
	// crashedLeaseTime limits awaitLogKeeper.
	crashedLeaseTime = 30 * time.Second
)

// awaitLogKeeper updates a volume's record until the check can open the log, or the log's writer is known to run. That
// writer has verified the log. A crashed writer keeps its lease for a while, and only the log has its newest writes.
func awaitLogKeeper(ctx context.Context, c *gateway.Cluster, v *openapi.Volume) error {
	defer c.Feedback.TrackText(feedback.Wait, "waiting for the volume's gateway, or for the end of its lease")()
	for begun := time.Now(); ; {
		w := v.Log.Writer
		switch {
		case w == nil && v.Publication == nil, w != nil && w.Recovering, c.Owner != nil && c.Owner.Serves:
			return nil
		case w != nil && gatewayAnswers(ctx, c, v):
			return nil
		case time.Since(begun) < crashedLeaseTime:
		case w == nil:
			return errors.New("the volume is published, and has no gateway")
		default:
			return fmt.Errorf("%s has the log, and does not answer", apicall.WriterName(w))
		}
		if err := wait.Sleep(ctx, pollTime); err != nil {
			return err
		}
		now, err := c.Find(ctx, v.VolumeID)
		if err != nil {
			return err
		}
		*v = now
	}
}

// gatewayAnswers asks for a pause in an epoch that no log has. Only the gateway itself refuses that as a conflict.
func gatewayAnswers(ctx context.Context, c *gateway.Cluster, v *openapi.Volume) bool {
	step := &openapi.SnapshotGroupStep{Step: openapi.SnapshotTaskPause, SnapshotID: uuid.NewString(), Epoch: 1 << 52}
	_, err := apicall.Checked(c.API.CreateSnapshotWithResponse(apiclient.Repeatable(ctx), v.VolumeID, nil,
		openapi.CreateSnapshotRequest{Name: "check", Group: step}))
	return openapi.IsProblem(err, openapi.ProblemConflict)
}

// checkByOpening opens a volume that can't be checked otherwise, and updates the record. Only the log has the checksums
// of stages, so only an open verifies them, and its report has the result. A new clone gets its disk at its first open.
func checkByOpening(ctx context.Context, c *gateway.Cluster, v *openapi.Volume) error {
	isIdle := v.State == openapi.VolumeIdle && v.Log.Writer == nil && v.Publication == nil
	isNewClone := v.ClonedFrom != nil && v.Report == nil
	if !isIdle || (!isNewClone && !mayHaveUnreadStages(v)) {
		return nil
	}

	opening, cancel := context.WithTimeout(ctx, stageCheckTime)
	defer cancel()
	err := c.Use(opening, v.VolumeID, gateway.Options{}, func(g *gateway.Gateway) error { return g.Close(ctx) })
	if now, err := findCurrent(ctx, c, v.VolumeID); err == nil {
		*v = now
	}
	if errors.Is(err, volume.ErrDamaged) { // the report, or the objects, tell
		return nil
	}
	return err
}

// mayHaveUnreadStages reports whether a volume's last gateway may have left staged writes that no gateway loads now.
func mayHaveUnreadStages(v *openapi.Volume) bool {
	if len(v.Copies) == 0 {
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
