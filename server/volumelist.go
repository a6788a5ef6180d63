package server

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/gravenio/graven/internal/volumes/volumeorder"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/store"
)

// recentSteps is the length of a volume's recent_iops.
const recentSteps = 20

// ListVolumes implements api.StrictServerInterface.
func (s *Server) ListVolumes(
	_ context.Context, r api.ListVolumesRequestObject,
) (api.ListVolumesResponseObject, error) {
	p, view, page := &r.Params, s.store.View(), s.volumesByName
	if p.Sort != nil || deref(p.Reverse) {
		page = s.sortedVolumes
	}
	body, rev, err := page(p)
	if err != nil {
		return nil, err
	}
	body.DefaultStore, body.DefaultCopies = s.defaultStore(), int32(s.store.DefaultCopies())
	if deref(p.Recent) {
		for i := range body.Items {
			body.Items[i].RecentIops = recentIOPS(view, body.Items[i].Log.LogID)
		}
	}
	if deref(p.Unlisted) {
		body.Unlisted, body.Retired = view.UnlistedVolumes()
	}
	return api.ListVolumes200JSONResponse{
		Body:    body,
		Headers: api.ListVolumes200ResponseHeaders{GravenRevision: s.generation().encode(rev)},
	}, nil
}

func recentIOPS(view *store.View, logID string) []float64 {
	points, _ := view.History([]string{logID}, recentSteps)
	out := make([]float64, len(points))
	for i := range points {
		out[i] = points[i].Guest.IOPS()
	}
	return out
}

// wantedVolumes returns the filter for a list's parameters.
func (s *Server) wantedVolumes(p *openapi.ListVolumesParams) func(id, name string) bool {
	wanted := s.narrowing(p.Search, p.Troubled).volume
	if p.Host == nil && p.Owner == nil && p.HasBackup == nil {
		return wanted
	}
	all, _ := s.store.View().VolumeFigures()
	there := map[string]bool{}
	for i := range all {
		f := &all[i]
		there[f.VolumeID] = !differs(deref(p.Host), f.Host) && !differs(deref(p.Owner), f.Owner) &&
			(p.HasBackup == nil || *p.HasBackup == f.HasBackup)
	}
	return func(id, name string) bool { return there[id] && wanted(id, name) }
}

// volumesByName returns a page that continues after a name.
func (s *Server) volumesByName(p *openapi.ListVolumesParams) (list openapi.VolumeList, revision int64, _ error) {
	last, n, err := pageStart(p.Limit, p.Continue)
	if err != nil {
		return list, 0, err
	}
	items, revision := s.store.View().VolumesWhere(last, n+1, s.wantedVolumes(p))
	items, list.Continue = cut(items, n, func(v *store.Volume) string { return v.Name })
	list.Items = make([]openapi.Volume, len(items))
	for i := range items {
		list.Items[i] = volume(&items[i])
	}
	return list, revision, nil
}

// sortedVolumes returns a page that continues after a number of volumes.
func (s *Server) sortedVolumes(p *openapi.ListVolumesParams) (list openapi.VolumeList, revision int64, _ error) {
	last, n, err := pageStart(p.Limit, p.Continue)
	skipped, noNumber := strconv.Atoi(cmp.Or(last, "0"))
	if err != nil || noNumber != nil || skipped < 0 {
		return list, 0, invalid("continue", "must be the value of continue in the previous page, with the same sort")
	}
	view, wanted, worst := s.store.View(), s.wantedVolumes(p), s.worstAlarms()
	all, revision := view.VolumeFigures()
	rows := make([]volumeorder.Row, 0, len(all))
	for i := range all {
		if f := &all[i]; wanted(f.VolumeID, f.Name) {
			rows = append(rows, volumeorder.Row{
				Name: f.Name, Host: f.Host, State: openapi.VolumeState(f.State), Severity: worst[f.VolumeID],
				Size: f.SizeBytes, Used: f.UsedBytes, Stored: f.StoredBytes, Guest: guestRates(f.Guest),
			})
		}
	}
	slices.SortFunc(rows, volumeorder.By(deref(p.Sort), deref(p.Reverse)))
	list.Total, list.Items = len(rows), []openapi.Volume{}
	rows = rows[min(skipped, len(rows)):]
	rows, list.Continue = cut(rows, n, func(*volumeorder.Row) string { return strconv.Itoa(skipped + n) })
	for _, row := range rows {
		if v, ok := view.Volume(row.Name); ok {
			item := volume(&v)
			item.Severity, item.Guest = string(row.Severity), row.Guest
			list.Items = append(list.Items, item)
		}
	}
	return list, revision, nil
}

// worstAlarms returns the highest severity by volume ID.
func (s *Server) worstAlarms() map[string]openapi.Severity {
	worst := map[string]openapi.Severity{}
	for _, a := range s.survey(time.Now()).found {
		if before, has := worst[a.VolumeID]; !has || rank(a.Severity) < rank(before) {
			worst[a.VolumeID] = a.Severity
		}
	}
	return worst
}
