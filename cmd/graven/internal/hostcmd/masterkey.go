package hostcmd

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cluster/manager"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/masterkey"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/openapi"
)

// NewMasterKey returns the command `graven master-key`, for the machine that find returns.
func NewMasterKey(a *ui.App, find func() (*machine.Machine, error)) *cobra.Command {
	c := app{a, find}
	return ui.Group("master-key", "Create, rotate and destroy the keys of encrypted volumes",
		`Create, rotate and destroy master keys. Each encrypted volume has its own key,
which a master key wraps. Only the API servers have the master keys: in a
folder, or in OpenBao or Vault. See docs/volumes/encryption.md.`,
		c.newKeyCreate(), c.newKeyLs(), c.newKeyRotate(), c.newKeyDestroy())
}

// keyPlace is a folder with master keys, or else the members of this host's cluster.
type keyPlace struct {
	folder masterkey.Folder
	host   *manager.Host
}

func dirFlag(cmd *cobra.Command) *string {
	return cmd.Flags().String("dir", "", "an API server's `FOLDER` of master keys (default all of this host's cluster)")
}

func (a app) placeOfKey(name, dir string) (keyPlace, error) {
	if there, ok := strings.CutPrefix(name, masterkey.TransitPrefix); ok {
		return keyPlace{}, fault.WithHint(fault.Invalidf("master key %s is in a key service", name),
			"create or delete the key %s there; `graven master-key ls` lists the volumes that need it", there)
	}
	if err := masterkey.CheckName(name); err != nil || dir != "" {
		return keyPlace{folder: masterkey.Folder(dir)}, err
	}
	host, err := a.hostWithoutDir("master-keys")
	return keyPlace{folder: masterkey.DefaultFolder, host: host}, err
}

// hostWithoutDir returns this host for a command without --dir. secrets names an API server's flag and its folder.
func (a app) hostWithoutDir(secrets string) (*manager.Host, error) {
	m, err := a.machine()
	if err != nil || !m.Has(machine.StateFile) {
		return nil, fault.WithHint(fault.Invalidf("--dir is missing"), "name the API server's --%s, "+
			"or DATA/%[1]s of `graven dev`; on a host of `graven cluster`, use sudo instead", secrets)
	}
	return a.hostOn(m), nil
}

func (p keyPlace) add(ctx context.Context, name string, content []byte) (late []string, _ error) {
	if p.host == nil {
		return nil, p.folder.Add(name, content)
	}
	return p.host.GiveSecret(ctx, manager.MasterKey.Named(name), content)
}

func (p keyPlace) remove(ctx context.Context, name string) (late []string, _ error) {
	if p.host == nil {
		return nil, p.folder.Remove(name)
	}
	return p.host.TakeSecret(ctx, manager.MasterKey.Named(name))
}

func (a app) newKeyCreate() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create [NAME]",
		Short: "Create a master key, or put a saved key back",
		Long: `Create a master key, named default unless you give a name. On a host that
` + "`graven cluster`" + ` has set up, all present and future API servers get the key.
Elsewhere, name a server's folder, and copy the file to the other servers.
The command never replaces a key.`,
		Example: `  graven master-key create
  graven master-key create team-a --dir /etc/graven/master-keys
  graven master-key create --from /media/safe/default.key`,
		Args: ui.Exactly("[NAME]"),
	}
	dir := dirFlag(cmd)
	from := cmd.Flags().String("from", "", "take the key, and by default its name, from this `FILE`")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		name, content := masterkey.DefaultName, masterkey.New()
		if cmd.Flags().Changed("from") {
			name = strings.TrimSuffix(filepath.Base(*from), ".key")
			if content, err = smallfile.Read(*from, smallfile.MaxSecret); err == nil {
				_, err = masterkey.Parse(content)
			}
			if err != nil {
				return fault.Invalidf("--from %s is no master key: %s", *from, err)
			}
		}
		name = append(args, name)[0]
		place, err := a.placeOfKey(name, *dir)
		if err != nil {
			return err
		}
		late, err := place.add(cmd.Context(), name, content)
		if err != nil {
			return err
		}
		a.WarnLate(late)
		file := place.folder.Path(name)
		ui.Note(a.Err, "note: copy %s from an API server's host to a safe place: its volumes are lost with it", file)
		return a.ShowValue(map[string]any{"name": name, "file": file}, func(t *ui.Table) { t.Row("created", name) })
	}
	return cmd
}

