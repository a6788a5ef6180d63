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
			"agent", "apiclient", "cmd/graven/internal/clustercmd", "internal/hosts/machine",
			"cmd/graven/internal/poolcmd", "cmd/graven/internal/servicecmd", "cmd/graven/internal/ui", "identity",
			"internal/apicall", "internal/fault", "internal/files/textfile", "internal/release", "internal/settings",
			"internal/volumes/masterkey", "openapi", "pmemlog", "pmemlog/format", "rdmaio", "rdmaio/verbs", "replog",
			"store", "volume/copies",
		}, Tests: []string{"cmd/graven/internal/authcmd"}},
		// The commands that run as services: `server`, `agent`, `dev` and `csi`.
		{Path: "cmd/graven/internal/servicecmd", Imports: []string{
			"internal/release",
			"internal/files/smallfile",
			"agent", "apiclient", "cmd/graven/internal/attach", "cmd/graven/internal/authcmd", "cmd/graven/internal/ui",
			"csi", "identity", "internal/fault", "internal/hosts/systemctl", "internal/kube", "internal/kube/shares",
			"internal/labels", "internal/logopen", "internal/network/ports", "internal/notify",
			"internal/published/agentside", "internal/published/nvmetarget", "internal/settings",
			"internal/subprocess", "internal/volumes/limits",
			"internal/volumes/masterkey", "openapi", "pmemlog", "rdmaio/tcp", "rdmaio/verbs", "server", "store",
			"volume/format", "volume/kernel", "volume/manage", "volume/objects",
		}},
		// `graven ca`, `token` and `key`.
		{Path: "cmd/graven/internal/authcmd", Imports: []string{
			"internal/hosts/machine", "internal/hosts/manager", "cmd/graven/internal/ui",
			"identity", "internal/apicall", "internal/fault", "internal/files/atomicfile", "internal/files/smallfile",
			"internal/revocation", "internal/settings", "openapi",
		}},
		// `graven cluster`, `manager` and `etcd`.
		{Path: "cmd/graven/internal/hostcmd", Imports: []string{
			"apiclient", "cmd/graven/internal/clustercmd", "cmd/graven/internal/jobcmd", "cmd/graven/internal/ui",
			"identity", "internal/apicall", "internal/fault", "internal/files/smallfile", "internal/files/textfile",
			"internal/hosts/jointoken", "internal/hosts/machine", "internal/hosts/manager", "internal/hosts/seats",
			"internal/hosts/systemctl", "internal/kube", "internal/kube/hostpod", "internal/labels", "internal/notify",
			"internal/release", "internal/settings", "internal/volumes/limits", "internal/volumes/masterkey",
			"internal/volumes/targetfile", "openapi",
		}, Tests: []string{
			"cmd/graven/internal/authcmd", "cmd/graven/internal/poolcmd", "cmd/graven/internal/servicecmd",
			"cmd/graven/internal/volumecmd", "cmd/graven/internal/backupcmd", ".", "csi", "volume/manage",
		}},
		// `graven volume`, `top` and `quota`.
		{Path: "cmd/graven/internal/volumecmd", Imports: []string{
			"apiclient", "cmd/graven/internal/attach", "cmd/graven/internal/backupcmd",
			"cmd/graven/internal/hypervisor", "cmd/graven/internal/jobcmd", "cmd/graven/internal/ui", "identity",
			"internal/apicall", "internal/fault", "internal/freeze", "internal/kube", "internal/network/ports",
			"internal/files/textfile", "internal/network/nvmewire",
			"internal/settings", "internal/socket", "internal/volumes/claim", "internal/volumes/jobclient",
			"internal/volumes/damagetext", "internal/volumes/limits", "internal/volumes/schedule",
			"internal/volumes/spec",
			"internal/volumes/volumeorder", "openapi", "rdmaio/verbs", "replog", "volume",
			"volume/control", "volume/format", "volume/kernel", "volume/manage", "volume/mirror", "volume/objects",
		}, Tests: []string{
			"csi", "internal/volumes/masterkey", "internal/volumes/targetfile", "store", "store/history",
		}},
		// `graven target` and `backup`, and `graven volume demote` and `promote`.
		{Path: "cmd/graven/internal/backupcmd", Imports: []string{
			"apiclient", "cmd/graven/internal/jobcmd", "cmd/graven/internal/ui", "internal/apicall", "internal/fault",
			"internal/files/smallfile", "internal/files/textfile", "internal/volumes/recovery",
			"internal/volumes/jobclient", "internal/volumes/schedule", "internal/volumes/spec", "openapi",
			"volume/manage",
		}},
		// `graven job`, and how other commands create and follow jobs.
		{Path: "cmd/graven/internal/jobcmd", Imports: []string{
			"internal/volumes/jobclient",
			"apiclient", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "openapi", "rdmaio/verbs",
			"volume/manage",
			"internal/volumes/jobkind",
		}},
		// `graven log` and `graven place`.
		{Path: "cmd/graven/internal/logcmd", Imports: []string{
			".", "cmd/graven/internal/bench", "cmd/graven/internal/ui", "internal/apicall", "internal/fault",
			"internal/labels", "internal/logopen", "openapi", "pmemlog/format", "rdmaio", "rdmaio/card", "rdmaio/verbs",
			"replog", "replog/control", "replog/core",
		}},
		// `graven status`, `events`, `watch`, `daemon` and `operator`.
		{Path: "cmd/graven/internal/clustercmd", Imports: []string{
			"apiclient", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "internal/labels",
			"internal/release", "internal/settings", "internal/volumes/headroom", "openapi",
		}, Tests: []string{"store"}},
		// `graven pool` and `graven store`, which work on a pool or a store directly.
		{Path: "cmd/graven/internal/poolcmd", Imports: []string{
			"agent", "apiclient", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "openapi", "pmemlog",
			"pmemlog/format", "volume/copies", "volume/manage",
		}},
		// `graven bench`.
		{Path: "cmd/graven/internal/benchcmd", Imports: []string{
			".", "agent", "cmd/graven/internal/bench", "cmd/graven/internal/ui", "internal/apicall", "internal/fault",
			"internal/volumes/limits", "openapi", "pmemlog", "rdmaio/verbs", "replog", "volume/format",
		}},
		// The hook for libvirt, and the commands that tell a guest a new size.
		{Path: "cmd/graven/internal/hypervisor", Imports: []string{
			"internal/files/smallfile",
			"cmd/graven/internal/ui", "internal/fault", "internal/files/atomicfile", "internal/freeze",
			"internal/network/qmp", "internal/settings", "internal/socket", "openapi",
		}},
		// Starts and stops the gateway and the keeper of a volume that is attached to this host.
		{Path: "cmd/graven/internal/attach", Imports: []string{
			"internal/hosts/systemctl",
			"cmd/graven/internal/ui", "internal/apicall", "internal/fault", "internal/files/atomicfile",
			"internal/socket", "volume/kernel",
		}},
		// A control plane for which the test plays agents and gateways.
		{Path: "cmd/graven/internal/cmdtest/scene", Harness: true, Imports: []string{
			"cmd/graven/internal/ui", "server", "store", "volume/control",
		}},
		// Runs commands in a test's process.
		{Path: "cmd/graven/internal/cmdtest", Harness: true, Imports: []string{"cmd/graven/internal/ui", "openapi"}},
		// What all commands share: streams, global flags, settings, the API client, tables, errors and hints.
		{Path: "cmd/graven/internal/ui", Imports: []string{
			"internal/network/localuser",
			".", "agent", "apiclient", "cmd/graven/internal/procs", "identity", "internal/apicall", "internal/fault",
			"internal/files/smallfile", "internal/files/textfile", "internal/hosts/supervisor",
			"internal/hosts/systemctl", "internal/labels", "internal/logopen", "internal/settings",
			"internal/volumes/limits", "internal/volumes/spec", "internal/volumes/targetfile", "openapi", "pmemlog",
			"rdmaio/tcp", "rdmaio/verbs", "replog", "volume/manage",
		}, Tests: []string{"pmemlog/format"}},
		// Gives a gateway or an agent as many of Go's processors as its load needs.
		{Path: "cmd/graven/internal/procs", Imports: []string{"internal/files/aio"}},
		// The random test of a volume's whole life, with its backups and standbys.
		{Path: "internal/test/life", Harness: true, Imports: []string{
			".", "apiclient", "csi", "internal/apicall", "internal/freeze", "internal/test/await", "internal/test/disk",
			"internal/test/e2e", "internal/test/mutate", "internal/test/testcluster", "internal/test/testseed",
			"internal/volumes/claim", "internal/volumes/masterkey", "internal/volumes/schedule",
			"internal/volumes/targetfile", "openapi", "volume/manage", "volume/nbd",
		}, Tests: []string{"internal/fault", "internal/network/nvmewire"}},
		// Tests of mapped volumes under Linux's initiator.
		{Path: "internal/test/nvmetest", Harness: true, Imports: []string{"openapi"}},
		// A control plane and agents in a test's process.
		{Path: "internal/test/testcluster", Harness: true, Imports: []string{
			".", "agent", "identity", "internal/published/agentside", "internal/test/await",
			"internal/test/controlplane",
			"internal/test/testport", "openapi", "rdmaio", "replog", "store", "volume/copies", "volume/manage",
		}},
		// Hosts in a test's process.
		{Path: "internal/hosts/hosttest", Harness: true, Imports: []string{
			"internal/hosts/machine", "internal/subprocess",
		}},
		// Makes a pod of the Helm chart a host of the cluster.
		{Path: "internal/kube/hostpod", Imports: []string{
			"identity", "internal/apicall", "internal/fault", "internal/hosts/machine", "internal/hosts/manager",
			"internal/hosts/seats", "internal/kube", "internal/labels", "openapi",
		}},
		// Admits hosts, renews their certificates, moves the seats in etcd, and saves and restores etcd.
		{Path: "internal/hosts/manager", Imports: []string{
			"identity", "internal/fault", "internal/files/atomicfile", "internal/files/smallfile",
			"internal/hostreport", "internal/hosts/jointoken", "internal/hosts/machine", "internal/hosts/seats",
			"internal/notify", "internal/revocation", "internal/volumes/masterkey", "internal/volumes/targetfile",
			"volume/manage", "volume/objects",
		}, Tests: []string{"openapi"}},
		// A host's settings files, disks, addresses and services.
		{Path: "internal/hosts/machine", Imports: []string{
			"internal/hosts/systemctl", "internal/fault", "internal/files/atomicfile", "internal/files/smallfile",
			"internal/files/textfile", "internal/labels", "internal/settings", "pmemlog", "volume/copies",
		}},
		// Which hosts are members of etcd: decisions without I/O.
		{Path: "internal/hosts/seats", Pure: true},
		// The token with which a host joins.
		{Path: "internal/hosts/jointoken", Imports: []string{"internal/fault"}},
		// Runs Graven's units in a pod, in place of systemd.
		{Path: "internal/hosts/supervisor", Imports: []string{
			"internal/files/atomicfile", "internal/hosts/systemctl", "internal/settings", "internal/subprocess",
		}},
		// Runs systemctl, or asks a pod's supervisor.
		{Path: "internal/hosts/systemctl"},
		// The Go package for programs that use volumes and logs.
		{Path: ".", Imports: []string{
			"apiclient", "identity", "internal/fault", "internal/files/smallfile", "internal/files/textfile",
			"internal/settings", "openapi", "pmemlog/format", "rdmaio/tcp", "rdmaio/verbs", "replog", "replog/control",
			"volume/manage",
		}},
		// What `graven bench` measures.
		{Path: "cmd/graven/internal/bench", Imports: []string{
			"internal/release",
			"internal/network/localuser",
			"internal/subprocess", "openapi", "pmemlog", "pmemlog/format", "replog", "server", "store",
			"volume/objects",
		}},
		// The long test of a cluster whose processes are killed.
		{Path: "internal/test/soak", Harness: true, Imports: []string{
			"apiclient", "internal/test/fleet", "openapi", "pmemlog", "pmemlog/format", "replog", "replog/control",
		}},
		// The agent: registers its pool, serves the replicas in it, and carries out removals and recoveries.
		{Path: "agent", Imports: []string{
			"internal/network/localuser",
			"internal/apicall", "internal/promise",
			"apiclient", "grant", "identity", "internal/files/atomicfile", "internal/labels",
			"internal/network/httplog", "internal/release", "openapi", "pmemlog", "pmemlog/format", "pmemlog/media",
			"rdmaio", "rdmaio/card", "rdmaio/tcp", "rdmaio/verbs", "replog", "replog/control", "volume/copies",
		}, Tests: []string{"server", "store", "store/placement"}},
		// The driver for Kubernetes: controller, node, and the taint for lost nodes.
		{Path: "csi", Imports: []string{
			"apiclient", "internal/apicall", "internal/fault", "internal/kube", "internal/kube/shares",
			"internal/labels", "internal/network/transfer", "internal/release", "internal/settings",
			"internal/volumes/claim", "internal/volumes/jobclient", "internal/volumes/limits",
			"internal/volumes/masterkey", "internal/volumes/schedule", "internal/volumes/spec", "openapi",
			"volume/manage", "volume/objects",
		}, Tests: []string{".", "volume/nbd"}},
		// Runs the NFS servers of claims with ReadWriteMany.
		{Path: "internal/kube/shares", Imports: []string{"internal/kube", "internal/volumes/claim"}},
		// The API of Kubernetes in a test's process.
		{Path: "internal/kube/kubetest", Harness: true, Imports: []string{"internal/kube"}},
		// A client of the API of Kubernetes.
		{Path: "internal/kube"},
		// Every operation on volumes, for the commands, the CSI driver, the agents and other programs.
		{Path: "volume/manage", Imports: []string{
			"apiclient", "identity", "internal/apicall", "internal/fault", "internal/freeze", "internal/logopen",
			"internal/network/ports", "internal/network/transfer", "internal/release", "internal/socket",
			"internal/volumes/damagetext", "internal/volumes/description", "internal/volumes/headroom",
			"internal/volumes/imported", "internal/volumes/jobclient", "internal/volumes/jobkind",
			"internal/volumes/limits", "internal/volumes/masterkey", "internal/volumes/schedule",
			"internal/volumes/spec", "internal/volumes/targetfile", "openapi", "rdmaio", "replog", "replog/control",
			"volume", "volume/copies", "volume/format", "volume/internal/adoption", "volume/internal/backup",
			"volume/internal/feedback", "volume/internal/gateway", "volume/internal/image", "volume/internal/owner",
			"volume/internal/readcache", "volume/internal/reserve", "volume/mirror", "volume/move", "volume/nbd",
			"volume/objects", "volume/rbddiff", "volume/serving", "internal/volumes/recovery",
		}, Tests: []string{".", "pmemlog/format"}},
		// Backups in a bucket or a folder, and the standbys that follow them.
		{Path: "volume/internal/backup", Imports: []string{
			"identity", "internal/volumes/damagetext", "internal/volumes/recovery",
			"internal/fault", "internal/files/atomicfile", "internal/volumes/description", "internal/volumes/imported",
			"internal/volumes/schedule", "internal/volumes/targetfile", "openapi", "volume/format",
			"volume/internal/feedback", "volume/internal/image", "volume/objects", "volume/rbddiff",
		}},
		// Copies disks from and to raw images, exports, and the formats of qemu-img.
		{Path: "volume/internal/image", Imports: []string{
			"internal/fault", "internal/socket", "openapi", "volume", "volume/format", "volume/internal/diskimage",
			"volume/internal/feedback", "volume/internal/gateway", "volume/nbd", "volume/rbddiff",
		}},
		// Opens a volume's stores, its log and the volume, and connects them to the control plane.
		{Path: "volume/internal/gateway", Imports: []string{
			"internal/volumes/successor", "volume/internal/adoption", "volume/internal/lookup",
			"internal/network/rawsock",
			"apiclient", "identity", "internal/apicall", "internal/fault", "internal/logopen", "internal/network/ports",
			"internal/published/nbdproxy", "internal/published/roster", "internal/release", "internal/socket",
			"internal/volumes/datakeys", "internal/volumes/description", "internal/volumes/imported",
			"internal/volumes/partid", "openapi", "rdmaio", "rdmaio/tcp", "replog", "replog/core", "volume",
			"volume/control", "volume/copies", "volume/format", "volume/hostlist", "volume/internal/admission",
			"volume/internal/feedback", "volume/internal/pace", "volume/internal/readcache",
			"volume/internal/spread", "volume/internal/throttle", "volume/mirror", "volume/move", "volume/nbd",
			"volume/internal/hostmemory", "volume/objects", "volume/serving",
		}},
		// Which volumes a store has that the cluster does not know, and in which order they are adopted.
		{Path: "volume/internal/adoption", Imports: []string{
			"volume/internal/lookup",
			"internal/volumes/description", "internal/volumes/partid", "openapi", "volume/copies", "volume/format",
			"volume/objects",
		}},
		// Claims jobs, renews the claims, and reports progress and outcome.
		{Path: "volume/internal/owner", Imports: []string{
			"apiclient", "internal/apicall", "internal/fault", "internal/network/transfer",
			"internal/volumes/jobkind", "openapi", "volume/internal/feedback",
		}},
		// Notices and progress of an operation.
		{Path: "volume/internal/feedback"},
		// A gateway's unix socket, and the lock file beside it.
		{Path: "internal/socket", Imports: []string{"internal/fault", "openapi", "volume/kernel", "volume/serving"}},
		// Opens a log, and says why the open waits or has failed.
		{Path: "internal/logopen", Imports: []string{
			"internal/apicall", "internal/fault", "openapi", "rdmaio", "replog", "replog/control", "replog/core",
		}, Tests: []string{"apiclient"}},
		// An agent's routes to published volumes, and the gateways that it runs.
		{Path: "internal/published/agentside", Imports: []string{
			"internal/network/localuser",
			"apiclient", "identity", "internal/apicall", "internal/published/gatewayconn",
			"internal/network/nvmewire", "internal/published/nbdproxy", "internal/published/nvmetarget",
			"internal/published/roster", "openapi",
		}},
		// Admits the clients of a published volume, and discards their late writes.
		{Path: "volume/internal/admission", Imports: []string{
			"identity", "internal/published/gatewayconn", "internal/published/roster", "volume/internal/fastread",
			"volume/nbd",
		}, Tests: []string{"internal/published/nbdproxy"}},
		// Offers volumes by NVMe over TCP, as an NBD client of their gateways.
		{Path: "internal/published/nvmetarget", Imports: []string{
			"internal/network/nbdwire", "internal/network/nvmewire", "internal/network/rawsock",
			"internal/published/nbdproxy", "internal/published/roster",
		}, Tests: []string{"volume/nbd"}},
		// Negotiates with NBD clients, and forwards each connection to its volume's gateway.
		{Path: "internal/published/nbdproxy", Imports: []string{
			"internal/network/nbdwire",
			"identity", "internal/network/bulktls", "internal/network/rawsock", "internal/published/roster",
		}},
		// The connection from a proxy to a gateway.
		{Path: "internal/published/gatewayconn", Imports: []string{
			"internal/network/pinnedtls",
			"grant", "identity", "internal/network/bulktls", "internal/published/roster",
		}},
		// The files that describe backup targets.
		{Path: "internal/volumes/targetfile", Imports: []string{
			"internal/fault", "internal/files/secretfolder", "internal/files/smallfile", "internal/files/textfile",
			"internal/volumes/limits",
		}},
		// A range of ports for live migrations, downloads and uploads.
		{Path: "internal/network/ports"},
		// A volume as a disk of this host, by ublk or NBD, which outlasts gateways.
		{Path: "volume/kernel", Imports: []string{"internal/files/atomicfile", "volume/nbd"}},
		// What a volume's gateway reports to the control plane, what it asks about the volume's hosts, and the
		// snapshots that it takes for clients.
		{Path: "volume/control", Imports: []string{
			"apiclient", "internal/freeze", "internal/release", "internal/volumes/damagetext",
			"internal/volumes/imported", "openapi", "volume", "volume/format", "volume/hostlist",
			"volume/internal/throttle", "volume/mirror", "volume/serving",
		}},
		// Where a gateway's requests go while the volume comes to its host and leaves it.
		{Path: "volume/serving", Imports: []string{
			"volume/hostlist", "volume/internal/direct", "volume/internal/fastread", "volume/internal/throttle",
			"volume/nbd", "volume/relay",
		}, Tests: []string{"rdmaio/tcp"}},
		// Reads from the gateway of another host, during a live migration.
		{Path: "volume/relay", Imports: []string{
			"internal/network/pinnedtls",
			"grant", "internal/network/httplog",
		}, Tests: []string{"rdmaio/tcp"}},
		// Simulates a volume's gateway and its copies.
		{Path: "volume/sim", Harness: true, Imports: []string{
			"internal/volumes/datakeys", "internal/volumes/partid", "pmemlog/format", "volume", "volume/copies",
			"volume/copyset", "volume/format", "volume/internal/parts", "volume/internal/spread",
			"volume/internal/staging", "volume/internal/xts", "volume/mirror", "volume/move", "volume/objects",
		}},
		// Block volumes: the gateway that keeps a disk in a log and a store.
		{Path: "volume", Imports: []string{
			"internal/epochs",
			"internal/files/aio", "internal/volumes/datakeys", "pmemlog/format", "replog", "volume/format",
			"volume/internal/direct", "volume/internal/fastread", "volume/internal/gather", "volume/internal/lookup",
			"volume/internal/needs", "volume/internal/pace", "volume/internal/readcache", "volume/internal/reserve",
			"volume/internal/compress", "volume/internal/staging", "volume/internal/xts", "volume/layout",
			"volume/objects",
		}, Tests: []string{"openapi", "volume/internal/adoption", "volume/internal/scope", "volume/nbd"}},
		// A volume's store, which another one can take over while the volume is used.
		{Path: "volume/move", Imports: []string{
			"volume/format", "volume/internal/direct", "volume/internal/gather", "volume/internal/needs",
			"volume/internal/reserve", "volume/internal/staging", "volume/objects",
		}},
		// A volume's parts, as one store that can be larger than a disk.
		{Path: "volume/internal/spread", Imports: []string{
			"volume/internal/pace",
			"internal/volumes/headroom", "internal/volumes/partid", "volume/copies", "volume/format",
			"volume/internal/direct", "volume/internal/gather", "volume/internal/needs", "volume/internal/parts",
			"volume/internal/staging", "volume/mirror", "volume/objects",
		}, Tests: []string{"volume/move"}},
		// A volume's copies on the daemons' disks, as one store that replaces lost copies.
		{Path: "volume/mirror", Imports: []string{
			"internal/files/aio", "internal/volumes/headroom", "volume/copies", "volume/copyset", "volume/format",
			"volume/internal/direct", "volume/internal/gather", "volume/internal/needs",
			"volume/internal/pace", "volume/internal/parts", "volume/internal/reserve", "volume/internal/staging",
			"volume/objects",
		}},
		// Which copies count, which one gets an object, and which one can go: decisions without I/O.
		{Path: "volume/copyset", Pure: true, Imports: []string{"volume/format"}},
		// An agent's disk with copies of volumes' objects, and its HTTP interface.
		{Path: "volume/copies", Imports: []string{
			"grant", "internal/files/aio", "internal/files/atomicfile", "internal/network/rawsock",
			"internal/volumes/headroom", "internal/volumes/partid", "volume/format", "volume/internal/direct",
			"volume/internal/gather", "volume/internal/needs", "volume/internal/pace", "volume/internal/parts",
			"volume/internal/reserve", "volume/internal/scope", "volume/internal/staging", "volume/objects",
		}, Tests: []string{"volume/layout"}},
		// How much room objects leave in a store, so that space can be freed.
		{Path: "volume/internal/reserve", Imports: []string{
			"internal/volumes/headroom", "volume/format", "volume/objects",
		}},
		// Blocks of remote objects, in a file that a host's gateways share.
		{Path: "volume/internal/readcache", Imports: []string{"volume/format"}},
		// The rules by which large writes go straight into their future segment.
		{Path: "volume/internal/staging", Imports: []string{"volume/format", "volume/objects"}},
		// What a copy set knows of its volume's other parts.
		{Path: "volume/internal/parts", Imports: []string{"volume/format", "volume/internal/needs"}},
		// Which objects a volume needs: what each copy is measured against.
		{Path: "volume/internal/needs", Imports: []string{
			"volume/internal/lookup", "volume/format", "volume/layout", "volume/objects",
		}},
		// Which objects of its origin a clone may read.
		{Path: "volume/internal/scope", Imports: []string{
			"volume/internal/lookup", "volume/format", "volume/layout", "volume/objects",
		}},
		// Finds and reads stored checkpoints, and says which errors mean that an object is lost.
		{Path: "volume/internal/lookup", Imports: []string{"volume/format", "volume/objects"}},
		// Follows jobs for the library, the commands and the CSI driver.
		{Path: "internal/volumes/jobclient", Imports: []string{
			"apiclient", "internal/apicall", "openapi", "volume/objects",
		}},
		// Where each block of a volume is, and what is stored next: decisions without I/O.
		{Path: "volume/layout", Pure: true, Imports: []string{"volume/format"}},
		// The store of a volume's objects.
		{Path: "volume/objects", Imports: []string{
			"internal/files/aio", "internal/files/smallfile", "internal/files/textfile", "volume/internal/direct",
			"volume/internal/gather", "volume/internal/pace",
		}},
		// Reads of many ranges of objects at once.
		{Path: "volume/internal/gather", Imports: []string{"volume/format"}},
		// Spreads the write of one object over time.
		{Path: "volume/internal/pace"},
		// A disk over the NBD protocol: a server, a client that reads, and one that forwards.
		{Path: "volume/nbd", Imports: []string{
			"internal/network/nbdwire",
			"internal/network/rawsock", "volume/internal/direct", "volume/internal/fastread",
			"volume/internal/throttle",
		}},
		// Holds a volume's clients to its limits on IOPS and bandwidth.
		{Path: "volume/internal/throttle"},
		// The cipher of encrypted volumes.
		{Path: "volume/internal/xts"},
		// The compression of single blocks.
		{Path: "volume/internal/compress", Imports: []string{"volume/format"}},
		// One budget of memory for the gateways of a host.
		{Path: "volume/internal/hostmemory"},
		// Shortcuts for the NBD server: queued local reads, batches of remote reads, and loans of what was read
		// ahead.
		{Path: "volume/internal/fastread", Imports: []string{"volume/internal/direct"}},
		// Reads of objects on this host that bypass the page cache, and which reads do.
		{Path: "volume/internal/direct", Imports: []string{"internal/files/aio"}},
		// The file format of `rbd export-diff`, for backups of volumes.
		{Path: "volume/rbddiff", Pure: true},
		// How a writer opens a log and renews its lease at the control plane.
		{Path: "replog/control", Imports: []string{
			"apiclient", "internal/release", "openapi", "pmemlog/format", "replog", "replog/core",
		}},
		// The log's writer (mirror, sessions, lease), and readers that verify replicas.
		{Path: "replog", Imports: []string{
			"internal/promise", "pmemlog/format", "rdmaio", "rdmaio/card", "rdmaio/tcp", "rdmaio/verbs", "replog/core",
		}, Tests: []string{"pmemlog"}},
		// Simulates replicated logs, also with weakened rules.
		{Path: "replog/sim", Harness: true, Imports: []string{
			"internal/epochs", "internal/promise", "pmemlog", "pmemlog/format", "pmemlog/pmemtest", "replog/core",
		}},
		// The writer's decisions: which replica is fenced, chosen, rewritten or counted. No I/O, clock or
		// goroutine.
		{Path: "replog/core", Pure: true, Imports: []string{"pmemlog/format"}},
		// The promises by which a writer reads without asking its replicas.
		{Path: "internal/promise", Imports: []string{"pmemlog/format"}},
		// etcd, a store and a server in a test's process.
		{Path: "internal/test/controlplane", Harness: true, Imports: []string{
			"internal/test/await", "internal/test/testport", "server", "store",
		}},
		// The HTTP API, as the contract describes it, and the causes of alarms.
		{Path: "server", Imports: []string{
			"internal/release",
			"internal/network/localuser",
			"identity", "internal/apicall", "internal/fault", "internal/files/textfile", "internal/hostreport",
			"internal/labels", "internal/network/httplog", "internal/network/transfer", "internal/notify",
			"internal/published/roster", "internal/revocation", "internal/volumes/damagetext",
			"internal/volumes/datakeys", "internal/volumes/description", "internal/volumes/imported",
			"internal/volumes/jobkind", "internal/volumes/masterkey", "internal/volumes/schedule",
			"internal/volumes/spec", "internal/volumes/successor", "internal/volumes/volumeorder", "openapi",
			"server/internal/api", "store", "store/history",
			"store/placement", "volume/hostlist", "web",
			"internal/volumes/recovery",
		}, Tests: []string{"grant"}},
		// The control state in etcd, and the comparisons that guard each change.
		{Path: "store", Imports: []string{
			"internal/release",
			"internal/volumes/successor",
			"internal/volumes/schedule", "store/internal/protection",
			"grant", "identity", "internal/hostreport", "internal/labels", "internal/published/roster",
			"internal/volumes/headroom", "internal/volumes/imported", "internal/volumes/partid", "store/history",
			"store/internal/balance", "store/internal/copies", "store/internal/etcd", "store/internal/jobs",
			"store/internal/publications", "store/internal/records", "store/internal/refuse",
			"store/internal/restores", "store/internal/rollback", "store/internal/scatter", "store/internal/schema",
			"store/internal/txn", "store/internal/view", "store/placement", "store/planner", "volume/hostlist",
		}},
		// Policies for snapshots and backups, the jobs that they create, and standbys.
		{Path: "store/internal/protection", Imports: []string{
			"identity", "internal/volumes/claim", "internal/volumes/damagetext", "internal/volumes/jobkind",
			"internal/volumes/schedule",
			"store/internal/etcd", "store/internal/jobs", "store/internal/records", "store/internal/refuse",
			"store/internal/schema", "store/internal/txn", "store/internal/view",
		}},
		// Assigns published volumes to agents, and keeps their routes and their clients.
		{Path: "store/internal/publications", Imports: []string{
			"identity", "internal/network/nvmewire", "internal/published/roster", "store/placement",
			"store/internal/copies", "store/internal/etcd",
			"store/internal/jobs", "store/internal/records", "store/internal/refuse", "store/internal/restores",
			"store/internal/rollback", "store/internal/schema", "store/internal/txn", "store/internal/view",
			"volume/hostlist",
		}},
		// Creates, offers, claims and ends the jobs of volumes.
		{Path: "store/internal/jobs", Imports: []string{
			"internal/volumes/schedule",
			"identity", "internal/volumes/imported", "store/internal/copies", "store/internal/etcd",
			"store/internal/records", "store/internal/refuse", "store/internal/schema", "store/internal/txn",
			"store/internal/view", "volume/hostlist",
			"internal/volumes/jobkind",
		}},
		// Finds out what a restored etcd has forgotten: replica sets, writers, clones and names.
		{Path: "store/internal/restores", Imports: []string{
			"store/internal/copies", "store/internal/etcd", "store/internal/records", "store/internal/refuse",
			"store/internal/schema", "store/internal/txn", "store/internal/view", "store/planner", "volume/hostlist",
		}},
		// Knows the daemons' store disks, and the copies of volumes on them.
		{Path: "store/internal/copies", Imports: []string{
			"grant", "identity", "internal/revocation", "internal/volumes/headroom", "internal/volumes/partid",
			"store/internal/balance", "store/internal/etcd", "store/internal/records", "store/internal/redundancy",
			"store/internal/refuse", "store/internal/rollback", "store/internal/scatter", "store/internal/schema",
			"store/internal/txn", "store/internal/view", "store/placement", "store/planner",
		}},
		// Reads logs and volumes for transactions, and has the steps that several subjects share.
		{Path: "store/internal/records", Imports: []string{
			"identity", "store/history", "store/internal/etcd", "store/internal/refuse", "store/internal/rollback",
			"store/internal/schema", "store/internal/txn", "store/internal/view", "store/planner", "volume/hostlist",
		}},
		// Keeps the cluster's identity, and detects that etcd was rolled back or replaced.
		{Path: "store/internal/rollback", Imports: []string{
			"store/internal/etcd", "store/internal/refuse", "store/internal/schema", "store/internal/txn",
			"store/internal/view",
		}},
		// The part of a server's copy of etcd that all subjects share: daemons, logs, volumes and servers.
		{Path: "store/internal/view", Imports: []string{
			"internal/epochs",
			"grant", "identity", "internal/network/transfer", "internal/revocation", "internal/volumes/imported",
			"store/internal/etcd", "store/internal/refuse", "store/internal/schema", "store/internal/txn",
			"store/planner",
			"internal/release",
		}},
		// The errors of package store, and the checks of IDs and names.
		{Path: "store/internal/refuse", Imports: []string{
			"grant", "identity", "store/internal/etcd", "store/internal/schema", "store/internal/txn",
		}},
		// Which disks share parts.
		{Path: "store/internal/scatter", Pure: true},
		// How many copies of a part count, and which have to go: decisions without I/O.
		{Path: "store/internal/redundancy", Pure: true, Imports: []string{"store/placement"}},
		// Which copies and replicas move, so that disks and pools fill evenly.
		{Path: "store/internal/balance", Pure: true, Imports: []string{"store/planner"}},
		// The transaction: its deadline, retries, reads, journal entries and commit.
		{Path: "store/internal/txn", Imports: []string{"identity", "store/internal/etcd", "store/internal/schema"}},
		// The connection to etcd: dialing, failover between members, retries, leases, and the embedded member.
		{Path: "store/internal/etcd", Imports: []string{"internal/network/localuser", "identity"}},
		// The keys in etcd, and the records with their encodings.
		{Path: "store/internal/schema", Imports: []string{
			"internal/volumes/schedule",
			"grant", "internal/published/roster", "internal/volumes/partid", "store/planner", "volume/hostlist",
		}},
		// Which moment each volume gets in a restore or a promotion.
		{Path: "internal/volumes/recovery", Imports: []string{
			"internal/apicall", "internal/volumes/imported", "internal/volumes/jobkind", "internal/volumes/schedule",
			"identity", "openapi", "volume/hostlist",
		}},
		// Checks and decodes the API's answers.
		{Path: "internal/apicall", Imports: []string{
			"internal/fault", "internal/published/roster", "internal/volumes/jobkind", "openapi",
		}},
		// The connection that carries a download or an upload between an API server and an agent or a gateway.
		{Path: "internal/network/transfer", Imports: []string{
			"internal/network/pinnedtls",
			"grant", "internal/network/bulktls",
		}},
		// A volume's name, size and origin, as they are kept beside its objects.
		{Path: "internal/volumes/description", Imports: []string{
			"openapi",
			"internal/volumes/spec",
		}},
		// All that a user chooses for a volume, and its text form.
		{Path: "internal/volumes/spec", Imports: []string{
			"internal/fault",
			"internal/labels", "internal/settings", "internal/volumes/claim", "internal/volumes/limits",
			"internal/volumes/masterkey", "internal/volumes/schedule", "openapi",
		}},
		// The bounds and defaults of a new volume, and its limits as users type them.
		{Path: "internal/volumes/limits", Imports: []string{"internal/fault", "openapi"}, Tests: []string{
			"volume/format",
		}},
		// The bytes of a volume's records and objects.
		{Path: "volume/format", Pure: true, Imports: []string{"pmemlog/crc32c"}},
		// The guests' requests, the appends, the stores' lag and the space of the last hour, in memory.
		{Path: "store/history"},
		// On which host a volume is, and what its gateways do about that: decisions without I/O.
		{Path: "volume/hostlist", Pure: true},
		// Which replicas should be moved, recovered or scrubbed, and which have to wait.
		{Path: "store/planner", Pure: true, Imports: []string{"store/placement"}},
		// Which daemons get a log's replicas, or the rule that excludes them.
		{Path: "store/placement", Pure: true},
		// Sessions in which a network card writes the replica's ring.
		{Path: "rdmaio/verbs", Imports: []string{
			"pmemlog/format", "rdmaio", "rdmaio/card", "rdmaio/internal/verbs", "rdmaio/tcp",
		}},
		// Sessions between writers and replicas over TCP, and their wire protocol.
		{Path: "rdmaio/tcp", Imports: []string{
			"internal/network/localuser",
			"internal/network/rawsock", "pmemlog/crc32c", "pmemlog/format", "rdmaio", "rdmaio/card",
		}},
		// A replica in memory, for tests of sessions.
		{Path: "rdmaio/rdmaiotest", Harness: true, Imports: []string{"pmemlog/format", "rdmaio"}},
		// What every session promises, whichever way records travel.
		{Path: "rdmaio", Imports: []string{"pmemlog/format", "rdmaio/card"}},
		// This host's network cards, by libibverbs. The only C code.
		{Path: "rdmaio/internal/verbs", Imports: []string{"rdmaio/card"}},
		// A network card in software.
		{Path: "internal/test/softcard", Harness: true, Imports: []string{"rdmaio/card"}},
		// What Graven needs of a network card.
		{Path: "rdmaio/card"},
		// Media that lose power.
		{Path: "pmemlog/pmemtest", Harness: true, Imports: []string{"pmemlog", "pmemlog/crc32c", "pmemlog/media"}},
		// The pool and its replicas, and what survives a power cut.
		{Path: "pmemlog", Imports: []string{"pmemlog/crc32c", "pmemlog/format", "pmemlog/media"}},
		// What a pool can lie on: files, devices, persistent and volatile memory.
		{Path: "pmemlog/media", Imports: []string{
			"internal/files/aio", "pmemlog/crc32c", "pmemlog/format", "pmemlog/persist",
		}},
		// The CPU instructions that make a store persistent, in Go assembly.
		{Path: "pmemlog/persist", Imports: []string{"pmemlog/crc32c"}},
		// The bytes of records and headers, and what a scan of them proves.
		{Path: "pmemlog/format", Pure: true, Imports: []string{"pmemlog/crc32c"}},
		// A host of NVMe over TCP, for the tests of the target.
		{Path: "internal/test/nvmehost", Harness: true, Imports: []string{"internal/network/nvmewire"}},
		// The numbers of NVMe over TCP, its framing and its authentication.
		{Path: "internal/network/nvmewire"},
		// The checksum, in Go assembly.
		{Path: "pmemlog/crc32c", Pure: true},
		// TLS between peers that know each other's keys.
		{Path: "internal/network/pinnedtls", Imports: []string{"grant"}},
		// The numbers of NBD, and the framing of its negotiation.
		{Path: "internal/network/nbdwire", Pure: true},
		// Signed grants, by which a daemon knows that a client may write a log.
		{Path: "grant"},
		// Master keys, in a folder or a key service, which wrap the data keys of volumes.
		{Path: "internal/volumes/masterkey", Imports: []string{
			"internal/fault", "internal/files/atomicfile", "internal/files/smallfile", "internal/files/textfile",
		}},
		// What servers and volumes both know of data keys.
		{Path: "internal/volumes/datakeys", Pure: true},
		// The orders of a list of volumes.
		{Path: "internal/volumes/volumeorder", Imports: []string{"openapi"}},
		// Requests to the API servers, and which requests may be repeated at another server.
		{Path: "apiclient", Imports: []string{
			"internal/release",
			"openapi",
			"internal/volumes/jobkind",
		}},
		// Certificates, tokens and roles of callers, and a certificate authority.
		{Path: "identity", Imports: []string{
			"internal/files/atomicfile", "internal/files/smallfile", "internal/files/textfile", "internal/revocation",
		}},
		// The list of revoked certificates and tokens.
		{Path: "internal/revocation", Imports: []string{"internal/files/textfile"}},
		// Keeps a machine's other users away from listeners without authentication.
		{Path: "internal/network/localuser"},
		// The log of an HTTP server's errors outside of any request.
		{Path: "internal/network/httplog"},
		// A client of QEMU's monitor.
		{Path: "internal/network/qmp"},
		// Settings from environment variables and YAML files.
		{Path: "internal/settings", Imports: []string{"internal/files/smallfile", "internal/files/textfile"}},
		// Tells operators of incidents, by mail and by webhooks.
		{Path: "internal/notify", Imports: []string{
			"internal/fault", "internal/files/secretfolder", "internal/files/smallfile", "internal/files/textfile",
			"openapi",
		}},
		// A folder with files of secrets, which root writes and the services read.
		{Path: "internal/files/secretfolder", Imports: []string{"internal/files/atomicfile"}},
		// Freezes and thaws guests for snapshots, by hooks.
		{Path: "internal/freeze", Imports: []string{"internal/files/atomicfile"}},
		// Replaces a file durably, and keeps its owner, group and mode.
		{Path: "internal/files/atomicfile"},
		// The server's half of the generated code.
		{Path: "server/internal/api", Imports: []string{"openapi"}},
		// The API's contract, and the code that is generated from it.
		{Path: "openapi"},
		// The dashboard.
		{Path: "web", Tests: []string{"internal/release"}},
		// Runs the program as users do.
		{Path: "internal/test/e2e", Harness: true, Imports: []string{Everything}},
		// etcd and its tools, as programs.
		{Path: "internal/test/e2e/etcd", Harness: true},
		// Tests of whole clusters: exports, imports, jobs.
		{Path: "internal/test/e2e/backups", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: curl, the TypeScript client, the dashboard.
		{Path: "internal/test/e2e/clients", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: `graven dev`, certificates, tokens, a full etcd, the soak test.
		{Path: "internal/test/e2e/clusters", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: scripts of command lines, with their output.
		{Path: "internal/test/e2e/commands", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: store disks, repair, balance, volumes in parts.
		{Path: "internal/test/e2e/copies", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: the CSI driver alone.
		{Path: "internal/test/e2e/csidriver", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: minutes of faults under guests and clients (`make guesttest`).
		{Path: "internal/test/e2e/faults", Harness: true, Imports: []string{Everything}},
		// The benchmarks that need a cluster and fio.
		{Path: "internal/test/e2e/figures", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: QEMU, libvirt, Proxmox VE.
		{Path: "internal/test/e2e/hypervisors", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: appends, reads, takeovers, lost daemons.
		{Path: "internal/test/e2e/logs", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: the commands and programs of the manual.
		{Path: "internal/test/e2e/manual", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: published and shared volumes.
		{Path: "internal/test/e2e/publications", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: data and command lines of releases, upgrades, downgrades.
		{Path: "internal/test/e2e/releases", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: a restored or lost etcd, adoption.
		{Path: "internal/test/e2e/restores", Harness: true, Imports: []string{Everything}},
		// Tests of whole clusters: gateways, hosts, clones, flattens, moves.
		{Path: "internal/test/e2e/volumes", Harness: true, Imports: []string{Everything}},
		// A client that compares every byte of a disk.
		{Path: "internal/test/nbdload", Harness: true},
		// Tests of whole clusters: the package and its units (`make realtest`).
		{Path: "internal/test/e2e/systemd", Harness: true, Tests: []string{"internal/subprocess"}},
		// Tests of whole clusters: the CSI driver under Kubernetes' programs (`make realtest`).
		{Path: "internal/test/e2e/kubernetes", Harness: true, Tests: []string{
			"internal/release", "internal/subprocess", "openapi",
		}},
		// A network namespace, and a guest with systemd.
		{Path: "internal/test/lab", Harness: true, Imports: []string{"internal/subprocess", "internal/test/await"}},
		// Tests of attached disks, in a virtual machine.
		{Path: "internal/test/disktest", Harness: true},
		// Tests in a virtual machine with an RDMA card and persistent memory.
		{Path: "internal/test/vmtest", Harness: true, Tests: []string{"openapi", "volume/nbd"}},
		// Processes that can be killed and restarted.
		{Path: "internal/test/fleet", Harness: true, Imports: []string{"internal/subprocess"}},
		// An S3 server.
		{Path: "internal/test/miniotest", Harness: true, Imports: []string{
			"internal/subprocess", "internal/test/testport",
		}},
		// Child processes that end when their parent does.
		{Path: "internal/subprocess"},
		// Waits for a condition.
		{Path: "internal/test/await", Harness: true},
		// The rules for this code.
		{Path: "internal/test/lint", Harness: true},
		// Runs tests against a weakened source.
		{Path: "internal/test/mutate", Harness: true, Imports: []string{"internal/test/testseed"}},
		// Connections of another user.
		{Path: "internal/test/stranger", Harness: true},
		// Reserved ports.
		{Path: "internal/test/testport", Harness: true},
		// Seeds of random tests.
		{Path: "internal/test/testseed", Harness: true},
		// Direct reads that hang.
		{Path: "internal/files/aio/aiotest", Harness: true, Imports: []string{
			"internal/files/aio", "internal/test/disk",
		}},
		// Small file systems, and the programs that a test needs.
		{Path: "internal/test/disk", Harness: true},
		// Clients of a shared disk.
		{Path: "internal/test/latewrites", Harness: true},
		// A TCP proxy that fails on demand.
		{Path: "internal/test/faultproxy", Harness: true},
		// Compares output with a file.
		{Path: "internal/test/golden", Harness: true},
		// Which clients may use a published volume: decisions without I/O.
		{Path: "internal/published/roster"},
		// TLS with few system calls.
		{Path: "internal/network/bulktls", Imports: []string{"internal/network/rawsock"}},
		// What the hosts' managers fail to do, for the API servers' alarms.
		{Path: "internal/hostreport", Pure: true},
		// Reads and writes of sockets that don't wake the monitor thread of Go's runtime.
		{Path: "internal/network/rawsock"},
		// Reads and syncs of files for which no thread waits, and buffers for `O_DIRECT`.
		{Path: "internal/files/aio"},
		// Whether a file is one whole disk, and in which format.
		{Path: "volume/internal/diskimage"},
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
		{Path: "internal/test/browser", Harness: true},
		// The command that leaves out suites that have passed.
		{Path: "internal/test/passed/passed", Harness: true, Imports: []string{"internal/test/passed"}},
		// Which suites have passed with the same inputs.
		{Path: "internal/test/passed", Harness: true},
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
		// Text files as editors save them: byte-order marks, UTF-16.
		{Path: "internal/files/textfile", Pure: true},
	}
}
