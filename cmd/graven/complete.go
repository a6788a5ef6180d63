package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/gravenio/graven/agent"
	"github.com/gravenio/graven/cmd/graven/internal/logcmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/volumes/volumeorder"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/volume/manage"
)

// completePatience is how long a shell waits for the names of logs, volumes and daemons.
const completePatience = 2 * time.Second

// complete makes the shell's completion know names and enumerated values.
func complete(a *ui.App, root *cobra.Command) {
	ui.VisitCommands(root, func(c *cobra.Command) {
		_, args, _ := strings.Cut(c.Use, " ")
		first, _, _ := strings.Cut(args, " ")
		c.ValidArgsFunction = completeArgs(a, c, strings.Trim(first, "[]."))
		for _, set := range []*pflag.FlagSet{c.Flags(), c.PersistentFlags()} {
			set.VisitAll(func(f *pflag.Flag) {
				if complete := completeFlag(a, c, f); complete != nil {
					_ = c.RegisterFlagCompletionFunc(f.Name, complete)
				}
			})
		}
	})
}

// completeArgs completes the first argument of a command, which its usage calls first, and all if
// it takes several. Further arguments are files.
func completeArgs(a *ui.App, c *cobra.Command, first string) cobra.CompletionFunc {
	if first == "PATH" || first == "FOLDER" {
		return nil
	}
	complete := cobra.NoFileCompletions
	if c.HasParent() && c.Name() != "create" {
		group := c.Parent().Name()
		switch {
		case first == "DAEMON":
			complete = completeNames(a, daemonNames)
		case first == "NAME" && group == "log":
			complete = completeNames(a, logNames)
		case first == "NAME" && group == "volume":
			complete = completeNames(a, volumeNames)
		case first == "KIND":
			complete = cobra.FixedCompletions(append([]string{"server", "etcd"}, wordsOf(identity.Roles()...)...), cobra.ShellCompDirectiveNoFileComp)
		case first == "VOLUME":
			complete = completeNames(a, volumeNames)
		case first == "TASK":
			complete = completeNames(a, taskNames)
		}
	}
	if strings.HasPrefix(first, "VOLUME@") || strings.HasPrefix(first, "VOLUME[@") {
		complete = completer{a}.completeSnapshots
	}
	return func(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
		switch {
		case len(args) == 0, strings.HasSuffix(c.Use, "..."):
			return complete(cmd, args, begun)
		case strings.Contains(c.Use, "FILE"):
			return nil, cobra.ShellCompDirectiveDefault
		}
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
}

// completeFlag completes a flag that takes a name or one of a few words. It returns nil for any
// other flag.
func completeFlag(a *ui.App, c *cobra.Command, f *pflag.Flag) cobra.CompletionFunc {
	if values := flagValues(c, f.Name); values != nil {
		return cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp)
	}
	switch kind, _ := pflag.UnquoteUsage(f); kind {
	case "DAEMON", "DAEMONS":
		return completeNames(a, daemonNames)
	case "LOG":
		return completeNames(a, logNames)
	case "VOLUME":
		return completeNames(a, volumeNames)
	case "VOLUME@SNAPSHOT":
		return completer{a}.completeOldSnapshots
	case "SNAPSHOT":
		return completer{a}.completeOlder
	}
	return nil
}

