package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/objects"
)

func newVolumeRm(a *app) *cobra.Command {
	var yes, keep, snapshots bool
	cmd := &cobra.Command{
		Use:   "rm NAME",
		Short: "Delete a volume and its data",
		Long: `Permanently delete a volume, its log, and its objects in the store. At a
terminal, the command first asks for the volume's name. If it is interrupted,
repeat it. A volume that has snapshots is deleted only with --snapshots. Its
clones stay: the store keeps what they need until the last clone is deleted. A
volume with clones is deleted before its objects. If the command is interrupted
in between, the remaining objects are removed with the last clone.`,
		Example: `  graven volume rm v1
  graven volume rm v1 --yes           # in a script
  graven volume rm v1 --snapshots     # with its snapshots
  graven volume rm v1 --keep-objects  # if the store no longer exists`,
		Args: exactly("NAME"),
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "don't ask")
	cmd.Flags().BoolVar(&keep, "keep-objects", false, "leave the volume's objects in the store")
	cmd.Flags().BoolVar(&snapshots, "snapshots", false, "delete the volume's snapshots, too")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx := cmd.Context()
		api, err := a.client()
		if err != nil {
			return err
		}
		v, err := a.findAfterKilled(ctx, api, args[0])
		if err != nil {
			return err
		}
		if v.UnfinishedImport != nil && v.SnapshotCount > 0 { // its mark
			v.SnapshotCount--
		}
		if n := uint64(v.SnapshotCount); n > 0 && !snapshots && v.State != openapi.VolumeDeleting {
			return withHint(fmt.Errorf("volume %s has %s, which would be deleted with it", v.Name, count(n, "snapshot")),
				"`graven volume snapshot ls %s` lists them; to delete them, too, add --snapshots", v.Name)
		}
		if err := noGuest(&v, ""); err != nil {
			return err
		}
		if !yes {
			if !isTerminal(a.in) {
				return usagef("deleting a volume needs a confirmation: run the command at a terminal, or with --yes")
			}
			note(a.err, "This deletes the disk %s of %s with all its data.%s", v.Name, humanSize(v.SizeBytes), clonesStay(&v))
			if err := a.confirm(ctx, "volume's name", v.Name); err != nil {
				return err
			}
			if now, err := findVolume(ctx, api, v.VolumeID); err == nil { // a guest may have started during the question
				if err := noGuest(&now, ""); err != nil {
					return err
				}
			}
		}
		if err := a.deleteVolume(ctx, api, &v, keep); err != nil {
			return volumeHint(err)
		}
		removeLockFile(&v, false)
		return a.showRemoved("volume", args[0])
	}
	return cmd
}

func clonesStay(v *openapi.Volume) string {
	if len(v.Clones) == 0 {
		return ""
	}
	return fmt.Sprintf(" Its clones stay: %s.", cloneNames(v))
}

// deleteVolume ends the volume's use, removes its objects, and deletes it. With clones that need its objects, it removes only the others.
func (a *app) deleteVolume(ctx context.Context, api *openapi.ClientWithResponses, v *openapi.Volume, keep bool) error {
	var store objects.Store
	outside := *v // the daemons remove their copies themselves
	outside.Stores = slices.DeleteFunc(slices.Clone(v.Stores), func(st openapi.VolumeStore) bool { return st.URL == clusterStore })
	if !keep && len(outside.Stores) > 0 {
		var err error
		if store, err = a.openStore(ctx, api, &outside); err != nil {
			return withHint(err, "nothing was deleted; if the store has moved, `graven volume set %s --store` says where it is; add --keep-objects only if its data are gone", v.Name)
		}
		defer store.Close()
	}
	d := &deletion{app: a, api: api, v: v, store: store}
	if slices.ContainsFunc(v.Clones, func(c openapi.Clone) bool { return c.Held }) {
		return d.retire(ctx)
	}
	if _, err := checked(api.DeleteVolumeWithResponse(ctx, v.VolumeID, nil)); err != nil {
		now, ferr := findVolume(ctx, api, v.VolumeID) // it may have got clones since the user was asked, or one may wait for its snapshot
		if d.v = &now; ferr == nil && len(now.Clones) > 0 && openapi.IsProblem(err, openapi.ProblemConflict) {
			return d.retire(ctx)
		}
		return err
	}
	if err := d.empty(ctx, v.VolumeID); err != nil {
		return err
	}
	if !keep {
		d.emptyFormer(ctx)
	}
	return d.finish(ctx)
}

// emptyFormer removes what a move has left in the stores where the volume was.
func (d *deletion) emptyFormer(ctx context.Context) {
	for i := range d.v.FormerStores {
		f := &d.v.FormerStores[i]
		if f.Emptied {
			continue
		}
		store, err := openStoreAt(ctx, d.v, &openapi.VolumeStore{StoreID: f.StoreID, URL: f.URL})
		if err == nil {
			err = errors.Join(objects.RemoveAll(ctx, store, d.v.VolumeID, func() {}), store.Close())
		}
		if err != nil {
			note(d.err, "note: %s, where the volume was before, still has objects in the folder %s: %v", f.URL, d.v.VolumeID, err)
		}
	}
}
