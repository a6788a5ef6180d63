package manage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/gateway"
	"github.com/gravenio/graven/volume/internal/feedback"
	"github.com/gravenio/graven/volume/objects"
)

// StoreResult is the result of [Manager.Move].
type StoreResult struct {
	Result
	Store openapi.VolumeStore // where the volume is now
}

// Move moves all data of a volume to another store: a folder, an S3 URL or cluster://. Guests keep
// running. Move returns when the former store has been emptied. If ctx ends first, a gateway that
// serves the volume continues the move. If the new store is full, Move calls the move off, empties that
// store, and returns ErrFull.
func (m *Manager) Move(ctx context.Context, name, store string) (_ *StoreResult, err error) {
	defer classify(ctx, &err)
	if store == "" {
		return nil, fault.Invalidf("the store to move volume %s to is missing", name)
	}
	c := m.begin()
	v, err := findAfterKilled(ctx, c, name)
	if err == nil {
		err = reconcileForMove(ctx, c, &v, store)
	}
	if err != nil {
		return nil, err
	}
	to, _, err := newStore(ctx, c, store)
	if err != nil {
		return nil, err
	}
	if to.URL == apicall.ClusterStore { // if etcd is restored to a state from before, the volume can be found again
		to.StoreID = v.VolumeID
	}
	err = m.do(ctx, c, operation{
		request: openapi.JobRequest{Kind: openapi.JobMove, Volume: v.VolumeID, Store: to.URL, BytesPerSecond: c.CopyRate},
		work: func(ctx context.Context, _ *openapi.Job) (_ *openapi.JobResult, err error) {
			to, err = moveVolume(ctx, c, &v, to)
			return &openapi.JobResult{Store: to.URL}, err
		},
		adopt: func(ctx context.Context, _ *openapi.Job) error {
			now, err := c.Find(ctx, v.VolumeID)
			if err == nil {
				to = now.Stores[0]
			}
			return err
		},
	})
	if err != nil {
		return nil, err
	}
	return &StoreResult{resultOf(c, &v), to}, nil
}

// moveVolume moves a volume, and returns where it is then.
func moveVolume(ctx context.Context, c *gateway.Cluster, v *openapi.Volume, to openapi.VolumeStore) (_ openapi.VolumeStore, err error) {
	if len(v.Stores) == 1 && v.Stores[0].StoreID == to.StoreID && v.Stores[0].URL != to.URL {
		c.Feedback.Infof("That is the volume's present store, at another place: nothing is copied.")
		return to, setStore(ctx, c, v, to.URL)
	}
	if err := c.RefuseAdopted(ctx, v); err != nil {
		return to, err
	}
	if slices.ContainsFunc(v.FormerStores, func(f openapi.FormerStore) bool { return f.StoreID == to.StoreID }) {
		if to, err = storeWithin(ctx, to.URL, v); err != nil {
			return to, err
		}
		c.Feedback.Infof("The volume was in that store before. It gets a place of its own there: %s.", to.URL)
	}
	if _, err := apicall.Checked(c.API.MoveVolumeWithResponse(ctx, v.VolumeID, to)); err != nil {
		return to, explainMove(v, err)
	}
	m := volumeMove{Cluster: c, name: v.Name, target: to.URL}
	if from := v.Stores[0]; from.StoreID != to.StoreID {
		m.source = from.URL
	}
	if v.State == openapi.VolumeServed {
		m.earlier = v.FormerStores
	}
	if err = m.wait(ctx, v.VolumeID); errors.Is(err, errTargetFull) {
		err = m.callOff(ctx, v.VolumeID)
	}
	return to, err
}

// storeWithin returns a store within another store, for a volume that was there before and can't
// return. It makes that store, unless an earlier move has given the volume such a store.
func storeWithin(ctx context.Context, url string, v *openapi.Volume) (openapi.VolumeStore, error) {
	where, err := objects.ParseLocation(url)
	if err != nil {
		return openapi.VolumeStore{}, err
	}
	prefix := v.Name + "-"
	for _, s := range v.Stores {
		at, err := objects.ParseLocation(s.URL)
		if name := path.Base(cmp.Or(at.Dir, at.Prefix)); err == nil && strings.HasPrefix(name, prefix) && at == where.Within(name) {
			return s, nil
		}
	}
	where = where.Within(prefix + uuid.NewString()[:8])
	if where.Dir != "" {
		if err := os.Mkdir(where.Dir, 0o700); err != nil {
			return openapi.VolumeStore{}, err
		}
	}
	id, err := objects.Create(ctx, where)
	return openapi.VolumeStore{StoreID: id, URL: where.String()}, gateway.StoreFailed(err)
}

func explainMove(v *openapi.Volume, err error) error {
	switch {
	case openapi.IsProblem(err, openapi.ProblemGatewaySilent):
		return fault.WithHint(err, "repeat the command")
	case openapi.IsProblem(err, openapi.ProblemConflict) && v.CloneCount > 0:
		return fault.WithHint(err, "`graven volume show %s` lists the clones, and `graven volume flatten CLONE` makes each independent", v.Name)
	case openapi.IsProblem(err, openapi.ProblemConflict) && v.ClonedFrom != nil:
		return fault.WithHint(err, "`graven volume flatten %s` copies the objects that it shares", v.Name)
	case openapi.IsProblem(err, openapi.ProblemConflict):
		return fault.WithHint(err, "`graven volume show %s` says where the volume is", v.Name)
	}
	return err
}