// flagValues returns the words that a flag takes, or nil if it takes others.
func flagValues(c *cobra.Command, flag string) []string {
	switch flag {
	case "output":
		return []string{ui.OutputTable, ui.OutputJSON}
	case "format":
		if c.Name() == "export" {
			return []string{"diff", "raw"}
		}
		return []string{"raw"}
	case "sort":
		return wordsOf(volumeorder.Columns()...)
	case "log-level":
		return []string{"debug", "info", "warn", "error"}
	case "media":
		if c.Name() == "format" {
			return []string{agent.MediaFile, agent.MediaPmem}
		}
		return []string{agent.MediaFile, agent.MediaPmem, agent.MediaVolatile}
	case "durability":
		return wordsOf(pmemlog.Durabilities()...)
	case "failure-domain":
		return wordsOf(openapi.DomainHost, openapi.DomainRack, openapi.DomainZone, openapi.DomainDaemon)
	case "transport":
		return wordsOf(openapi.TransportTCP, openapi.TransportVerbs)
	case "via":
		return wordsOf(verbs.Modes()...)
	case "progress":
		return []string{logcmd.ProgressAuto, logcmd.ProgressBar, logcmd.ProgressJSON, logcmd.ProgressNone}
	case "role":
		return wordsOf(identity.Roles()...)
	case "kind":
		switch c.Parent().Name() {
		case "operator":
			return wordsOf(openapi.PurposeReplace, openapi.PurposeDrain, openapi.PurposeRecover, openapi.PurposeRemoveReplica, openapi.PurposeScrub, openapi.PurposeMoveCopy)
		case "events":
			return wordsOf(
				openapi.JournalDaemonDeleted, openapi.JournalDaemonDraining, openapi.JournalDaemonLost,
				openapi.JournalDaemonRefused, openapi.JournalDaemonRegistered, openapi.JournalDaemonUndrained,
				openapi.JournalDataLossAccepted, openapi.JournalEtcdRestored, openapi.JournalGrantKeyRotated,
				openapi.JournalLogCreated, openapi.JournalLogDeleted, openapi.JournalLogOpened, openapi.JournalLogOwnerChanged, openapi.JournalLogRecovered,
				openapi.JournalLogRecovering, openapi.JournalLogTakenOver, openapi.JournalMaintenanceBegun, openapi.JournalMaintenanceEnded, openapi.JournalOperatorCancelled,
				openapi.JournalOperatorLimits, openapi.JournalOperatorsPaused, openapi.JournalOperatorsResumed,
				openapi.JournalReplacementAbandoned, openapi.JournalReplacementDone, openapi.JournalReplacementStarted,
				openapi.JournalSetAdopted, openapi.JournalVolumeCopies, openapi.JournalVolumeCreated, openapi.JournalVolumeDeleted,
				openapi.JournalVolumeReconfigured,
				openapi.JournalVolumeDeleting, openapi.JournalVolumeLogReplaced, openapi.JournalVolumeResized, openapi.JournalVolumeRolledBack, openapi.JournalVolumeSnapshotCreated, openapi.JournalVolumeSnapshotDeleted,
				openapi.JournalVolumeStoreMoved, openapi.JournalVolumeLimits, openapi.JournalQuotaChanged,
				openapi.JournalVolumeCompression,
				openapi.JournalPolicyChanged, openapi.JournalVolumeProtectionChanged,
			)
		}
	case "state":
		switch c.Parent().Name() {
		case "daemon":
			return wordsOf(openapi.DaemonUp, openapi.DaemonDown, openapi.DaemonDraining)
		case "log":
			return wordsOf(openapi.LogClosed, openapi.LogOpen, openapi.LogDegraded, openapi.LogRecovering, openapi.LogUnavailable)
		case "operator":
			return wordsOf(openapi.OperatorPlanned, openapi.OperatorRunning, openapi.OperatorDone, openapi.OperatorFailed, openapi.OperatorCancelled)
		}
	}
	return nil
}

func wordsOf[T ~string](values ...T) []string {
	var all []string
	for _, v := range values {
		all = append(all, string(v))
	}
	return all
}

// completeNames completes names that the API knows. Without an answer there are none.
func completeNames(a *ui.App, list func(ctx context.Context, api *openapi.ClientWithResponses) []string) cobra.CompletionFunc {
	return func(cmd *cobra.Command, _ []string, begun string) ([]string, cobra.ShellCompDirective) {
		if a.ApplySettings(cmd, os.Environ()) != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		client, err := a.Dialer()
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		defer client.Close()
		ctx, cancel := context.WithTimeout(cmd.Context(), completePatience)
		defer cancel()
		names := list(ctx, client.API())
		return slices.DeleteFunc(names, func(n string) bool { return !strings.HasPrefix(n, begun) }), cobra.ShellCompDirectiveNoFileComp
	}
}

