package server

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/server/internal/api"
	"github.com/gravenio/graven/server/notify"
	"github.com/gravenio/graven/store"
)

// These limit what a server tells the others of its own alarms; the detail is in bytes.
const maxOwnAlarms, maxOwnDetail = 64, 1000

func (s *Server) newNotifier() *notify.Notifier {
	state, _, _ := strings.Cut(os.Getenv("STATE_DIRECTORY"), ":") // systemd sets it
	return notify.New(notify.Options{
		Folder: notify.Folder(s.o.Destinations), Records: notifyRecords{s.store}, Logger: s.o.Logger,
		State: state, Incidents: s.incidentsToTell, Undecided: s.managers.undecided,
		Origin: func() notify.Origin {
			return notify.Origin{ClusterID: s.store.ClusterID(), Server: s.store.ServerName()}
		},
	})
}

// notifyRecords implements notify.Records.
type notifyRecords struct{ store *store.Store }

// Read implements notify.Records.
func (r notifyRecords) Read(ctx context.Context, prefix string) (map[string]notify.Entry, error) {
	all := map[string]notify.Entry{}
	return all, r.store.ReadNotifications(ctx, prefix, func(key string, value []byte, revision int64) {
		all[key] = notify.Entry{Value: value, Revision: revision}
	})
}

// Swap implements notify.Records.
func (r notifyRecords) Swap(ctx context.Context, key string, value []byte, revision int64) (int64, error) {
	return r.store.SwapNotification(ctx, key, value, revision)
}

func (s *Server) incidentsToTell() (out []notify.Incident) {
	now := time.Now()
	all := s.survey(now)
	for _, in := range groupAlarms(s.withOthers(all.found), all.members, all.managed) {
		told := in.tell(now)
		out = append(out, notify.Incident{
			Incident: told, Own: keysOf(in.own), Followed: keysOf(in.followed),
			Planned: in.down != nil && in.down.isPlanned() && told.Severity != critical,
		})
	}
	slices.SortStableFunc(out, func(a, b notify.Incident) int { return rank(a.Severity) - rank(b.Severity) })
	return out
}

// ownAlarms returns the alarms that no other server can find. Any of these servers may be a destination's sender.
func (s *Server) ownAlarms() (out []store.ServerAlarm) {
	all := slices.Concat(s.masterKeys.alarms(), destinationAlarms(s.notifier.Unusable()))
	for _, a := range all[:min(len(all), maxOwnAlarms)] {
		detail := words.Clip("on API server "+s.store.ServerName()+": "+a.Detail, maxOwnDetail)
		out = append(out, store.ServerAlarm{Kind: string(a.Kind), Place: a.place, Subject: a.subject, Detail: detail})
	}
	return out
}

// withOthers adds the other servers' own alarms, unless this server has the same.
func (s *Server) withOthers(found []alarm) []alarm {
	for _, theirs := range s.certificates.ofOthers().Alarms {
		kind := openapi.AlarmKind(theirs.Kind)
		isSame := func(a alarm) bool { return a.Kind == kind && a.place == theirs.Place && a.subject == theirs.Subject }
		if kind.Valid() && !slices.ContainsFunc(found, isSame) {
			a := newAlarm(kind, theirs.Detail)
			a.place, a.subject, a.reason = theirs.Place, theirs.Subject, theirs.Detail
			found = append(found, a)
		}
	}
	return found
}

// keysOf returns a short key for each alarm, which all servers compute alike, and which stays while the alarm lasts.
func keysOf(alarms []*alarm) (keys []string) {
	for _, a := range alarms {
		place := a.place
		if a.Kind == openapi.AlarmHostManager || a.Kind == openapi.AlarmCertificate { // it lists the other alarms
			place = ""
		}
		for _, subject := range append([]string{a.subject}, a.items...) {
			h := fnv.New64a()
			fmt.Fprintln(h, a.Kind, a.DaemonID, a.VolumeID, a.LogID, place+subject)
			keys = append(keys, strconv.FormatUint(h.Sum64(), 36))
		}
	}
	return keys
}

func destinationAlarms(failing []openapi.Destination) (out []alarm) {
	for _, d := range failing {
		a := newAlarm(openapi.AlarmDestination, "notifications to "+d.Name+" fail: "+d.Error)
		a.place, a.reason, a.since = d.Name, d.Error, deref(d.FailingSince)
		out = append(out, a)
	}
	return out
}

// ListDestinations implements api.StrictServerInterface.
func (s *Server) ListDestinations(
	ctx context.Context, _ api.ListDestinationsRequestObject,
) (api.ListDestinationsResponseObject, error) {
	destinations, silences, err := s.notifier.List(ctx)
	if err != nil {
		return nil, err
	}
	list := api.ListDestinations200JSONResponse{
		Items: append([]openapi.Destination{}, destinations...), Silences: []openapi.Silence{},
	}
	for _, kind := range slices.Sorted(maps.Keys(silences)) {
		list.Silences = append(list.Silences, openapi.Silence{Kind: kind, Until: silences[kind]})
	}
	return list, nil
}

// TestDestination implements api.StrictServerInterface.
func (s *Server) TestDestination(
	ctx context.Context, r api.TestDestinationRequestObject,
) (api.TestDestinationResponseObject, error) {
	result := api.TestDestination200JSONResponse{Server: s.store.ServerName()}
	switch err := s.notifier.Test(ctx, r.Destination); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, fault.Mark(fmt.Errorf("API server %s has no destination %s", result.Server, r.Destination),
			store.ErrNotFound)
	case err != nil:
		result.Error = err.Error()
	default:
		result.Delivered = true
	}
	return result, nil
}

// ForgetDestination implements api.StrictServerInterface.
func (s *Server) ForgetDestination(
	ctx context.Context, r api.ForgetDestinationRequestObject,
) (api.ForgetDestinationResponseObject, error) {
	return api.ForgetDestination204Response{}, s.notifier.Forget(ctx, r.Destination)
}

// BeginSilence implements api.StrictServerInterface.
func (s *Server) BeginSilence(
	ctx context.Context, r api.BeginSilenceRequestObject,
) (api.BeginSilenceResponseObject, error) {
	isKnown := func(k alarmRules) bool { return string(k.kind) == r.Kind }
	if r.Kind != notify.AllKinds && !slices.ContainsFunc(alarmKinds, isKnown) {
		return nil, fault.Mark(fmt.Errorf("kind is %q: must be all, or a kind of alarm, such as daemon-down", r.Kind),
			store.ErrInvalid)
	}
	until := time.Now().Add(time.Duration(r.Body.Seconds) * time.Second).UTC()
	return api.BeginSilence200JSONResponse{Kind: r.Kind, Until: until}, s.notifier.Silence(ctx, r.Kind, until)
}

// EndSilence implements api.StrictServerInterface.
func (s *Server) EndSilence(
	ctx context.Context, r api.EndSilenceRequestObject,
) (api.EndSilenceResponseObject, error) {
	return api.EndSilence204Response{}, s.notifier.Silence(ctx, r.Kind, time.Time{})
}