// volumeMove is a move that a client waits for.
type volumeMove struct {
	*gateway.Cluster
	name, target string
	source       string                // to which the volume can be moved back, or ""
	earlier      []openapi.FormerStore // that are not waited for: a gateway may empty them only at its next start

	returns   bool      // it calls another move off
	fullSince time.Time // since when the target has been full, with fullLeft bytes to copy
	fullLeft  int64
}

// wait returns when the volume is only in its new store. It opens the volume while no gateway does.
func (m *volumeMove) wait(ctx context.Context, id string) error {
	defer m.Feedback.End(feedback.Move)
	for {
		v, err := m.Find(ctx, id)
		if err == nil && len(v.Stores) == 1 && v.Stores[0].URL != m.target {
			return fmt.Errorf("the move of volume %s was called off: it is in %s", m.name, v.Stores[0].URL)
		}
		if err == nil && len(v.Stores) == 1 { // it is too late to call the move off
			m.source = ""
		}
		left := slices.IndexFunc(v.FormerStores, func(f openapi.FormerStore) bool { return !f.Emptied && !slices.Contains(m.earlier, f) })
		switch {
		case err != nil:
		case len(v.Stores) == 1 && left < 0:
			return nil
		case len(v.Stores) == 1 && v.Report != nil && v.Report.CopyError != "" && !m.isStale(v.Report.CopyError):
			m.Feedback.Notef("%s still has objects of the volume, which its gateway will remove: %s", v.FormerStores[left].URL, v.Report.CopyError)
			return nil
		case isOpenBriefly(&v):
			m.Feedback.Report(feedback.Progress{Step: feedback.Move, Text: "waiting for the agent that repairs " + v.Name})
		case v.State == openapi.VolumeIdle:
			if err = m.here(ctx, id); err != nil {
				if now, ferr := m.Find(ctx, id); ferr == nil && isOpenBriefly(&now) { // since the last request
					err = nil
				}
			}
		default:
			if m.Feedback.Report(servedProgress(&v)); v.Report != nil && len(v.Stores) > 1 {
				err = m.checkTarget(v.Report.UncopiedBytes, v.Report.CopyError)
			}
		}
		if err == nil {
			err = wait.Sleep(ctx, pollTime)
		}
		if err != nil {
			return m.interrupted(ctx, err)
		}
	}
}

// isOpenBriefly reports whether the volume is open for a repair or a short job, which end by themselves.
func isOpenBriefly(v *openapi.Volume) bool { return apicall.RoleOf(v.Log.Writer) != "" }

func (m *volumeMove) interrupted(ctx context.Context, err error) error {
	if errors.Is(err, gateway.ErrDeleting) {
		return err
	}
	if ctx.Err() == nil {
		err = fault.WithHint(err, "the volume is usable, and its move is not done: repeat the command")
	} else {
		err = fault.WithHint(err, "a gateway that serves the volume continues the move; `graven volume show %s` says how far it is", m.name)
	}
	if m.source == "" {
		return err
	}
	return fault.AddHint(err, fmt.Sprintf("%s keeps what was copied: `graven volume move %s --store %s` calls the move off, and frees it", m.target, m.name, m.source))
}

// here moves the volume in this process, until a gateway takes over.
func (m *volumeMove) here(ctx context.Context, id string) error {
	ctx, stop := untilDeleted(ctx, m.Cluster, id)
	defer stop()
	return m.Use(ctx, id, gateway.Options{Mode: gateway.Background, Writer: "volume move"}, func(g *gateway.Gateway) (err error) {
		defer m.Feedback.Track(feedback.Move, func() feedback.Progress {
			p := g.Copying()
			if p.Err != nil {
				return stalled(m.name, p.Err.Error(), p.Bytes)
			}
			return copying(m.name, p.Bytes)
		})()
		for ended := false; err == nil && !ended && g.IsMoving(); {
			select {
			case <-g.Volume.Done(): // a gateway has the volume
				ended = true
			case <-time.After(pollTime):
				if p := g.Copying(); p.Err != nil && p.Bytes > 0 {
					err = m.checkTarget(p.Bytes, p.Err.Error())
				}
			case <-ctx.Done():
				err = context.Cause(ctx)
			}
		}
		return errors.Join(err, g.Close(context.WithoutCancel(ctx)))
	})
}

// servedProgress says how far the gateway of a volume is with its move.
func servedProgress(v *openapi.Volume) feedback.Progress {
	switch r := v.Report; {
	case r == nil:
		return copying(v.Name, 0)
	case r.CopyError != "":
		return stalled(v.Name, r.CopyError, r.UncopiedBytes)
	default:
		return copying(v.Name, r.UncopiedBytes)
	}
}

func stalled(name, why string, left int64) feedback.Progress {
	return feedback.Progress{Step: feedback.Move, Text: fmt.Sprintf("moving %s: %s", name, why), Left: left}
}

func copying(name string, left int64) feedback.Progress {
	p := feedback.Progress{Step: feedback.Move, Text: "moving " + name, Left: left}
	if left > 0 {
		p.Text += ": " + words.Size(left) + " left"
	}
	return p
}
