package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
)

// NewTarget returns the command `graven target`.
func NewTarget(a *ui.App) *cobra.Command {
	return ui.Group("target", "Set up the places that keep backups",
		`A target is a bucket or a folder for backups. One file has its address, its S3
keys and the key that encrypts the backups. The cluster knows only its name.`,
		newTargetInit(a), newTargetLs(a))
}

func newTargetInit(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "init TARGET URL",
		Short: "Make a bucket or a folder a backup target",
		Long: `Make an existing bucket or folder a backup target, and write the target's file.
The file gets a new key, and the S3 keys from AWS_ACCESS_KEY_ID and
AWS_SECRET_ACCESS_KEY, or from ~/.aws/credentials.

Keep a copy of the file outside the cluster: no backup can be read without it.
At a terminal, the command prints the key, so that you can save it at once.
Agents use the target as soon as their hosts have the file, for example from
` + "`graven cluster target add`" + `. For another cluster, copy the file, and don't
repeat this command.`,
		Example: `  graven target init offsite 's3://backups/prod?endpoint=https://s3.example.com'
  graven target init nas /mnt/nas/backups`,
		Args: ui.Exactly("TARGET", "URL"),
	}
	a.TargetsFlag(cmd.Flags())
	caFile := cmd.Flags().String("ca", "", "copy the S3 server's private certificate authority from this `FILE`")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ca, err := readCA(*caFile)
		if err != nil {
			return err
		}
		m, err := (&call{App: a}).manager()
		if err != nil {
			return err
		}
		name, file := args[0], a.Targets().Path(args[0])
		url, err := m.InitTargetWithCA(cmd.Context(), name, args[1], ca)
		if errors.Is(err, fs.ErrPermission) {
			return fault.DefaultHint(err, "run the command as root, or name your own folder with --targets")
		} else if err != nil {
			return err
		}
		ui.Note(a.Err, "note: keep a copy of %s outside the cluster: no backup can be read without it", file)
		if ui.IsTerminal(a.Err) { // a script's log must not get the key
			showKey(a, name)
		}
		return a.ShowValue(map[string]any{"name": name, "url": url, "file": file}, func(t *ui.Table) {
			t.Row("target", name)
			t.Row("place", url)
			t.Row("file", file)
		})
	}
	return cmd
}

// showKey prints what a password manager needs to keep of a target's file. New S3 keys can be made at any time.
func showKey(a *ui.App, name string) {
	if f, err := a.Targets().Read(name); err == nil { // the command has just written it
		ui.Note(a.Err, "note: save these lines now, such as in a password manager; as %s.yaml, they open the backups:",
			name)
		for _, line := range []string{"url: " + f.URL, "store-id: " + f.StoreID, "identity: " + f.Identity} {
			ui.Note(a.Err, "  %s", line)
		}
	}
}

// readCA returns "" without a path.
func readCA(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	content, err := smallfile.Read(path, smallfile.MaxText)
	if err != nil {
		return "", fault.Invalidf("--ca: %s", err)
	}
	ca, err := textfile.Decode(content)
	if err != nil {
		return "", fault.Invalidf("--ca: %s: %s", path, err)
	}
	if len(ca) == 0 {
		return "", fault.Invalidf("--ca: %s is empty", path)
	}
	return string(ca), nil
}

// listedTarget is a target that this host or the cluster knows.
type listedTarget struct {
	Name    string   `json:"name"`
	URL     string   `json:"url,omitempty"`
	Daemons []string `json:"daemons"`
}

func newTargetLs(a *ui.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "ls",
		Short:   "List the targets of this host and of the agents",
		Long:    "List the targets. The place is shown if this host has the target's file.",
		Example: "  graven target ls",
		Args:    ui.Exactly(),
	}
	a.TargetsFlag(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		all, err := listTargets(cmd.Context(), a)
		if err != nil {
			return err
		}
		return a.ShowValue(map[string]any{"items": all}, func(t *ui.Table) {
			t.Row("TARGET", "AGENTS", "PLACE")
			for _, one := range all {
				t.Row(one.Name, cmp.Or(strings.Join(one.Daemons, ","), "-"), cmp.Or(one.URL, "-"))
			}
		})
	}
	return cmd
}

func listTargets(ctx context.Context, a *ui.App) ([]listedTarget, error) {
	local, _ := a.Targets().Names() // a user who may not read the folder sees the agents' targets
	agents, err := announced(ctx, a)
	if err != nil && len(local) == 0 {
		return nil, err
	} else if err != nil {
		ui.Note(a.Err, "note: the agents' targets are unknown: %v", err)
	}
	names, all := slices.AppendSeq(local, maps.Keys(agents)), []listedTarget{}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		one := listedTarget{Name: name, Daemons: append([]string{}, agents[name]...)}
		if f, err := a.Targets().Read(name); err == nil {
			one.URL = f.URL
		} else if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
			ui.Note(a.Err, "warning: %v", err)
		}
		all = append(all, one)
	}
	return all, nil
}