func (a app) listKeys(ctx context.Context) (openapi.MasterKeyList, error) {
	api, err := a.Client()
	if err != nil {
		return openapi.MasterKeyList{}, err
	}
	return apicall.Answer[openapi.MasterKeyList](api.ListMasterKeysWithResponse(ctx))
}

// findKey returns a master key, if its volumes are known.
func (a app) findKey(ctx context.Context, name string) (openapi.MasterKey, error) {
	list, err := a.listKeys(ctx)
	switch i := slices.IndexFunc(list.Items, func(k openapi.MasterKey) bool { return k.Name == name }); {
	case err != nil:
	case list.Unreconciled:
		err = fault.WithHint(errors.New("etcd was restored, so it is not known which volumes need the key"),
			"run `graven volume reconcile`, and repeat the command")
	case i >= 0:
		return list.Items[i], nil
	}
	return openapi.MasterKey{Volumes: []string{}}, err
}

func (a app) newKeyLs() *cobra.Command {
	return &cobra.Command{
		Use:     "ls",
		Short:   "List the master keys, and the volumes that need them",
		Example: `  graven master-key ls`,
		Args:    ui.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			list, err := a.listKeys(cmd.Context())
			if err != nil {
				return err
			}
			if list.Unreconciled {
				ui.Note(a.Err, "warning: etcd was restored, so the list may be outdated: run `graven volume reconcile`")
			}
			return a.ShowValue(list, func(t *ui.Table) {
				t.Row("MASTER KEY", "VOLUMES", "PROBLEM")
				for _, k := range list.Items {
					t.Row(k.Name, strings.Join(k.Volumes, ","), ui.Printable(k.Error))
				}
			})
		},
	}
}

func (a app) newKeyDestroy() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "destroy NAME",
		Short: "Delete a master key, which erases its volumes",
		Long: `Delete a master key. The volumes that need it can never be opened again, unless
you have a copy of the key. The command names these volumes, and asks. Gateways
that run keep their volume's key until they stop.`,
		Example: `  graven master-key destroy team-a`,
		Args:    ui.Exactly("NAME"),
	}
	dir := dirFlag(cmd)
	yes := cmd.Flags().BoolP("yes", "y", false, "don't ask for a confirmation if no volume needs the key")
	erase := cmd.Flags().Bool("erase-volumes", false, "with --yes: don't ask even if volumes need the key")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, name := cmd.Context(), args[0]
		place, err := a.placeOfKey(name, *dir)
		if place.host != nil { // the volumes must be those of the cluster that loses the key
			_, err = a.api(place.host)
		}
		if err != nil {
			return err
		}
		if list, _ := a.listKeys(ctx); list.DefaultMasterKey == name { // findKey reports an error
			ui.Note(a.Err, "New volumes get master key %s by default: give the API servers another "+
				"default-master-key.", name)
		}
		key, err := a.findKey(ctx, name)
		if err == nil {
			err = a.confirmDestroy(ctx, name, key, *yes, *erase)
		}
		if err != nil {
			return err
		}
		late, err := place.remove(ctx, name)
		if err != nil {
			return err
		}
		a.WarnLate(late)
		return a.ShowRemoved("name", name)
	}
	return cmd
}

func (a app) confirmDestroy(ctx context.Context, name string, key openapi.MasterKey, yes, erase bool) error {
	flags, volumes := "--yes", key.Volumes
	if len(volumes) == 0 {
		ui.Note(a.Err, "No volume that this cluster knows needs master key %s. Volumes that await adoption may, "+
			"such as those that a restored etcd has forgotten.", name)
	} else {
		ui.Note(a.Err, "This erases these volumes, with their snapshots: %s.", strings.Join(volumes, ", "))
		flags, yes = "--yes --erase-volumes", yes && erase
	}
	if len(key.PartlyPlainVolumes) > 0 {
		ui.Note(a.Err, "warning: a part of these volumes is plain, and stays readable: %s. "+
			"Encrypt it first with `graven volume flatten`.", strings.Join(key.PartlyPlainVolumes, ", "))
	}
	if len(key.UnexaminedVolumes) > 0 {
		ui.Note(a.Err, "warning: a part of these volumes may be plain if they began as clones: %s. "+
			"`graven volume flatten` encrypts such a part.", strings.Join(key.UnexaminedVolumes, ", "))
	}
	switch {
	case yes:
		return nil
	case !ui.IsTerminal(a.In):
		return fault.Invalidf("this needs a confirmation: run the command at a terminal, or with %s", flags)
	}
	return a.Confirm(ctx, "key's name", name)
}
