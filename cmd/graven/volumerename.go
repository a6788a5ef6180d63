package main

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/openapi"
)

func newVolumeRename(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "rename NAME NEW-NAME",
		Short: "Give a volume another name",
		Long: `Give a volume another name. Its snapshots and clones stay. Stop its gateway
first, because the gateway's socket and export carry the name.`,
		Example: `  graven volume rename v1 template`,
		Args:    exactly("NAME", "NEW-NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			api, err := a.client()
			if err != nil {
				return err
			}
			v, err := a.findAfterKilled(ctx, api, args[0])
			if err != nil {
				return err
			}
			if args[1] != v.Name {
				if err := noGuest(&v, ""); err != nil {
					return err
				}
			}
			_, err = checked(api.RenameVolumeWithResponse(ctx, v.VolumeID, openapi.RenameVolumeRequest{Name: args[1]}))
			if openapi.IsProblem(err, openapi.ProblemNotFound) {
				return olderServer(err)
			}
			if err != nil {
				return nameHint(volumeHint(err), args[1])
			}
			if args[1] != v.Name {
				removeLockFile(&v, true)
			}
			renamed := v
			renamed.Name = args[1]
			a.describe(ctx, &renamed)
			return a.showValue(map[string]any{"volume": args[1], "former_name": v.Name}, func(t *table) {
				t.row("volume", args[1])
				t.row("former name", v.Name)
			})
		},
	}
}
