package manage

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/volume/objects"
)

// fullPatience is how long a move waits for room in its target. Other volumes there can't write meanwhile.
const fullPatience = 15 * time.Second

var errTargetFull = errors.New("the target of the move is full")

// checkTarget returns errTargetFull if the target has had no room for too long. left is in bytes.
// failure is a text, because a gateway reports it so.
func (m *volumeMove) checkTarget(left int64, failure string) error {
	switch {
	case m.returns, !strings.Contains(failure, objects.ErrFull.Error()):
	case m.fullSince.IsZero(), left < m.fullLeft:
		m.fullSince, m.fullLeft = time.Now(), left
	case time.Since(m.fullSince) > fullPatience:
		return errTargetFull
	}
	return nil
}

// isStale reports whether a gateway's failure is that of the move that was called off.
func (m *volumeMove) isStale(failure string) bool {
	return m.returns && strings.Contains(failure, objects.ErrFull.Error())
}

// callOff moves the volume back, which empties the full target. It returns the error of the move.
func (m *volumeMove) callOff(ctx context.Context, id string) error {
	v, err := m.Find(ctx, id)
	if err != nil {
		return err
	}
	if len(v.Stores) == 1 || v.Stores[1].URL != m.target { // the move has ended meanwhile
		m.returns = true
		return m.wait(ctx, id)
	}
	back := volumeMove{Cluster: m.Cluster, name: m.name, target: v.Stores[0].URL, earlier: m.earlier, returns: true}
	if _, err = apicall.Checked(m.API.MoveVolumeWithResponse(ctx, id, v.Stores[0])); err == nil {
		err = back.wait(ctx, id)
	}
	full := fault.Mark(fmt.Errorf("%s has no room for volume %s", m.target, m.name), ErrFull)
	if err != nil {
		return fault.WithHint(fmt.Errorf("%w, and was not emptied: %w", full, err),
			"`graven volume move %s --store %s` calls the move off", m.name, back.target)
	}
	return fault.WithHint(full, "the move was called off: free space there, and repeat the command")
}
