package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/objects"
)

const movePoll = 500 * time.Millisecond

func newVolumeMove(a *app) *cobra.Command {
	var store string
	fl := serveFlags{replaceAfter: defaultReplaceAfter, copyRate: 96 << 20}
	cmd := &cobra.Command{
		Use:   "move NAME",
		Short: "Move a volume to another store, while it is used",
		Long: `Move all data of a volume to another store: from a folder or S3 to the daemons'
disks, or in the other direction. Guests keep running, and the snapshots move,
too. The command waits until the volume's objects have been removed from the
former store.

The volume's gateway copies the data, so it must reach both stores. If the
command is interrupted, the gateway continues. A volume that no gateway serves
is opened for this; a gateway that starts meanwhile takes the move over.

To cancel a move, move the volume back. A clone, or a volume that has clones,
can't be moved: they share objects.

If the store itself has moved there, with all volumes in it, the command only
records its new place, as ` + "`graven volume set`" + ` does.`,
		Example: `  graven volume move v1 --store cluster://  # to the daemons' disks
  graven volume move v1 --store s3://volumes?endpoint=https://s3.example.com
  graven volume move v1 --store /mnt/nfs/volumes`,
		Args: exactly("NAME"),
	}
	f := cmd.Flags()
	f.StringVar(&store, "store", "", "`FOLDER` or S3 URL to move the volume to, or cluster:// for the daemons' disks")
	f.Var(&fl.copyRate, "copy-rate", "how fast data are copied if no gateway serves the volume, in bytes a second")
	fl.way.register(f, verbs.Auto)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if store == "" {
			return usagef("--store is missing: say to where the volume shall move, such as --store cluster://")
		}
		if fl.copyRate < 1<<20 {
			return usagef("--copy-rate is %s: must be 1MiB or more", humanSize(fl.copyRate))
		}
		ctx := cmd.Context()
		api, err := a.client()
		if err != nil {
			return err
		}
		v, err := findVolume(ctx, api, args[0])
		if err != nil {
			return err
		}
		to, _, err := newStore(ctx, api, store)
		if err != nil {
			return err
		}
		if to.URL == clusterStore { // if etcd is restored to a state from before, the volume can be found again
			to.StoreID = v.VolumeID
		}
		if to, err = a.move(ctx, api, &v, to, fl); err != nil {
			return err
		}
		return a.showValue(map[string]any{"volume": v.Name, "store": to}, func(t *table) {
			t.row("volume", v.Name)
			t.row("store", to.URL)
		})
	}
	return cmd
}

// move moves a volume, and returns where it is then.
func (a *app) move(ctx context.Context, api *openapi.ClientWithResponses, v *openapi.Volume, to openapi.VolumeStore, fl serveFlags) (_ openapi.VolumeStore, err error) {
	if len(v.Stores) == 1 && v.Stores[0].StoreID == to.StoreID && v.Stores[0].URL != to.URL {
		note(a.err, "That is the volume's present store, at another place: nothing is copied.")
		return to, a.moveStore(ctx, api, v, to.URL)
	}
	if slices.ContainsFunc(v.FormerStores, func(f openapi.FormerStore) bool { return f.StoreID == to.StoreID }) {
		if to, err = storeWithin(ctx, to.URL, v.Name); err != nil {
			return to, err
		}
		note(a.err, "The volume was in that store before. It gets a place of its own there: %s.", to.URL)
	}
	if _, err := checked(api.MoveVolumeWithResponse(ctx, v.VolumeID, to)); err != nil {
		return to, explainMove(v, err)
	}
	m := volumeMove{app: a, fl: fl, api: api, name: v.Name, target: to.URL}
	if v.State == openapi.VolumeServed {
		m.earlier = v.FormerStores
	}
	return to, m.wait(ctx, v.VolumeID)
}

// storeWithin makes a store in another one, for a volume that was there before and can't return.
func storeWithin(ctx context.Context, url, volume string) (openapi.VolumeStore, error) {
	where, err := objects.ParseLocation(url)
	if err != nil {
		return openapi.VolumeStore{}, err
	}
	where = where.Within(volume + "-" + uuid.NewString()[:8])
	if where.Dir != "" {
		if err := os.Mkdir(where.Dir, 0o700); err != nil {
			return openapi.VolumeStore{}, err
		}
	}
	id, err := objects.Create(ctx, where)
	return openapi.VolumeStore{StoreID: id, URL: where.String()}, storeFailed(err)
}

