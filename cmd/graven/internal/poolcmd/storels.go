package poolcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/volume/manage"
)

func newStoreLs(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:   "ls [PLACE]",
		Short: "List the volumes in a store, even without etcd",
		Long: `List the volumes that a store has, as their objects describe them.
` + "`graven volume adopt`" + ` takes those that the cluster does not know.

Without PLACE, the command lists the volumes on the daemons' disks that the
cluster does not know. That needs the rights of an admin.

PLACE is a folder, an S3 URL, or the folder of one store disk on this host. The
command then lists all volumes there, and works without a cluster.`,
		Example: `  graven store ls
  graven store ls s3://volumes
  graven store ls /var/lib/graven/store  # on a host whose agent does not start`,
		Args: ui.Exactly("[PLACE]"),
		RunE: func(cmd *cobra.Command, args []string) error {
			m, err := a.Volumes(ui.TransportFlags{})
			if err != nil {
				return err
			}
			items, err := m.ListStore(cmd.Context(), append(args, apicall.ClusterStore)[0])
			if err != nil {
				return err
			}
			for i := range items {
				if guess := items[i].Guess; guess != "" {
					ui.Note(a.Err, "note: %s", guess)
				}
			}
			return a.ShowValue(map[string]any{"items": items}, func(t *ui.Table) { storedRows(t, items) })
		},
	}
}

func storedRows(t *ui.Table, items []manage.StoredVolume) {
	t.Row("VOLUME ID", "NAME", "STATE", "SIZE", "STORED", "SNAPSHOTS", "CLONED FROM", "COPIES ON", "PROBLEM")
	for i := range items {
		v := &items[i]
		size, problem := "", v.Problem
		if v.SizeBytes > 0 {
			size = words.Size(v.SizeBytes)
		}
		if problem == "" && v.Missing > 0 {
			problem = fmt.Sprintf("%s missing", words.Count(uint64(v.Missing), "object"))
		}
		t.Row(v.VolumeID, v.Name, v.State, size, words.Size(v.StoredBytes), v.Snapshots, v.ClonedFrom, strings.Join(v.Daemons, ","), problem)
	}
}
