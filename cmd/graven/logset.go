package main

import "github.com/spf13/cobra"

func newLogSet(a *app) *cobra.Command {
	var fl ownerFlags
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Change a log's owner and groups",
		Long: `Change the client and the groups that own a log. Only its owner and admins may
do that. While a writer has the log open, groups can only be added.`,
		Example: `  graven log set l1 --owner vm-h2
  graven log set l1 --group team-a --group team-b`,
		Args: exactly("NAME"),
	}
	fl.register(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r, err := fl.request(cmd.Flags())
		if err != nil {
			return err
		}
		if r == nil {
			return usagef("--owner or --group is missing")
		}
		api, err := a.client()
		if err != nil {
			return err
		}
		l, err := setOwner(cmd.Context(), api, args[0], r)
		if err != nil {
			return err
		}
		return a.showValue(map[string]any{"log": l.Name, "owner": l.Owner, "groups": l.Groups}, func(t *table) {
			t.row("log", l.Name)
			t.row("owner", ownerText(&l))
		})
	}
	return cmd
}