func explainMove(v *openapi.Volume, err error) error {
	switch {
	case openapi.IsProblem(err, openapi.ProblemGatewaySilent):
		return withHint(err, "repeat the command; if the volume's gateway is older than 0.4.0, upgrade and restart it")
	case openapi.IsProblem(err, openapi.ProblemConflict) && (v.ClonedFrom != nil || v.CloneCount > 0):
		return withHint(err, "take a snapshot, and copy it: `graven volume export %s@SNAPSHOT --format raw | graven volume create NEW --from - --store ...`", v.Name)
	case openapi.IsProblem(err, openapi.ProblemConflict):
		return withHint(err, "`graven volume show %s` says where the volume is", v.Name)
	}
	return olderServer(err)
}

// volumeMove is a move that a client waits for.
type volumeMove struct {
	*app
	fl           serveFlags
	api          *openapi.ClientWithResponses
	name, target string
	earlier      []openapi.FormerStore // that are not waited for: a gateway may empty them only at its next start
}

// wait returns when the volume is in its new store alone. It opens the volume itself while no gateway does.
func (m *volumeMove) wait(ctx context.Context, id string) error {
	line := waitLine{app: m.app}
	for {
		v, err := findVolume(ctx, m.api, id)
		if err == nil && len(v.Stores) == 1 && v.Stores[0].URL != m.target {
			return errors.Join(line.ended(nil), fmt.Errorf("the move of volume %s was called off: it is in %s", m.name, v.Stores[0].URL))
		}
		left := slices.IndexFunc(v.FormerStores, func(f openapi.FormerStore) bool { return !f.Emptied && !slices.Contains(m.earlier, f) })
		switch {
		case err != nil:
		case len(v.Stores) == 1 && left < 0:
			return line.ended(nil)
		case len(v.Stores) == 1 && v.Report != nil && v.Report.CopyError != "":
			note(m.err, "note: %s still has objects of the volume, which its gateway will remove: %s", v.FormerStores[left].URL, v.Report.CopyError)
			return line.ended(nil)
		case isTended(&v):
			line.progress("waiting for the agent that repairs " + v.Name)
		case v.State == openapi.VolumeIdle:
			if err = m.here(ctx, id); err != nil {
				if now, ferr := findVolume(ctx, m.api, id); ferr == nil && isTended(&now) { // since the last look
					err = nil
				}
			}
		default:
			line.progress(moveText(&v))
		}
		if err == nil {
			err = sleep(ctx, movePoll)
		}
		if err != nil {
			return errors.Join(line.ended(nil), m.interrupted(ctx, err))
		}
	}
}

// isTended reports whether an agent has the volume open to repair its copies.
func isTended(v *openapi.Volume) bool {
	w := v.Log.Writer
	return w != nil && w.Recovering && strings.HasPrefix(w.Name, "agent ")
}

func (m *volumeMove) interrupted(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		return withHint(err, "the volume is usable, and its move is not done: repeat the command")
	}
	return withHint(err, "a gateway that serves the volume continues the move; `graven volume show %s` says how far it is", m.name)
}

// here moves the volume in this process, until a gateway takes over.
func (m *volumeMove) here(ctx context.Context, id string) error {
	log, err := newLogger(m.logTo(), "warn")
	if err != nil {
		return err
	}
	g := gateway{app: m.app, serveFlags: m.fl, log: log, brief: true, tending: "volume move"}
	return g.with(ctx, id, func() error {
		stop := m.showWhile(func() string { return copyingText(m.name, g.progress().Bytes) })
		defer stop()
		var err error
		for ended := false; err == nil && !ended && g.store.Progress().Moving; {
			if p := g.store.Progress(); p.Err != nil && len(g.store.Stores()) == 1 { // it has arrived, and the former store can't be emptied now
				break
			}
			select {
			case <-g.vol.Done(): // a gateway has the volume
				ended = true
			case <-time.After(movePoll):
			case <-ctx.Done():
				err = context.Cause(ctx)
			}
		}
		return errors.Join(err, g.close(context.WithoutCancel(ctx)))
	})
}

// moveText says how the move of a served volume goes.
func moveText(v *openapi.Volume) string {
	r := v.Report
	if r != nil && r.CopyError != "" {
		return fmt.Sprintf("moving %s: %s", v.Name, r.CopyError)
	}
	if r == nil {
		return copyingText(v.Name, 0)
	}
	return copyingText(v.Name, r.UncopiedBytes)
}

func copyingText(name string, left int64) string {
	if left == 0 {
		return "moving " + name
	}
	return fmt.Sprintf("moving %s: %s left", name, humanSize(left))
}
