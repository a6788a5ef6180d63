package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/volume/objects"
)

func newVolumeSet(a *app) *cobra.Command {
	var store string
	var block blockSize
	var fl ownerFlags
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Change a volume's block size, its store's place, or its owner",
		Long: `Change a volume's record.

--store is another address or path of its store, after the store was moved there
with all its objects. The command checks that it is the same store. A gateway
that serves the volume uses the new place from its next start on. To copy a
store, stop the gateway first. To have a gateway copy a volume to another store,
use ` + "`graven volume move`" + `.

--block-size is the logical block size of the disk that ` + "`graven volume attach`" + `
makes. Detach the volume and stop its gateway first. The data stays as it is.
A partition table is only found with the block size for which it was made.

--owner and --group are the client and the groups that may serve, change and
delete the volume. Only its owner and admins may change them.`,
		Example: `  graven volume set v1 --store s3://volumes?endpoint=https://s3.new.example.com
  graven volume set v1 --store /mnt/new/volumes
  graven volume set v1 --block-size 512
  graven volume set v1 --group gateways  # all members may serve it
  graven volume set v1 --owner vm-h2`,
		Args: exactly("NAME"),
	}
	cmd.Flags().StringVar(&store, "store", "", "`FOLDER` or S3 URL to which the store has moved")
	cmd.Flags().Var(&block, "block-size", "logical block size of the disk when it is attached, 512 or 4096")
	fl.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		owner, err := fl.request(cmd.Flags())
		if err != nil {
			return err
		}
		if store == "" && owner == nil && block == 0 {
			return usagef("--block-size, --store, --owner or --group is missing: say what to change")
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
		if block != 0 {
			if err := setBlockSize(ctx, api, &v, block); err != nil {
				return err
			}
		}
		if store != "" {
			if err := a.moveStore(ctx, api, &v, store); err != nil {
				return err
			}
		}
		if owner != nil {
			if v.Log, err = setOwner(ctx, api, v.Log.LogID, owner); err != nil {
				return err
			}
		}
		a.describe(ctx, &v)
		return a.showValue(map[string]any{"volume": v.Name, "store": v.Stores[0], "owner": v.Log.Owner, "groups": v.Log.Groups, "block_size_bytes": blockSizeOf(&v)}, func(t *table) {
			t.row("volume", v.Name)
			if block != 0 {
				t.row("block size", v.BlockSizeBytes)
			}
			t.row("store", v.Stores[0].URL)
			if v.Log.Owner != "" {
				t.row("owner", ownerText(&v.Log))
			}
		})
	}
	return cmd
}

// moveStore records the place to which the volume's store has moved.
func (a *app) moveStore(ctx context.Context, api *openapi.ClientWithResponses, v *openapi.Volume, store string) error {
	if inCluster(v) && namesCluster(store) {
		return fmt.Errorf("volume %s is on the daemons' disks: its gateway moves it when they are drained or lost", v.Name)
	}
	moved := openapi.VolumeStore{StoreID: v.VolumeID, URL: clusterStore} // as `volume move` names it
	if !namesCluster(store) {
		where, _, err := parseStore(store)
		if err != nil {
			return err
		}
		if moved, err = findStore(ctx, v, where); err != nil {
			return err
		}
	}
	if _, err := checked(api.MoveVolumeStoreWithResponse(ctx, v.VolumeID, nil, moved)); openapi.IsProblem(err, openapi.ProblemNotFound) {
		return withHint(err, "if the volume is still there, the API server is too old for this command: upgrade it")
	} else if err != nil {
		return volumeHint(err)
	}
	if v.State == openapi.VolumeServed {
		note(a.err, "The volume's gateway uses %s until you restart it. If the store was copied, stop the gateway, copy what is new, and start it again.", v.Stores[0].URL)
	}
	v.Stores = []openapi.VolumeStore{moved}
	return nil
}

// findStore returns the volume's store at a location. It is another store than the record has if the volume was moved there before etcd was restored to an earlier
// state. Then objects of the volume are there.
func findStore(ctx context.Context, v *openapi.Volume, where objects.Location) (openapi.VolumeStore, error) {
	at := openapi.VolumeStore{URL: where.String()}
	var err error
	for i := range v.Stores {
		at.StoreID = v.Stores[i].StoreID
		var there objects.Store
		if there, err = objects.Open(ctx, where, at.StoreID); err == nil {
			return at, there.Close()
		}
	}
	missing := withHint(fmt.Errorf("the store of volume %s is not there: %w", v.Name, err), "copy all of the store, with its marker, before you set its place")
	if !errors.Is(err, objects.ErrForeign) {
		return at, missing
	}
	if at.StoreID, err = objects.Create(ctx, where); err != nil { // there is one, whose ID it returns
		return at, err
	}
	there, err := objects.Open(ctx, where, at.StoreID)
	if err != nil {
		return at, err
	}
	found := errors.New("found")
	err = there.List(ctx, v.VolumeID+"/", func(string, int64) error { return found })
	if cerr := there.Close(); errors.Is(err, found) {
		return at, cerr
	}
	return at, missing
}