// keepAtSigns makes bash treat VOLUME@SNAPSHOT as one word. By default, an @ begins a new word, so
// that bash can complete host names. The script of npm does the same.
func keepAtSigns(root *cobra.Command) {
	bash, _, err := root.Find([]string{"completion", "bash"})
	if err != nil || bash.RunE == nil {
		return
	}
	generate := bash.RunE
	bash.RunE = func(cmd *cobra.Command, args []string) error {
		if err := generate(cmd, args); err != nil {
			return err
		}
		_, err := fmt.Fprintln(cmd.OutOrStdout(), "\nCOMP_WORDBREAKS=${COMP_WORDBREAKS//@}")
		return err
	}
}

// completer has the completion functions for snapshots.
type completer struct{ app *ui.App }

// completeSnapshots completes VOLUME@SNAPSHOT: first the volume, and after the @ its snapshots. A
// new snapshot has a new name.
func (c completer) completeSnapshots(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	if strings.Contains(begun, "@") && cmd.Name() == "create" {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return c.completeOldSnapshots(cmd, args, begun)
}

// completeOldSnapshots is completeSnapshots for a snapshot that exists.
func (c completer) completeOldSnapshots(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	volume, snapshot, named := strings.Cut(begun, "@")
	names, directive := completeNames(c.app, func(ctx context.Context, api *openapi.ClientWithResponses) []string {
		return snapshotNames(ctx, api, manage.SnapshotName{Volume: volume, Snapshot: snapshot}, named)
	})(cmd, args, begun)
	if !named {
		directive |= cobra.ShellCompDirectiveNoSpace
	}
	return slices.DeleteFunc(names, func(n string) bool { return slices.Contains(args, n) }), directive
}

// completeOlder completes the name of another snapshot of the volume that the first argument names.
func (c completer) completeOlder(cmd *cobra.Command, args []string, begun string) ([]string, cobra.ShellCompDirective) {
	volume, _, named := strings.Cut(strings.Join(args, ""), "@")
	if !named {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	names, directive := c.completeSnapshots(cmd, args, volume+"@"+begun)
	for i := range names {
		names[i] = strings.TrimPrefix(names[i], volume+"@")
	}
	return names, directive
}

func logNames(ctx context.Context, api *openapi.ClientWithResponses) (names []string) {
	list, _ := ui.AllItems[openapi.LogList](func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListLogsWithResponse(ctx, &openapi.ListLogsParams{Continue: from, Limit: limit})
	})
	for _, l := range list.Items {
		names = append(names, l.Name)
	}
	return names
}

func volumeNames(ctx context.Context, api *openapi.ClientWithResponses) (names []string) {
	list, _ := ui.AllItems[openapi.VolumeList](func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Continue: from, Limit: limit})
	})
	for _, v := range list.Items {
		names = append(names, v.Name)
	}
	return names
}

func daemonNames(ctx context.Context, api *openapi.ClientWithResponses) (names []string) {
	list, _ := ui.AllItems[openapi.DaemonList](func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Continue: from, Limit: limit})
	})
	for _, d := range list.Items {
		names = append(names, d.DaemonID)
	}
	return names
}

func taskNames(ctx context.Context, api *openapi.ClientWithResponses) (names []string) {
	list, _ := ui.AllItems[openapi.OperatorList](func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListOperatorsWithResponse(ctx, &openapi.ListOperatorsParams{Continue: from, Limit: limit})
	})
	for _, o := range list.Items {
		names = append(names, o.OperatorID)
	}
	return names
}

// snapshotNames returns how a begun argument VOLUME@SNAPSHOT can go on.
func snapshotNames(ctx context.Context, api *openapi.ClientWithResponses, begun manage.SnapshotName, named bool) (names []string) {
	if !named {
		for _, v := range volumeNames(ctx, api) {
			names = append(names, v+"@")
		}
		return names
	}
	list, err := apicall.Answer[openapi.SnapshotList](api.ListSnapshotsWithResponse(ctx, begun.Volume))
	if err != nil {
		return nil
	}
	for _, s := range list.Items {
		names = append(names, begun.Volume+"@"+s.Name)
	}
	return names
}
