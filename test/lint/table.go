package lint

// Everything stands in a row's imports for any package of the module but harnesses.
const Everything = "*"

// Package is one row of the import table. Paths are relative to the module.
type Package struct {
	Path string

	// Imports names the packages of ours that its code may import.
	Imports []string

	// Tests names those that only its tests may import. Harnesses need no mention.
	Tests []string

	// Pure packages decide and compute; they do no I/O, read no clock and start nothing.
	Pure bool

	// Harness marks code that exists for tests.
	Harness bool
}

// Table is the architecture as a list: each package may import only packages
// that stand below it. To add a package, put its row as low as its imports
// allow and name as few imports as it needs; an arrow that would have to point
// up is a sign that something lives in the wrong place. Every package that is
// not pure may import internal/wait and internal/words without naming them.
//
// The comment above a row says what the package holds. This is the only full list of packages.
func Table() []Package {
	return []Package{
		// The program: its command tree, version and shell completion. The commands are in the packages below it.
		{Path: "cmd/graven", Imports: []string{Everything}},
		// `graven doctor` and `graven support`.
		{Path: "cmd/graven/internal/doctorcmd", Imports: []string{
			"agent", "apiclient", "cluster/machine", "cmd/graven/internal/clustercmd", "cmd/graven/internal/poolcmd",
			"cmd/graven/internal/servicecmd", "cmd/graven/internal/ui", "internal/apicall", "internal/auth/identity",
			"internal/auth/masterkey", "internal/fault", "internal/files/textfile", "internal/release",
			"internal/settings", "openapi", "pmemlog", "pmemlog/format", "rdmaio", "rdmaio/verbs", "replog", "store",
			"volume/copies",
		}, Tests: []string{"cmd/graven/internal/authcmd"}},
		// The commands that run as services: `server`, `agent`, `dev` and `csi`.
		{Path: "cmd/graven/internal/servicecmd", Imports: []string{
			"agent", "agent/publisher", "apiclient", "cluster/systemctl", "cmd/graven/internal/attach",
			"cmd/graven/internal/authcmd", "cmd/graven/internal/ui", "internal/auth/identity",
			"internal/auth/masterkey", "internal/fault", "internal/files/smallfile", "internal/labels",
			"internal/network/ports", "internal/release", "internal/settings", "internal/subprocess",
			"internal/volumes/limits", "kubernetes/csi", "kubernetes/kube", "kubernetes/shares", "openapi", "pmemlog",
			"rdmaio/tcp", "rdmaio/verbs", "replog/logopen", "server", "server/notify", "store", "volume/format",
			"volume/frontend/kernel", "volume/frontend/nvmetarget", "volume/manage", "volume/objects",
		}},
		// `graven ca`, `token` and `key`.
		{Path: "cmd/graven/internal/authcmd", Imports: []string{
			"cluster/machine", "cluster/manager", "cmd/graven/internal/ui", "internal/apicall",
			"internal/auth/identity", "internal/auth/revocation", "internal/fault", "internal/files/atomicfile",
			"internal/files/smallfile", "internal/settings", "openapi",
		}},
		// `graven cluster`, `manager` and `etcd`.
		{Path: "cmd/graven/internal/hostcmd", Imports: []string{
			"cluster/jointoken", "cluster/machine", "cluster/manager", "cluster/seats", "cluster/systemctl",
			"cmd/graven/internal/clustercmd", "cmd/graven/internal/jobcmd", "cmd/graven/internal/ui",
			"internal/apicall", "internal/auth/identity", "internal/auth/masterkey", "internal/fault",
			"internal/files/smallfile", "internal/files/textfile", "internal/labels", "internal/release",
			"internal/settings", "internal/volumes/limits", "internal/volumes/targetfile", "kubernetes/hostpod",
			"kubernetes/kube", "openapi", "server/notify",
		}, Tests: []string{
			".", "cmd/graven/internal/authcmd", "cmd/graven/internal/backupcmd", "cmd/graven/internal/poolcmd",
			"cmd/graven/internal/servicecmd", "cmd/graven/internal/volumecmd", "kubernetes/csi", "volume/manage",
		}},
		// `graven volume`, `top` and `quota`.
		{Path: "cmd/graven/internal/volumecmd", Imports: []string{
			"apiclient", "cmd/graven/internal/attach", "cmd/graven/internal/backupcmd",
			"cmd/graven/internal/hypervisor", "cmd/graven/internal/jobcmd", "cmd/graven/internal/ui",
			"internal/apicall", "internal/auth/identity", "internal/fault", "internal/files/textfile",
			"internal/network/nvmewire", "internal/network/ports", "internal/settings", "internal/volumes/claim",
			"internal/volumes/damagetext", "internal/volumes/limits", "internal/volumes/schedule",
			"internal/volumes/spec", "internal/volumes/volumeorder", "kubernetes/kube", "openapi", "rdmaio/verbs",
			"replog", "volume", "volume/copies/mirror", "volume/format", "volume/frontend/kernel",
			"volume/gateway/control", "volume/gateway/freeze", "volume/gateway/socket", "volume/manage",
			"volume/manage/jobclient", "volume/objects",
		}, Tests: []string{
			"internal/auth/masterkey", "internal/volumes/targetfile", "kubernetes/csi", "store", "store/history",
		}},
		// `graven target` and `backup`, and `graven volume demote` and `promote`.
		{Path: "cmd/graven/internal/backupcmd", Imports: []string{
			"apiclient", "cmd/graven/internal/jobcmd", "cmd/graven/internal/ui", "internal/apicall", "internal/fault",
			"internal/files/smallfile", "internal/files/textfile", "internal/volumes/imported",
			"internal/volumes/recovery", "internal/volumes/schedule", "internal/volumes/spec", "openapi",
			"volume/manage", "volume/manage/jobclient",
		}},
		// `graven job`, and how other commands create and follow jobs.
		{Path: "cmd/graven/internal/jobcmd", Imports: []string{
			"apiclient", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "internal/volumes/jobkind",
			"openapi", "rdmaio/verbs", "volume/manage", "volume/manage/jobclient",
		}},
		// `graven log` and `graven place`.
		{Path: "cmd/graven/internal/logcmd", Imports: []string{
			".", "cmd/graven/internal/bench", "cmd/graven/internal/ui", "internal/apicall", "internal/fault",
			"internal/labels", "openapi", "pmemlog/format", "rdmaio", "rdmaio/card", "rdmaio/verbs", "replog",
			"replog/control", "replog/core", "replog/logopen",
		}},
		// `graven status`, `events`, `watch`, `daemon` and `operator`.
		{Path: "cmd/graven/internal/clustercmd", Imports: []string{
			"apiclient", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "internal/labels",
			"internal/release", "internal/settings", "internal/volumes/headroom", "openapi",
		}, Tests: []string{"store"}},
		// `graven pool` and `graven store`, which work on a pool or a store directly.
		{Path: "cmd/graven/internal/poolcmd", Imports: []string{
			"agent", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "openapi", "pmemlog",
			"pmemlog/format", "volume/copies", "volume/manage",
		}},
		// `graven bench`.
		{Path: "cmd/graven/internal/benchcmd", Imports: []string{
			".", "agent", "cmd/graven/internal/bench", "cmd/graven/internal/ui", "internal/apicall", "internal/fault",
			"internal/volumes/limits", "openapi", "pmemlog", "rdmaio/verbs", "replog", "volume/format",
		}},
		// The hook for libvirt, and the commands that tell a guest a new size.
		{Path: "cmd/graven/internal/hypervisor", Imports: []string{
			"cmd/graven/internal/ui", "internal/fault", "internal/files/atomicfile", "internal/network/qmp",
			"internal/settings", "openapi", "volume/gateway/freeze", "volume/gateway/socket",
		}},
		// Starts and stops the gateway and the keeper of a volume that is attached to this host.
		{Path: "cmd/graven/internal/attach", Imports: []string{
			"cluster/systemctl", "cmd/graven/internal/ui", "internal/fault", "internal/files/atomicfile",
			"volume/frontend/kernel", "volume/gateway/socket",
		}},
		// A control plane for which the test plays agents and gateways.
		{Path: "cmd/graven/internal/cmdtest/scene", Harness: true, Imports: []string{
			"cmd/graven/internal/ui", "server", "store", "volume/gateway/control",
		}},
		// Runs commands in a test's process.
		{Path: "cmd/graven/internal/cmdtest", Harness: true, Imports: []string{"cmd/graven/internal/ui", "openapi"}},
		// What all commands share: streams, global flags, settings, the API client, tables, errors and hints.
		{Path: "cmd/graven/internal/ui", Imports: []string{
			".", "agent", "apiclient", "cluster/systemctl", "cmd/graven/internal/procs", "internal/apicall",
			"internal/auth/identity", "internal/fault", "internal/files/smallfile", "internal/files/textfile",
			"internal/labels", "internal/network/localuser", "internal/settings", "internal/volumes/limits",
			"internal/volumes/spec", "internal/volumes/targetfile", "kubernetes/supervisor", "openapi", "pmemlog",
			"rdmaio/tcp", "rdmaio/verbs", "replog", "replog/logopen", "volume/manage",
		}, Tests: []string{"pmemlog/format"}},
		// Gives a gateway or an agent as many of Go's processors as its load needs.
		{Path: "cmd/graven/internal/procs", Imports: []string{"internal/files/aio"}},
		// The random test of a volume's whole life, with its backups and standbys.
		{Path: "test/life", Harness: true, Tests: []string{
			".", "apiclient", "internal/apicall", "internal/auth/masterkey", "internal/fault",
			"internal/network/nvmewire", "internal/volumes/claim", "internal/volumes/schedule",
			"internal/volumes/targetfile", "kubernetes/csi", "openapi", "test/await", "test/disk", "test/e2e",
			"test/mutate", "test/testcluster", "test/testseed", "volume/frontend/nbd", "volume/gateway/freeze",
			"volume/manage",
		}},
		// Tests of mapped volumes under Linux's initiator.
		{Path: "test/nvmetest", Harness: true, Tests: []string{"openapi"}},
		// A control plane and agents in a test's process.
		{Path: "test/testcluster", Harness: true, Imports: []string{
			".", "agent", "agent/publisher", "internal/auth/identity", "openapi", "rdmaio", "replog", "store",
			"test/await", "test/controlplane", "test/testport", "volume/copies", "volume/manage",
		}},
		// Hosts in a test's process.
		{Path: "cluster/hosttest", Harness: true, Imports: []string{"cluster/machine", "internal/subprocess"}},
		// Makes a pod of the Helm chart a host of the cluster.
		{Path: "kubernetes/hostpod", Imports: []string{
			"cluster/machine", "cluster/manager", "cluster/seats", "internal/apicall", "internal/auth/identity",
			"internal/fault", "internal/labels", "kubernetes/kube", "openapi",
		}},
		// Admits hosts, renews their certificates, moves the seats in etcd, and saves and restores etcd.
		{Path: "cluster/manager", Imports: []string{
			"cluster/jointoken", "cluster/machine", "cluster/seats", "internal/auth/identity",
			"internal/auth/masterkey", "internal/auth/revocation", "internal/fault", "internal/files/atomicfile",
			"internal/files/smallfile", "internal/files/textfile", "internal/hostreport", "internal/volumes/targetfile",
			"server/notify", "volume/manage", "volume/objects",
		}, Tests: []string{"openapi"}},
		// A host's settings files, disks, addresses and services.
		{Path: "cluster/machine", Imports: []string{
			"cluster/systemctl", "internal/fault", "internal/files/atomicfile", "internal/files/smallfile",
			"internal/files/textfile", "internal/labels", "internal/settings", "pmemlog", "volume/copies",
		}},
		// Which hosts are members of etcd: decisions without I/O.
		{Path: "cluster/seats", Pure: true},
		// The token with which a host joins.
		{Path: "cluster/jointoken", Imports: []string{"internal/fault"}},
		// Runs Graven's units in a pod, in place of systemd.
		{Path: "kubernetes/supervisor", Imports: []string{
			"cluster/systemctl", "internal/files/atomicfile", "internal/settings", "internal/subprocess",
		}},
		// Runs systemctl, or asks a pod's supervisor.
		{Path: "cluster/systemctl"},
		// The Go package for programs that use volumes and logs.
		{Path: ".", Imports: []string{
			"apiclient", "internal/auth/identity", "internal/fault", "internal/files/smallfile",
			"internal/files/textfile", "internal/settings", "openapi", "pmemlog/format", "rdmaio/tcp", "rdmaio/verbs",
			"replog", "replog/control", "volume/manage",
		}},
		// What `graven bench` measures.
		{Path: "cmd/graven/internal/bench", Imports: []string{
			"internal/network/localuser", "internal/subprocess", "openapi", "pmemlog/format", "replog",
			"volume/objects",
		}},
		// The long test of a cluster whose processes are killed.
		{Path: "test/soak", Harness: true, Imports: []string{
			"apiclient", "openapi", "pmemlog", "pmemlog/format", "replog", "replog/control", "test/fleet",
		}},
		// The agent: registers its pool, serves the replicas in it, and carries out removals and recoveries.
		{Path: "agent", Imports: []string{
			"apiclient", "internal/apicall", "internal/auth/grant", "internal/auth/identity",
			"internal/files/atomicfile", "internal/labels", "internal/network/httplog", "internal/network/localuser",
			"internal/release", "openapi", "pmemlog", "pmemlog/format", "pmemlog/media", "rdmaio", "rdmaio/card",
			"rdmaio/tcp", "rdmaio/verbs", "replog", "replog/control", "replog/promise", "volume/copies",
		}, Tests: []string{"store"}},
		// The driver for Kubernetes: controller, node, and the taint for lost nodes.
		{Path: "kubernetes/csi", Imports: []string{
			"apiclient", "internal/apicall", "internal/fault", "internal/labels", "internal/network/transfer",
			"internal/release", "internal/settings", "internal/volumes/claim", "internal/volumes/limits",
			"internal/volumes/schedule", "internal/volumes/spec", "kubernetes/kube", "kubernetes/shares", "openapi",
			"volume/manage", "volume/manage/jobclient",
		}, Tests: []string{".", "volume/frontend/nbd"}},
		// Runs the NFS servers of claims with ReadWriteMany.
		{Path: "kubernetes/shares", Imports: []string{"internal/volumes/claim", "kubernetes/kube"}},
		// The API of Kubernetes in a test's process.
		{Path: "kubernetes/internal/kubetest", Harness: true, Imports: []string{"kubernetes/kube"}},
		// A client of the API of Kubernetes.
		{Path: "kubernetes/kube"},
		// Every operation on volumes, for the commands, the CSI driver, the agents and other programs.
		{Path: "volume/manage", Imports: []string{
			"apiclient", "internal/apicall", "internal/auth/identity", "internal/auth/masterkey", "internal/fault",
			"internal/network/ports", "internal/network/transfer", "internal/release", "internal/volumes/damagetext",
			"internal/volumes/description", "internal/volumes/headroom", "internal/volumes/imported",
			"internal/volumes/jobkind", "internal/volumes/limits", "internal/volumes/recovery",
			"internal/volumes/schedule", "internal/volumes/spec", "internal/volumes/targetfile", "openapi", "rdmaio",
			"replog", "replog/control", "replog/logopen", "volume", "volume/copies", "volume/copies/mirror",
			"volume/format", "volume/frontend/nbd", "volume/gateway", "volume/gateway/freeze", "volume/gateway/serving",
			"volume/gateway/socket", "volume/internal/feedback", "volume/internal/move", "volume/internal/readcache",
			"volume/internal/reserve", "volume/manage/adoption", "volume/manage/internal/backup",
			"volume/manage/internal/image", "volume/manage/internal/owner", "volume/manage/internal/rbddiff",
			"volume/manage/jobclient", "volume/objects",
		}, Tests: []string{".", "pmemlog/format"}},
		// Backups in a bucket or a folder, and the standbys that follow them.
		{Path: "volume/manage/internal/backup", Imports: []string{
			"internal/auth/identity", "internal/fault", "internal/files/atomicfile", "internal/volumes/damagetext",
			"internal/volumes/description", "internal/volumes/imported", "internal/volumes/recovery",
			"internal/volumes/schedule", "internal/volumes/targetfile", "internal/volumes/timeline", "openapi",
			"volume/format", "volume/internal/feedback", "volume/manage/internal/image",
			"volume/manage/internal/rbddiff", "volume/objects",
		}},
		// Copies disks from and to raw images, exports, and the formats of qemu-img.
		{Path: "volume/manage/internal/image", Imports: []string{
			"internal/fault", "openapi", "volume", "volume/format", "volume/frontend/nbd", "volume/gateway",
			"volume/gateway/socket", "volume/internal/feedback", "volume/manage/internal/diskimage",
			"volume/manage/internal/rbddiff",
		}},
		// Opens a volume's stores, its log and the volume, and connects them to the control plane.
		{Path: "volume/gateway", Imports: []string{
			"apiclient", "internal/apicall", "internal/auth/identity", "internal/fault", "internal/network/ports",
			"internal/network/rawsock", "internal/release", "internal/volumes/datakeys", "internal/volumes/description",
			"internal/volumes/hostlist", "internal/volumes/imported", "internal/volumes/partid",
			"internal/volumes/roster", "internal/volumes/successor", "openapi", "rdmaio", "rdmaio/tcp", "replog",
			"replog/core", "replog/logopen", "volume", "volume/copies", "volume/copies/mirror", "volume/copies/spread",
			"volume/format", "volume/frontend/admission", "volume/frontend/nbd", "volume/frontend/nbdproxy",
			"volume/gateway/control", "volume/gateway/internal/hostmemory", "volume/gateway/serving",
			"volume/gateway/socket", "volume/internal/feedback", "volume/internal/lookup", "volume/internal/move",
			"volume/internal/readcache", "volume/internal/throttle", "volume/manage/adoption", "volume/objects",
			"volume/objects/pace",
		}},
		// Which volumes a store has that the cluster does not know, and in which order they are adopted.
		{Path: "volume/manage/adoption", Imports: []string{
			"internal/volumes/description", "internal/volumes/partid", "openapi", "volume/copies", "volume/format",
			"volume/internal/lookup", "volume/objects",
		}},
		// Claims jobs, renews the claims, and reports progress and outcome.
		{Path: "volume/manage/internal/owner", Imports: []string{
			"apiclient", "internal/apicall", "internal/fault", "internal/network/transfer", "internal/volumes/jobkind",
			"openapi", "volume/internal/feedback",
		}},
		// Notices and progress of an operation.
		{Path: "volume/internal/feedback"},
		// A gateway's unix socket, and the lock file beside it.
		{Path: "volume/gateway/socket", Imports: []string{
			"internal/fault", "openapi", "volume/frontend/kernel", "volume/gateway/serving",
		}},
		// Opens a log, and says why the open waits or has failed.
		{Path: "replog/logopen", Imports: []string{
			"internal/release",
			"internal/apicall", "internal/fault", "openapi", "rdmaio", "replog", "replog/control", "replog/core",
		}, Tests: []string{"apiclient"}},
		// An agent's routes to published volumes, and the gateways that it runs.
		{Path: "agent/publisher", Imports: []string{
			"apiclient", "internal/apicall", "internal/auth/identity", "internal/network/localuser",
			"internal/network/nvmewire", "internal/volumes/roster", "openapi", "volume/frontend/gatewayconn",
			"volume/frontend/nbdproxy", "volume/frontend/nvmetarget",
		}},
		// Admits the clients of a published volume, and discards their late writes.
		{Path: "volume/frontend/admission", Imports: []string{
			"internal/auth/identity", "internal/volumes/roster", "volume/frontend/gatewayconn", "volume/frontend/nbd",
			"volume/internal/fastread",
		}, Tests: []string{"volume/frontend/nbdproxy"}},
		// Offers volumes by NVMe over TCP, as an NBD client of their gateways.
		{Path: "volume/frontend/nvmetarget", Imports: []string{
			"internal/network/nbdwire", "internal/network/nvmewire", "internal/network/rawsock",
			"internal/volumes/roster", "volume/frontend/nbdproxy",
		}, Tests: []string{"volume/frontend/nbd"}},
		// Negotiates with NBD clients, and forwards each connection to its volume's gateway.
		{Path: "volume/frontend/nbdproxy", Imports: []string{
			"internal/auth/identity", "internal/network/bulktls", "internal/network/nbdwire",
			"internal/network/rawsock", "internal/volumes/roster",
		}},
		// The connection from a proxy to a gateway.
		{Path: "volume/frontend/gatewayconn", Imports: []string{
			"internal/auth/identity", "internal/network/bulktls", "internal/network/pinnedtls",
			"internal/volumes/roster",
		}, Tests: []string{"internal/auth/grant"}},
		// The files that describe backup targets.
		{Path: "internal/volumes/targetfile", Imports: []string{
			"internal/fault", "internal/files/secretfolder", "internal/files/smallfile", "internal/files/textfile",
			"internal/volumes/limits",
		}},
		// A range of ports for live migrations, downloads and uploads.
		{Path: "internal/network/ports"},
		// A volume as a disk of this host, by ublk or NBD, which outlasts gateways.
		{Path: "volume/frontend/kernel", Imports: []string{"internal/files/atomicfile", "volume/frontend/nbd"}},
		// What a volume's gateway reports to the control plane, what it asks about the volume's hosts, and the
		// snapshots that it takes for clients.
		{Path: "volume/gateway/control", Imports: []string{
			"apiclient", "internal/release", "internal/volumes/damagetext", "internal/volumes/hostlist",
			"internal/volumes/imported", "openapi", "volume", "volume/copies/mirror", "volume/format",
			"volume/gateway/freeze", "volume/gateway/serving", "volume/internal/throttle",
		}},
		// Where a gateway's requests go while the volume comes to its host and leaves it.
		{Path: "volume/gateway/serving", Imports: []string{
			"internal/volumes/hostlist", "volume/frontend/nbd", "volume/gateway/internal/relay",
			"volume/internal/fastread", "volume/internal/throttle",
		}, Tests: []string{"rdmaio/tcp"}},
		// Reads from the gateway of another host, during a live migration.
		{Path: "volume/gateway/internal/relay", Imports: []string{
			"internal/network/httplog", "internal/network/pinnedtls",
		}, Tests: []string{"rdmaio/tcp"}},
		// Simulates a volume's gateway and its copies.
		{Path: "volume/sim", Harness: true, Imports: []string{
			"internal/volumes/datakeys", "internal/volumes/partid", "pmemlog/format", "volume", "volume/copies",
			"volume/copies/mirror", "volume/copies/parts", "volume/copies/spread", "volume/format",
			"volume/internal/move", "volume/internal/staging", "volume/internal/xts", "volume/objects",
		}},
		// Block volumes: the gateway that keeps a disk in a log and a store.
		{Path: "volume", Imports: []string{
			"internal/epochs", "internal/files/aio", "internal/volumes/datakeys", "pmemlog/format", "replog",
			"volume/format", "volume/internal/compress", "volume/internal/fastread", "volume/internal/layout",
			"volume/internal/lookup", "volume/internal/needs", "volume/internal/readcache", "volume/internal/reserve",
			"volume/internal/staging", "volume/internal/xts", "volume/objects", "volume/objects/direct",
			"volume/objects/gather", "volume/objects/pace",
		}, Tests: []string{"openapi", "volume/copies/scope", "volume/frontend/nbd", "volume/manage/adoption"}},
		// A volume's store, which another one can take over while the volume is used.
		{Path: "volume/internal/move", Imports: []string{
			"volume/format", "volume/internal/needs", "volume/internal/reserve", "volume/internal/staging",
			"volume/objects", "volume/objects/direct", "volume/objects/gather",
		}},
		// A volume's parts, as one store that can be larger than a disk.
		{Path: "volume/copies/spread", Imports: []string{
			"internal/volumes/headroom", "internal/volumes/partid", "volume/copies", "volume/copies/mirror",
			"volume/copies/parts", "volume/format", "volume/internal/needs", "volume/internal/staging",
			"volume/objects", "volume/objects/direct", "volume/objects/gather", "volume/objects/pace",
		}, Tests: []string{"volume/internal/move"}},
		// A volume's copies on the daemons' disks, as one store that replaces lost copies.
		{Path: "volume/copies/mirror", Imports: []string{
			"internal/files/aio", "internal/volumes/headroom", "volume/copies", "volume/copies/internal/copyset",
			"volume/copies/parts", "volume/format", "volume/internal/needs", "volume/internal/reserve",
			"volume/internal/staging", "volume/objects", "volume/objects/direct", "volume/objects/gather",
			"volume/objects/pace",
		}},
		// Which copies count, which one gets an object, and which one can go: decisions without I/O.
		{Path: "volume/copies/internal/copyset", Pure: true, Imports: []string{"volume/format"}},
		// An agent's disk with copies of volumes' objects, and its HTTP interface.
		{Path: "volume/copies", Imports: []string{
			"internal/auth/grant", "internal/files/aio", "internal/files/atomicfile", "internal/network/rawsock",
			"internal/volumes/headroom", "internal/volumes/partid", "volume/copies/parts", "volume/copies/scope",
			"volume/format", "volume/internal/needs", "volume/internal/reserve", "volume/internal/staging",
			"volume/objects", "volume/objects/direct", "volume/objects/gather", "volume/objects/pace",
		}, Tests: []string{"volume/internal/layout"}},
		// How much room objects leave in a store, so that space can be freed.
		{Path: "volume/internal/reserve", Imports: []string{
			"internal/volumes/headroom", "volume/format", "volume/objects",
		}},
		// Blocks of remote objects, in a file that a host's gateways share.
		{Path: "volume/internal/readcache", Imports: []string{"volume/format"}},
		// The rules by which large writes go straight into their future segment.
		{Path: "volume/internal/staging", Imports: []string{"volume/format", "volume/objects"}},
		// What a copy set knows of its volume's other parts.
		{Path: "volume/copies/parts", Imports: []string{"volume/format", "volume/internal/needs"}},
		// Which objects a volume needs: what each copy is measured against.
		{Path: "volume/internal/needs", Imports: []string{
			"volume/format", "volume/internal/layout", "volume/internal/lookup", "volume/objects",
		}},
		// Which objects of its origin a clone may read.
		{Path: "volume/copies/scope", Imports: []string{
			"volume/format", "volume/internal/layout", "volume/internal/lookup", "volume/objects",
		}},
		// Finds and reads stored checkpoints, and says which errors mean that an object is lost.
		{Path: "volume/internal/lookup", Imports: []string{"volume/format", "volume/objects"}},
		// Follows jobs for the library, the commands and the CSI driver.
		{Path: "volume/manage/jobclient", Imports: []string{
			"apiclient", "internal/apicall", "openapi", "volume/objects",
		}},
		// Where each block of a volume is, and what is stored next: decisions without I/O.
		{Path: "volume/internal/layout", Pure: true, Imports: []string{"volume/format"}},
		// The store of a volume's objects.
		{Path: "volume/objects", Imports: []string{
			"internal/files/aio", "internal/files/smallfile", "internal/files/textfile", "volume/objects/direct",
			"volume/objects/gather", "volume/objects/pace",
		}},
		// Reads of many ranges of objects at once.
		{Path: "volume/objects/gather", Imports: []string{"volume/format"}},
		// Spreads the write of one object over time.
		{Path: "volume/objects/pace"},
		// A disk over the NBD protocol: a server, a client that reads, and one that forwards.
		{Path: "volume/frontend/nbd", Imports: []string{
			"internal/network/nbdwire", "internal/network/rawsock", "volume/internal/fastread",
			"volume/internal/throttle", "volume/objects/direct",
		}},
		// Holds a volume's clients to its limits on IOPS and bandwidth.
		{Path: "volume/internal/throttle"},
		// The cipher of encrypted volumes.
		{Path: "volume/internal/xts"},
		// The compression of single blocks.
		{Path: "volume/internal/compress", Imports: []string{"volume/format"}},
		// One budget of memory for the gateways of a host.
		{Path: "volume/gateway/internal/hostmemory"},
		// Shortcuts for the NBD server: queued local reads, batches of remote reads, and loans of what was read
		// ahead.
		{Path: "volume/internal/fastread", Imports: []string{"volume/objects/direct"}},
		// Reads of objects on this host that bypass the page cache, and which reads do.
		{Path: "volume/objects/direct", Imports: []string{"internal/files/aio"}},
		// The file format of `rbd export-diff`, for backups of volumes.
		{Path: "volume/manage/internal/rbddiff", Pure: true},
		// How a writer opens a log and renews its lease at the control plane.
		{Path: "replog/control", Imports: []string{
			"apiclient", "internal/release", "openapi", "pmemlog/format", "replog", "replog/core",
		}},
		// The log's writer (mirror, sessions, lease), and readers that verify replicas.
		{Path: "replog", Imports: []string{
			"pmemlog/format", "rdmaio", "rdmaio/card", "rdmaio/tcp", "rdmaio/verbs", "replog/core", "replog/promise",
		}, Tests: []string{"pmemlog"}},
		// Simulates replicated logs, also with weakened rules.
		{Path: "replog/sim", Harness: true, Imports: []string{
			"internal/epochs", "pmemlog", "pmemlog/format", "pmemlog/pmemtest", "replog/core", "replog/promise",
		}},
		// The writer's decisions: which replica is fenced, chosen, rewritten or counted. No I/O, clock or
		// goroutine.
		{Path: "replog/core", Pure: true, Imports: []string{"pmemlog/format"}},
		// The promises by which a writer reads without asking its replicas.
		{Path: "replog/promise", Imports: []string{"pmemlog/format"}},
		// etcd, a store and a server in a test's process.
		{Path: "test/controlplane", Harness: true, Imports: []string{"server", "store", "test/await", "test/testport"}},
		// The HTTP API, as the contract describes it, and the causes of alarms.
		{Path: "server", Imports: []string{
			"internal/apicall", "internal/auth/identity", "internal/auth/masterkey", "internal/auth/revocation",
			"internal/fault", "internal/files/textfile", "internal/hostreport", "internal/labels",
			"internal/network/httplog", "internal/network/localuser", "internal/network/transfer", "internal/release",
			"internal/volumes/damagetext", "internal/volumes/datakeys", "internal/volumes/description",
			"internal/volumes/hostlist", "internal/volumes/imported", "internal/volumes/jobkind",
			"internal/volumes/recovery", "internal/volumes/roster", "internal/volumes/schedule",
			"internal/volumes/spec", "internal/volumes/successor", "internal/volumes/volumeorder", "openapi",
			"server/internal/api", "server/notify", "store", "store/history", "store/placement", "web",
		}, Tests: []string{"internal/auth/grant"}},
		// The control state in etcd, and the comparisons that guard each change.
		{Path: "store", Imports: []string{
			"internal/auth/grant", "internal/auth/identity", "internal/hostreport", "internal/labels",
			"internal/release", "internal/volumes/hostlist", "internal/volumes/partid", "internal/volumes/roster",
			"internal/volumes/schedule", "internal/volumes/successor", "store/history", "store/internal/balance",
			"store/internal/copies", "store/internal/etcd", "store/internal/jobs", "store/internal/planner",
			"store/internal/protection", "store/internal/publications", "store/internal/records",
			"store/internal/refuse", "store/internal/restores", "store/internal/rollback", "store/internal/schema",
			"store/internal/txn", "store/internal/view", "store/placement",
		}, Tests: []string{
			"internal/volumes/headroom", "internal/volumes/imported", "internal/volumes/jobkind",
			"store/internal/scatter",
		}},
		// Policies for snapshots and backups, the jobs that they create, and standbys.
		{Path: "store/internal/protection", Imports: []string{
			"internal/auth/identity", "internal/volumes/claim", "internal/volumes/damagetext",
			"internal/volumes/jobkind", "internal/volumes/schedule", "store/internal/etcd", "store/internal/jobs",
			"store/internal/records", "store/internal/refuse", "store/internal/schema", "store/internal/txn",
			"store/internal/view",
		}},
		// Assigns published volumes to agents, and keeps their routes and their clients.
		{Path: "store/internal/publications", Imports: []string{
			"internal/auth/identity", "internal/network/nvmewire", "internal/volumes/hostlist",
			"internal/volumes/roster", "store/internal/copies", "store/internal/etcd", "store/internal/jobs",
			"store/internal/records", "store/internal/refuse", "store/internal/restores", "store/internal/rollback",
			"store/internal/schema", "store/internal/txn", "store/internal/view", "store/placement",
		}},
		// Creates, offers, claims and ends the jobs of volumes.
		{Path: "store/internal/jobs", Imports: []string{
			"internal/auth/identity", "internal/volumes/hostlist", "internal/volumes/imported",
			"internal/volumes/jobkind", "internal/volumes/schedule", "store/internal/copies", "store/internal/etcd",
			"store/internal/records", "store/internal/refuse", "store/internal/schema", "store/internal/txn",
			"store/internal/view",
		}},
		// Finds out what a restored etcd has forgotten: replica sets, writers, clones and names.
		{Path: "store/internal/restores", Imports: []string{
			"internal/volumes/hostlist", "store/internal/copies", "store/internal/etcd", "store/internal/planner",
			"store/internal/records", "store/internal/refuse", "store/internal/schema", "store/internal/txn",
			"store/internal/view",
		}},
		// Knows the daemons' store disks, and the copies of volumes on them.
		{Path: "store/internal/copies", Imports: []string{
			"internal/auth/grant", "internal/auth/identity", "internal/auth/revocation", "internal/volumes/headroom",
			"internal/volumes/partid", "store/internal/balance", "store/internal/etcd", "store/internal/planner",
			"store/internal/records", "store/internal/redundancy", "store/internal/refuse", "store/internal/rollback",
			"store/internal/scatter", "store/internal/schema", "store/internal/txn", "store/internal/view",
			"store/placement",
		}},
		// Reads logs and volumes for transactions, and has the steps that several subjects share.
		{Path: "store/internal/records", Imports: []string{
			"internal/auth/identity", "internal/volumes/hostlist", "store/history", "store/internal/etcd",
			"store/internal/planner", "store/internal/refuse", "store/internal/rollback", "store/internal/schema",
			"store/internal/txn", "store/internal/view",
		}},
		// Keeps the cluster's identity, and detects that etcd was rolled back or replaced.
		{Path: "store/internal/rollback", Imports: []string{
			"store/internal/etcd", "store/internal/refuse", "store/internal/schema", "store/internal/txn",
			"store/internal/view",
		}},
		// The part of a server's copy of etcd that all subjects share: daemons, logs, volumes and servers.
		{Path: "store/internal/view", Imports: []string{
			"internal/auth/grant", "internal/auth/identity", "internal/auth/revocation", "internal/epochs",
			"internal/network/transfer", "internal/release", "internal/volumes/imported", "store/internal/etcd",
			"store/internal/planner", "store/internal/refuse", "store/internal/schema", "store/internal/txn",
		}},
		// The errors of package store, and the checks of IDs and names.
		{Path: "store/internal/refuse", Imports: []string{
			"internal/auth/grant", "internal/auth/identity", "store/internal/etcd", "store/internal/schema",
			"store/internal/txn",
		}},
		// Which disks share parts.
		{Path: "store/internal/scatter", Pure: true},
		// How many copies of a part count, and which have to go: decisions without I/O.
		{Path: "store/internal/redundancy", Pure: true, Imports: []string{"store/placement"}},
		// Which copies and replicas move, so that disks and pools fill evenly.
		{Path: "store/internal/balance", Pure: true, Imports: []string{"store/internal/planner"}},
		// The transaction: its deadline, retries, reads, journal entries and commit.
		{Path: "store/internal/txn", Imports: []string{
			"internal/auth/identity", "store/internal/etcd", "store/internal/schema",
		}},
		// The connection to etcd: dialing, failover between members, retries, leases, and the embedded member.
		{Path: "store/internal/etcd", Imports: []string{"internal/auth/identity", "internal/network/localuser"}},
		// The keys in etcd, and the records with their encodings.
		{Path: "store/internal/schema", Imports: []string{
			"internal/auth/grant", "internal/volumes/hostlist", "internal/volumes/partid", "internal/volumes/roster",
			"internal/volumes/schedule", "store/internal/planner",
		}},
		// Which moment each volume gets in a restore or a promotion.
		{Path: "internal/volumes/recovery", Imports: []string{
			"internal/apicall", "internal/auth/identity", "internal/volumes/hostlist", "internal/volumes/imported",
			"internal/volumes/jobkind", "internal/volumes/schedule", "internal/volumes/timeline", "openapi",
		}},
		// Which site's backups go on, and which backups of a guest's disks fit together.
		{Path: "internal/volumes/timeline", Imports: []string{"openapi"}},
		// Checks and decodes the API's answers.
		{Path: "internal/apicall", Imports: []string{
			"internal/fault", "internal/volumes/jobkind", "internal/volumes/roster", "openapi",
		}},
		// The connection that carries a download or an upload between an API server and an agent or a gateway.
		{Path: "internal/network/transfer", Imports: []string{
			"internal/auth/grant", "internal/network/bulktls", "internal/network/pinnedtls",
		}},
		// A volume's name, size and origin, as they are kept beside its objects.
		{Path: "internal/volumes/description", Imports: []string{"internal/volumes/spec", "openapi"}},
		// All that a user chooses for a volume, and its text form.
		{Path: "internal/volumes/spec", Imports: []string{
			"internal/auth/masterkey", "internal/fault", "internal/labels", "internal/settings",
			"internal/volumes/claim", "internal/volumes/limits", "internal/volumes/schedule", "openapi",
		}},
		// The bounds and defaults of a new volume, and its limits as users type them.
		{Path: "internal/volumes/limits", Imports: []string{"internal/fault", "openapi"}},
		// The bytes of a volume's records and objects.
		{Path: "volume/format", Pure: true, Imports: []string{"pmemlog/crc32c"}},
		// The guests' requests, the appends, the stores' lag and the space of the last hour, in memory.
		{Path: "store/history"},
		// On which host a volume is, and what its gateways do about that: decisions without I/O.
		{Path: "internal/volumes/hostlist", Pure: true},
		// Which replicas should be moved, recovered or scrubbed, and which have to wait.
		{Path: "store/internal/planner", Pure: true, Imports: []string{"store/placement"}},
		// Which daemons get a log's replicas, or the rule that excludes them.
		{Path: "store/placement", Pure: true},
		// Sessions in which a network card writes the replica's ring.
		{Path: "rdmaio/verbs", Imports: []string{
			"pmemlog/format", "rdmaio", "rdmaio/card", "rdmaio/internal/verbs", "rdmaio/tcp",
		}},
		// Sessions between writers and replicas over TCP, and their wire protocol.
		{Path: "rdmaio/tcp", Imports: []string{
			"internal/network/localuser", "internal/network/rawsock", "pmemlog/crc32c", "pmemlog/format", "rdmaio",
			"rdmaio/card",
		}},
		// A replica in memory, for tests of sessions.
		{Path: "rdmaio/internal/rdmaiotest", Harness: true, Imports: []string{"pmemlog/format", "rdmaio"}},
		// What every session promises, whichever way records travel.
		{Path: "rdmaio", Imports: []string{"pmemlog/format", "rdmaio/card"}},
		// This host's network cards, by libibverbs. The only C code.
		{Path: "rdmaio/internal/verbs", Imports: []string{"rdmaio/card"}},
		// A network card in software.
		{Path: "test/softcard", Harness: true, Imports: []string{"rdmaio/card"}},
		// What Graven needs of a network card.
		{Path: "rdmaio/card"},
		// Media that lose power.
		{Path: "pmemlog/pmemtest", Harness: true, Imports: []string{"pmemlog", "pmemlog/crc32c", "pmemlog/media"}},
		// The pool and its replicas, and what survives a power cut.
		{Path: "pmemlog", Imports: []string{"pmemlog/crc32c", "pmemlog/format", "pmemlog/media"}},
		// What a pool can lie on: files, devices, persistent and volatile memory.
		{Path: "pmemlog/media", Imports: []string{
			"internal/files/aio", "pmemlog/crc32c", "pmemlog/format", "pmemlog/internal/persist",
		}},
		// The CPU instructions that make a store persistent, in Go assembly.
		{Path: "pmemlog/internal/persist", Imports: []string{"pmemlog/crc32c"}},
		// The bytes of records and headers, and what a scan of them proves.
		{Path: "pmemlog/format", Pure: true, Imports: []string{"pmemlog/crc32c"}},
		// A host of NVMe over TCP, for the tests of the target.
		{Path: "test/nvmehost", Harness: true, Imports: []string{"internal/network/nvmewire"}},
		// The numbers of NVMe over TCP, its framing and its authentication.
		{Path: "internal/network/nvmewire"},
		// The checksum, in Go assembly.
		{Path: "pmemlog/crc32c", Pure: true},
		// TLS between peers that know each other's keys.
		{Path: "internal/network/pinnedtls", Imports: []string{"internal/auth/grant"}},
		// The numbers of NBD, and the framing of its negotiation.
		{Path: "internal/network/nbdwire", Pure: true},
		// Signed grants, by which a daemon knows that a client may write a log.
		{Path: "internal/auth/grant"},
		// Master keys, in a folder or a key service, which wrap the data keys of volumes.
		{Path: "internal/auth/masterkey", Imports: []string{
			"internal/fault", "internal/files/atomicfile", "internal/files/smallfile", "internal/files/textfile",
		}},
		// What servers and volumes both know of data keys.
		{Path: "internal/volumes/datakeys", Pure: true},
		// The orders of a list of volumes.
		{Path: "internal/volumes/volumeorder", Imports: []string{"openapi"}},
		// Requests to the API servers, and which requests may be repeated at another server.
		{Path: "apiclient", Imports: []string{"internal/release", "internal/volumes/jobkind", "openapi"}},
		// Certificates, tokens and roles of callers, and a certificate authority.
		{Path: "internal/auth/identity", Imports: []string{
			"internal/auth/revocation", "internal/files/atomicfile", "internal/files/smallfile",
			"internal/files/textfile",
		}},
		// The list of revoked certificates and tokens.
		{Path: "internal/auth/revocation", Imports: []string{"internal/files/textfile"}},
		// Keeps a machine's other users away from listeners without authentication.
		{Path: "internal/network/localuser"},
		// The log of an HTTP server's errors outside of any request.
		{Path: "internal/network/httplog"},
		// A client of QEMU's monitor.
		{Path: "internal/network/qmp"},
		// Settings from environment variables and YAML files.
		{Path: "internal/settings", Imports: []string{"internal/files/smallfile", "internal/files/textfile"}},
		// Tells operators of incidents, by mail and by webhooks.
		{Path: "server/notify", Imports: []string{
			"internal/fault", "internal/files/secretfolder", "internal/files/smallfile", "internal/files/textfile",
			"openapi",
		}},
		// A folder with files of secrets, which root writes and the services read.
		{Path: "internal/files/secretfolder", Imports: []string{"internal/files/atomicfile"}},
		// Freezes and thaws guests for snapshots, by hooks.
		{Path: "volume/gateway/freeze", Imports: []string{"internal/files/atomicfile"}},
		// Replaces a file durably, and keeps its owner, group and mode.
		{Path: "internal/files/atomicfile"},
		// The server's half of the generated code.
		{Path: "server/internal/api", Imports: []string{"openapi"}},
		// The API's contract, and the code that is generated from it.
		{Path: "openapi"},
		// The dashboard.
		{Path: "web", Tests: []string{"internal/release"}},
		// Runs the program as users do.
		{Path: "test/e2e", Harness: true, Imports: []string{Everything}},
		// etcd and its tools, as programs.
		{Path: "test/e2e/etcd", Harness: true},
		// Tests of whole clusters: exports, imports, jobs.
		{Path: "test/e2e/backups", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: curl, the TypeScript client, the dashboard.
		{Path: "test/e2e/clients", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: `graven dev`, certificates, tokens, a full etcd, the soak test.
		{Path: "test/e2e/clusters", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: scripts of command lines, with their output.
		{Path: "test/e2e/commands", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: store disks, repair, balance, volumes in parts.
		{Path: "test/e2e/copies", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: the CSI driver alone.
		{Path: "test/e2e/csidriver", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: minutes of faults under guests and clients (`make guesttest`).
		{Path: "test/e2e/faults", Harness: true, Imports: []string{Everything}},
		// The benchmarks that need a cluster and fio.
		{Path: "test/e2e/figures", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: QEMU, libvirt, Proxmox VE.
		{Path: "test/e2e/hypervisors", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: appends, reads, takeovers, lost daemons.
		{Path: "test/e2e/logs", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: the commands and programs of the manual.
		{Path: "test/e2e/manual", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: published and shared volumes.
		{Path: "test/e2e/publications", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: data and command lines of releases, upgrades, downgrades.
		{Path: "test/e2e/releases", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: a restored or lost etcd, adoption.
		{Path: "test/e2e/restores", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: gateways, hosts, clones, flattens, moves.
		{Path: "test/e2e/volumes", Harness: true, Imports: []string{Everything}},
		// A client that compares every byte of a disk.
		{Path: "test/nbdload", Harness: true},
		// Tests of whole clusters: the package and its units (`make realtest`).
		{Path: "test/e2e/systemd", Harness: true, Tests: []string{"internal/subprocess"}},
		// Tests of whole clusters: the CSI driver under Kubernetes' programs (`make realtest`).
		{Path: "test/e2e/kubernetes", Harness: true, Tests: []string{
			"internal/release", "internal/subprocess", "openapi",
		}},
		// A network namespace, and a guest with systemd.
		{Path: "test/lab", Harness: true, Imports: []string{"internal/subprocess", "test/await"}},
		// Tests of attached disks, in a virtual machine.
		{Path: "test/disktest", Harness: true},
		// Tests in a virtual machine with an RDMA card and persistent memory.
		{Path: "test/vmtest", Harness: true, Tests: []string{"openapi", "volume/frontend/nbd"}},
		// Processes that can be killed and restarted.
		{Path: "test/fleet", Harness: true, Imports: []string{"internal/subprocess"}},
		// An S3 server.
		{Path: "test/miniotest", Harness: true, Imports: []string{"internal/subprocess", "test/testport"}},
		// Child processes that end when their parent does.
		{Path: "internal/subprocess"},
		// Waits for a condition.
		{Path: "test/await", Harness: true},
		// The rules for this code.
		{Path: "test/lint", Harness: true, Tests: []string{"internal/release"}},
		// Runs tests against a weakened source.
		{Path: "test/mutate", Harness: true, Imports: []string{"test/testseed"}},
		// Connections of another user.
		{Path: "test/stranger", Harness: true},
		// Reserved ports.
		{Path: "test/testport", Harness: true},
		// Seeds of random tests.
		{Path: "test/testseed", Harness: true},
		// Direct reads that hang.
		{Path: "internal/files/aio/aiotest", Harness: true, Imports: []string{"internal/files/aio", "test/disk"}},
		// Small file systems, and the programs that a test needs.
		{Path: "test/disk", Harness: true},
		// Clients of a shared disk.
		{Path: "test/latewrites", Harness: true},
		// A TCP proxy that fails on demand.
		{Path: "test/faultproxy", Harness: true},
		// Compares output with a file.
		{Path: "test/golden", Harness: true},
		// Which clients may use a published volume: decisions without I/O.
		{Path: "internal/volumes/roster"},
		// TLS with few system calls.
		{Path: "internal/network/bulktls", Imports: []string{"internal/network/rawsock"}},
		// What the hosts' managers fail to do, for the API servers' alarms.
		{Path: "internal/hostreport", Pure: true},
		// Reads and writes of sockets that don't wake the monitor thread of Go's runtime.
		{Path: "internal/network/rawsock"},
		// Reads and syncs of files for which no thread waits, and buffers for `O_DIRECT`.
		{Path: "internal/files/aio"},
		// Whether a file is one whole disk, and in which format.
		{Path: "volume/manage/internal/diskimage"},
		// How a volume's report says that damage prevents the open, or has spared no backup.
		{Path: "internal/volumes/damagetext"},
		// How a volume remembers its claim in Kubernetes.
		{Path: "internal/volumes/claim"},
		// The kinds of jobs, and their rules.
		{Path: "internal/volumes/jobkind", Pure: true},
		// The IDs and the size of a volume's parts.
		{Path: "internal/volumes/partid"},
		// When a policy takes a snapshot, and which snapshots and backups it keeps.
		{Path: "internal/volumes/schedule"},
		// How much of a store stays free for garbage collection.
		{Path: "internal/volumes/headroom", Pure: true},
		// What a snapshot's ID says: where it was exported from, or that an import is unfinished.
		{Path: "internal/volumes/imported"},
		// The version of this source, and the commits of earlier releases.
		{Path: "internal/release"},
		// Drives a browser.
		{Path: "test/browser", Harness: true},
		// The command that leaves out suites that have passed.
		{Path: "test/passed/passed", Harness: true, Imports: []string{"test/passed"}},
		// Which suites have passed with the same inputs.
		{Path: "test/passed", Harness: true},
		// The rules for labels, and labels as users type them.
		{Path: "internal/labels", Imports: []string{"internal/fault", "internal/files/textfile"}},
		// The name of the log that is to take the place of a volume's log.
		{Path: "internal/volumes/successor"},
		// What an epoch says about the cluster generation.
		{Path: "internal/epochs", Pure: true},
		// Pauses, wake-ups, timers, background jobs and pipes.
		{Path: "internal/wait"},
		// Kinds of errors, and hints for the command line.
		{Path: "internal/fault"},
		// Sizes, durations, times and lists, in messages and as users type them.
		{Path: "internal/words"},
		// Reads files that must be small, such as keys.
		{Path: "internal/files/smallfile"},
		// Text files as editors save them: byte-order marks and line ends.
		{Path: "internal/files/textfile", Pure: true},
	}
}
