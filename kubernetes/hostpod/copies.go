package hostpod

import (
	"context"
	"slices"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

// weakVolumes returns the volumes that have an alarm, unless the status shows that all have their copies.
func (p *Pod) weakVolumes(ctx context.Context, s *openapi.Status) ([]openapi.Volume, error) {
	if hasAllCopies(s) {
		return nil, nil
	}
	api, err := p.client()
	if err != nil {
		return nil, err
	}
	body, err := apicall.FetchAll(func(from *string, limit *int32) (openapi.Response, error) {
		params := &openapi.ListVolumesParams{Troubled: new(true), Limit: limit, Continue: from}
		return api.ListVolumesWithResponse(ctx, params)
	})
	if err != nil {
		return nil, err
	}
	list, err := apicall.Decoded[openapi.VolumeList](body)
	return list.Items, err
}

// needsDaemon reports whether a daemon may have the only instance of one of a volume's objects: no other copy that can
// be read is known to have them all. The status calls such a volume only degraded, since most reads succeed.
func needsDaemon(v *openapi.Volume, daemon string) bool {
	var sets [][]openapi.VolumeCopy
	if v.IndependentCopies != nil && *v.IndependentCopies == 0 { // a volume that was never opened has no objects
		sets = append(sets, v.Copies)
		for _, part := range v.Parts {
			sets = append(sets, part.Copies)
		}
	}
	for _, origin := range v.Origins {
		sets = append(sets, origin.Copies)
	}

	isItsOwn := func(c openapi.VolumeCopy) bool { return c.DaemonID == daemon }
	isIntact := func(c openapi.VolumeCopy) bool {
		return (c.State == openapi.CopyOK || c.State == openapi.CopyDraining) && c.Complete && c.Missing == 0
	}
	return slices.ContainsFunc(sets, func(set []openapi.VolumeCopy) bool {
		return slices.ContainsFunc(set, isItsOwn) && !slices.ContainsFunc(set, isIntact)
	})
}

// hasAllCopies reports whether no volume lacks a copy. A status with many alarms names only the first ones.
func hasAllCopies(s *openapi.Status) bool {
	return !hasAlarm(s, openapi.AlarmVolumeCopies) && s.AlarmCount <= len(s.Alarms)
}

func hasAlarm(s *openapi.Status, kind openapi.AlarmKind) bool {
	return slices.ContainsFunc(s.Alarms, func(a openapi.Alarm) bool { return a.Kind == kind })
}
