package main

import (
	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cluster/machine"
	"github.com/gravenio/graven/cmd/graven/internal/authcmd"
	"github.com/gravenio/graven/cmd/graven/internal/backupcmd"
	"github.com/gravenio/graven/cmd/graven/internal/benchcmd"
	"github.com/gravenio/graven/cmd/graven/internal/clustercmd"
	"github.com/gravenio/graven/cmd/graven/internal/doctorcmd"
	"github.com/gravenio/graven/cmd/graven/internal/hostcmd"
	"github.com/gravenio/graven/cmd/graven/internal/hypervisor"
	"github.com/gravenio/graven/cmd/graven/internal/jobcmd"
	"github.com/gravenio/graven/cmd/graven/internal/logcmd"
	"github.com/gravenio/graven/cmd/graven/internal/poolcmd"
	"github.com/gravenio/graven/cmd/graven/internal/servicecmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/cmd/graven/internal/volumecmd"
)

func newRootCommand(a *ui.App) *cobra.Command {
	root := &cobra.Command{
		Use:   "graven",
		Short: "Block volumes on replicated logs",
		Long: `Graven serves block volumes: disks for virtual machines, whose writes survive
the loss of a host. A write is acknowledged when enough hosts have persisted it
in the volume's log. Programs can also use such logs directly.

Environment variables can set the global flags, --via, --rdma-spin and
--tcp-spin, and all flags of server, agent, dev and volume serve: GRAVEN_API
sets --api, GRAVEN_POOL_SIZE sets --pool-size. So can a YAML file that --config
or GRAVEN_CONFIG names, with lines such as "pool-size: 4GiB". Lists are
separated by commas; the file may also have YAML lists, and a map of labels. A
flag overrides the variable, and the variable overrides the file.

Units of sizes are powers of 1024: 10G, 10GB and 10GiB are 10 * 2^30 bytes.

Exit status: 0 done, 1 failed, 2 wrong usage. With -o json, an error is a line
of JSON on standard error, as in RFC 9457 (problem+json).`,
		Example: `  graven dev                                # a cluster on this machine
  graven volume create v1 --size 10GiB
  graven volume serve v1
  graven status
  graven log create l1 --replicas 3 --ack 2 --capacity 256MiB
  graven log append l1 FILE`,
	}
	a.Build = thisBuild()
	a.InitRoot(root)
	ui.AddTitled(root, "Volumes", volumecmd.New(a), jobcmd.New(a), volumecmd.NewPolicy(a),
		backupcmd.New(a), backupcmd.NewTarget(a), volumecmd.NewQuota(a))
	ui.AddTitled(root, "Logs", logcmd.New(a), logcmd.NewPlace(a))
	ui.AddTitled(root, "Look at a cluster", clustercmd.NewStatus(a), volumecmd.NewTop(a), clustercmd.NewDF(a),
		clustercmd.NewEvents(a), clustercmd.NewWatch(a), doctorcmd.New(a), doctorcmd.NewSupport(a))
	ui.AddTitled(root, "Run a cluster", servicecmd.NewDev(a), hostcmd.New(a, machine.This), servicecmd.NewServer(a), servicecmd.NewAgent(a), hostcmd.NewManager(a, machine.This), hostcmd.NewEtcd(),
		hypervisor.NewFreezer(a),
		servicecmd.NewCSI(a, hostcmd.NewPod(a), hostcmd.NewSystemctl(a)),
		clustercmd.NewDaemon(a), clustercmd.NewOperator(a), poolcmd.New(a), poolcmd.NewStore(a),
		authcmd.NewCA(a), authcmd.NewToken(a), authcmd.NewKey(a),
		hostcmd.NewMasterKey(a, machine.This), hostcmd.NewNotify(a, machine.This))
	root.AddCommand(benchcmd.New(a), newVersion(a), newPackageFiles(a), hypervisor.NewLibvirtHook(a), servicecmd.NewHostedGateway(a), volumecmd.NewFence(a))
	ui.WrapValues(root)
	complete(a, root)
	root.Version = a.Build.String()
	root.SetVersionTemplate("{{.Version}}\n")
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	keepAtSigns(root)
	return root
}
