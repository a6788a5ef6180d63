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

	// Forwards marks a released import path that has only aliases for a package that has moved.
	Forwards bool
}

// Table is the architecture as a list: each package may import only packages
// that stand below it. To add a package, put its row as low as its imports
// allow and name as few imports as it needs; an arrow that would have to point
// up is a sign that something lives in the wrong place.
func Table() []Package {
	return []Package{
		{Path: "cmd/graven", Imports: []string{"internal/volumeorder", Everything}},
		{Path: "cmd/graven/internal/doctorcmd", Imports: []string{
			"agent", "apiclient", "cmd/graven/internal/clustercmd", "cmd/graven/internal/poolcmd", "cmd/graven/internal/servicecmd", "cmd/graven/internal/ui", "identity",
			"internal/apicall", "internal/fault", "internal/release", "internal/settings", "internal/textfile", "internal/words", "openapi",
			"pmemlog", "pmemlog/format", "rdmaio", "rdmaio/verbs", "replog", "store", "volume/copies",
		}, Tests: []string{"cmd/graven/internal/authcmd"}},
		{Path: "cmd/graven/internal/servicecmd", Imports: []string{"agent", "apiclient", "cmd/graven/internal/attach", "cmd/graven/internal/authcmd", "cmd/graven/internal/ui", "csi", "identity", "internal/fault", "internal/limits", "internal/labels", "internal/logopen", "internal/ports", "internal/publisher", "internal/subprocess", "internal/wait", "internal/words", "openapi", "pmemlog", "rdmaio/tcp", "rdmaio/verbs", "server", "store", "volume/format", "volume/kernel", "volume/manage", "volume/objects"}},
		{Path: "cmd/graven/internal/authcmd", Imports: []string{
			"internal/atomicfile", "cmd/graven/internal/ui", "identity", "internal/apicall", "internal/fault", "internal/words", "openapi", "cmd/graven/internal/hosts/machine", "cmd/graven/internal/hosts/manager", "internal/revocation", "internal/settings", "internal/wait",
		}},
		{Path: "cmd/graven/internal/hostcmd", Imports: []string{
			"apiclient", "cmd/graven/internal/clustercmd", "cmd/graven/internal/hosts/jointoken", "cmd/graven/internal/hosts/machine", "cmd/graven/internal/hosts/manager",
			"cmd/graven/internal/hosts/seats", "cmd/graven/internal/ui", "identity", "internal/apicall", "internal/fault", "internal/labels", "internal/release",
			"internal/settings", "internal/textfile", "internal/wait", "internal/words", "openapi",
		}, Tests: []string{"cmd/graven/internal/authcmd", "cmd/graven/internal/poolcmd", "cmd/graven/internal/servicecmd", "cmd/graven/internal/volumecmd"}},
		{Path: "cmd/graven/internal/hosts/hosttest", Imports: []string{"cmd/graven/internal/hosts/machine", "internal/subprocess", "internal/wait"}, Harness: true},
		{Path: "cmd/graven/internal/hosts/manager", Imports: []string{
			"cmd/graven/internal/hosts/jointoken", "cmd/graven/internal/hosts/machine", "cmd/graven/internal/hosts/seats", "identity", "internal/fault", "internal/wait", "internal/words",
			"internal/hostreport", "internal/revocation",
		}},
		{Path: "cmd/graven/internal/hosts/machine", Imports: []string{"internal/atomicfile", "cmd/graven/internal/ui", "internal/fault", "internal/settings", "internal/textfile", "internal/wait", "internal/words", "pmemlog", "volume/copies"}},
		{Path: "cmd/graven/internal/hosts/seats", Pure: true},
		{Path: "cmd/graven/internal/hosts/jointoken", Imports: []string{"internal/fault"}},
		{Path: "cmd/graven/internal/volumecmd", Imports: []string{"identity", "internal/volumeorder", "openapi/manageops", "apiclient", "cmd/graven/internal/attach", "cmd/graven/internal/hypervisor", "cmd/graven/internal/jobcmd", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "internal/limits", "internal/ports", "internal/settings", "internal/socket", "internal/wait", "internal/words", "openapi", "rdmaio/verbs", "replog", "volume", "volume/control", "volume/format", "volume/kernel", "volume/manage", "volume/mirror", "volume/objects"}, Tests: []string{"store", "store/history"}},
		{Path: "cmd/graven/internal/jobcmd", Imports: []string{
			"apiclient", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "internal/wait", "internal/words", "openapi", "rdmaio/verbs", "volume/manage",
		}},
		{Path: "cmd/graven/internal/logcmd", Imports: []string{
			".", "cmd/graven/internal/ui", "internal/apicall", "cmd/graven/internal/bench", "internal/fault", "internal/labels", "internal/logopen",
			"internal/words", "openapi", "pmemlog/format", "rdmaio", "rdmaio/card", "rdmaio/verbs", "replog",
			"replog/control", "replog/core",
		}},
		{Path: "cmd/graven/internal/clustercmd", Imports: []string{
			"apiclient", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "internal/labels", "internal/release", "internal/wait",
			"internal/headroom", "internal/words", "openapi",
		}, Tests: []string{"store"}},
		{Path: "cmd/graven/internal/poolcmd", Imports: []string{"agent", "apiclient", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "internal/wait", "internal/words", "openapi", "pmemlog", "pmemlog/format", "volume/copies", "volume/manage"}},
		{Path: "cmd/graven/internal/benchcmd", Imports: []string{
			".", "agent", "cmd/graven/internal/ui", "internal/apicall", "cmd/graven/internal/bench", "internal/fault", "internal/limits",
			"internal/words", "openapi", "pmemlog", "rdmaio/verbs", "replog", "volume/format",
		}},
		{Path: "cmd/graven/internal/hypervisor", Imports: []string{
			"internal/atomicfile", "internal/qmp", "cmd/graven/internal/ui", "internal/fault", "internal/settings", "internal/socket", "internal/wait", "internal/words", "openapi",
		}},
		{Path: "cmd/graven/internal/attach", Imports: []string{
			"internal/atomicfile", "cmd/graven/internal/ui", "internal/apicall", "internal/fault", "internal/socket", "internal/wait", "internal/words", "volume/kernel",
		}},
		{Path: "cmd/graven/internal/cmdtest/scene", Imports: []string{"cmd/graven/internal/ui", "server", "store", "volume/control"}, Harness: true},
		{Path: "cmd/graven/internal/cmdtest", Imports: []string{"cmd/graven/internal/ui", "openapi"}, Harness: true},
		{Path: "cmd/graven/internal/ui", Imports: []string{".", "agent", "apiclient", "cmd/graven/internal/procs", "identity", "internal/apicall", "internal/fault", "internal/labels", "internal/logopen", "internal/settings", "internal/textfile", "internal/wait", "internal/words", "openapi", "pmemlog", "rdmaio/tcp", "rdmaio/verbs", "replog", "volume/manage"}, Tests: []string{"pmemlog/format"}},
		{Path: "cmd/graven/internal/procs", Imports: []string{"internal/aio"}},
		{Path: "internal/test/testcluster", Imports: []string{
			".", "agent", "internal/publisher", "internal/test/await", "internal/test/controlplane", "internal/test/testport", "internal/wait", "openapi", "rdmaio", "replog", "store", "volume/copies", "volume/manage",
		}, Harness: true},
		{Path: ".", Imports: []string{
			"apiclient", "identity", "internal/fault", "internal/settings", "internal/textfile", "internal/words", "openapi",
			"pmemlog/format", "rdmaio/tcp", "rdmaio/verbs", "replog", "replog/control", "volume/manage",
		}},
		{Path: "history", Imports: []string{"store/history"}, Forwards: true},
		{Path: "hostlist", Imports: []string{"volume/hostlist"}, Forwards: true},
		{Path: "httplog", Imports: []string{"internal/httplog"}, Forwards: true},
		{Path: "placement", Imports: []string{"store/placement"}, Forwards: true},
		{Path: "planner", Imports: []string{"store/planner"}, Forwards: true},
		{Path: "settings", Imports: []string{"internal/settings"}, Forwards: true},
		{Path: "textfile", Imports: []string{"internal/textfile"}, Forwards: true},
		{Path: "cmd/graven/internal/bench", Imports: []string{"internal/subprocess", "internal/wait", "openapi", "pmemlog", "pmemlog/format", "replog", "server", "store", "volume/objects"}},
		{Path: "internal/test/soak", Imports: []string{
			"openapi", "pmemlog", "pmemlog/format", "replog", "replog/control", "internal/test/fleet", "apiclient",
		}, Harness: true},
		{Path: "agent", Imports: []string{"internal/atomicfile", "apiclient", "grant", "internal/httplog", "internal/release", "openapi", "pmemlog", "pmemlog/format", "pmemlog/media", "rdmaio", "rdmaio/card", "rdmaio/tcp", "rdmaio/verbs", "replog", "replog/control", "volume/copies", "identity"}, Tests: []string{"server", "store", "store/placement"}},
		{Path: "csi", Imports: []string{"internal/transfer", "apiclient", "internal/apicall", "internal/fault", "internal/labels", "internal/limits", "internal/release", "internal/wait", "internal/words", "openapi", "volume/manage", "volume/objects"}, Tests: []string{".", "volume/nbd"}},
		{Path: "volume/manage", Imports: []string{"apiclient", "volume/internal/adoption", "internal/apicall", "internal/description", "internal/fault", "internal/headroom", "internal/imported", "internal/limits", "internal/logopen", "internal/ports", "internal/release", "internal/socket", "internal/transfer", "internal/wait", "internal/words", "openapi", "rdmaio", "replog", "replog/control", "volume", "volume/copies", "volume/format", "volume/internal/feedback", "volume/internal/gateway", "volume/internal/image", "volume/internal/owner", "volume/internal/readcache", "volume/mirror", "volume/move", "volume/nbd", "volume/objects", "volume/rbddiff", "volume/serving", "volume/internal/reserve", "identity"}, Tests: []string{".", "pmemlog/format"}},
		{Path: "volume/internal/adoption", Imports: []string{"internal/description", "internal/partid", "openapi", "volume/copies", "volume/format", "volume/objects"}},
		{Path: "volume/internal/image", Imports: []string{
			"openapi", "volume/internal/diskimage", "internal/fault", "internal/socket", "internal/wait", "internal/words", "volume", "volume/format",
			"volume/internal/feedback", "volume/internal/gateway", "volume/nbd", "volume/rbddiff",
		}},
		{Path: "volume/internal/gateway", Imports: []string{"volume/internal/throttle", "apiclient", "internal/apicall", "internal/description", "internal/fault", "volume/internal/idle", "internal/imported", "internal/logopen", "internal/nbdproxy", "internal/partid", "internal/ports", "internal/release", "internal/release", "internal/roster", "internal/socket", "internal/wait", "internal/words", "openapi", "rdmaio", "rdmaio/tcp", "replog", "replog/core", "volume", "volume/control", "volume/copies", "volume/format", "volume/hostlist", "volume/internal/feedback", "volume/internal/gate", "volume/internal/readcache", "volume/internal/spread", "volume/mirror", "volume/move", "volume/nbd", "volume/objects", "volume/serving", "volume/internal/pace", "identity"}},
		{Path: "volume/internal/owner", Imports: []string{"apiclient", "internal/apicall", "internal/fault", "internal/transfer", "internal/wait", "openapi", "volume/internal/feedback"}},
		{Path: "volume/internal/feedback", Imports: []string{"internal/wait"}},
		{Path: "internal/socket", Imports: []string{
			"internal/fault", "internal/wait", "internal/words", "openapi", "volume/kernel", "volume/serving",
		}},
		{Path: "internal/logopen", Imports: []string{
			"internal/apicall", "internal/fault", "openapi", "rdmaio", "replog", "replog/control", "replog/core",
		}, Tests: []string{"apiclient"}},
		{Path: "internal/publisher", Imports: []string{"apiclient", "identity", "internal/apicall", "internal/hop", "internal/nbdproxy", "internal/roster", "internal/wait", "openapi"}},
		{Path: "volume/internal/gate", Imports: []string{"volume/internal/direct", "internal/hop", "internal/roster", "internal/wait", "volume/internal/fastread", "volume/nbd", "identity"}},
		{Path: "internal/nbdproxy", Imports: []string{"identity", "internal/bulktls", "internal/rawsock", "internal/roster", "internal/wait"}},
		{Path: "internal/hop", Imports: []string{"grant", "internal/bulktls", "internal/roster", "identity"}, Tests: []string{"internal/wait"}},
		{Path: "internal/limits", Imports: []string{"openapi", "internal/fault", "internal/words", "volume/format"}},
		{Path: "internal/labels", Imports: []string{"internal/fault", "internal/textfile", "openapi"}},
		{Path: "internal/ports"},
		{Path: "volume/kernel", Imports: []string{"internal/atomicfile", "volume/nbd"}},
		{Path: "volume/control", Imports: []string{"volume/internal/throttle", "apiclient", "volume/internal/idle", "internal/release", "openapi", "volume", "volume/format", "volume/hostlist", "volume/mirror", "volume/serving"}},
		{Path: "volume/serving", Imports: []string{"volume/internal/throttle", "volume/internal/direct", "volume/hostlist", "volume/internal/fastread", "volume/nbd", "volume/relay"}, Tests: []string{"rdmaio/tcp"}},
		{Path: "volume/relay", Imports: []string{"grant", "internal/httplog"}, Tests: []string{"rdmaio/tcp"}},
		{
			Path: "volume/sim", Imports: []string{"volume/internal/staging", "internal/partid", "pmemlog/format", "volume", "volume/copies", "volume/copyset", "volume/format", "volume/internal/parts", "volume/internal/spread", "volume/mirror", "volume/move", "volume/objects"}, Harness: true,
		},
		{Path: "volume", Imports: []string{"volume/internal/staging", "volume/internal/direct", "internal/aio", "pmemlog/format", "replog", "volume/format", "volume/internal/fastread", "volume/internal/gather", "volume/internal/needs", "volume/internal/pace", "volume/internal/readcache", "volume/internal/reserve", "volume/layout", "volume/objects"}, Tests: []string{"volume/internal/scope"}},
		{Path: "volume/move", Imports: []string{"volume/internal/staging", "volume/internal/direct", "volume/format", "volume/internal/gather", "volume/internal/needs", "volume/internal/reserve", "volume/objects"}},
		{Path: "volume/internal/spread", Imports: []string{"volume/internal/staging", "volume/internal/direct", "internal/headroom", "internal/partid", "volume/copies", "volume/format", "volume/internal/gather", "volume/internal/needs", "volume/internal/parts", "volume/mirror", "volume/objects"}, Tests: []string{"volume/move"}},
		{Path: "volume/mirror", Imports: []string{"internal/aio", "volume/internal/staging", "volume/internal/direct", "volume/internal/idle", "volume/copies", "volume/copyset", "volume/format", "volume/internal/gather", "volume/internal/needs", "volume/internal/parts", "volume/internal/reserve", "volume/objects", "internal/headroom", "volume/internal/pace"}},
		{Path: "volume/copyset", Imports: []string{"volume/format"}, Pure: true},
		{Path: "volume/copies", Imports: []string{"volume/internal/staging", "volume/internal/direct", "internal/aio", "internal/atomicfile", "grant", "internal/partid", "internal/rawsock", "volume/format", "volume/internal/gather", "volume/internal/needs", "volume/internal/pace", "volume/internal/parts", "volume/internal/reserve", "volume/internal/scope", "volume/objects", "internal/headroom"}, Tests: []string{"volume/layout"}},
		{Path: "volume/internal/reserve", Imports: []string{"internal/headroom", "volume/format", "volume/objects"}},
		{Path: "volume/internal/readcache", Imports: []string{"volume/format"}},
		{Path: "volume/internal/staging", Imports: []string{"volume/format"}},
		{Path: "volume/internal/gather", Imports: []string{"volume/format"}},
		{Path: "volume/internal/parts", Imports: []string{"volume/format", "volume/internal/needs"}},
		{Path: "volume/internal/needs", Imports: []string{"volume/format", "volume/layout", "volume/objects"}},
		{Path: "volume/internal/scope", Imports: []string{"volume/format", "volume/layout", "volume/objects"}},
		{Path: "volume/layout", Imports: []string{"volume/format"}, Pure: true},
		{Path: "volume/format", Imports: []string{"pmemlog/crc32c"}, Pure: true},
		{Path: "volume/objects", Imports: []string{"volume/internal/direct", "internal/aio", "internal/textfile", "volume/internal/pace"}},
		{Path: "volume/internal/pace"},
		{Path: "volume/nbd", Imports: []string{"volume/internal/throttle", "volume/internal/direct", "internal/burst", "internal/rawsock", "volume/internal/fastread"}},
		{Path: "volume/internal/throttle"},
		{Path: "volume/internal/fastread", Imports: []string{"volume/internal/direct"}},
		{Path: "volume/internal/direct", Imports: []string{"internal/aio"}},
		{Path: "volume/rbddiff", Pure: true},
		{Path: "replog/control", Imports: []string{"apiclient", "internal/release", "openapi", "pmemlog/format", "replog", "replog/core"}},
		{
			Path: "replog", Imports: []string{"internal/burst", "internal/demand", "rdmaio/card", "rdmaio", "rdmaio/tcp", "rdmaio/verbs", "pmemlog/format", "replog/core"},
			Tests: []string{"pmemlog"},
		},
		{Path: "replog/sim", Imports: []string{"replog/core", "pmemlog", "pmemlog/format", "pmemlog/pmemtest"}, Harness: true},
		{Path: "replog/core", Imports: []string{"pmemlog/format"}, Pure: true},
		{Path: "internal/test/controlplane", Imports: []string{"internal/test/await", "internal/test/testport", "server", "store"}, Harness: true},
		{Path: "server", Imports: []string{"internal/volumeorder", "openapi/manageops", "identity", "internal/apicall", "internal/description", "internal/hostreport", "internal/httplog", "internal/roster", "internal/textfile", "internal/transfer", "internal/words", "openapi", "openapi/volumeops", "store", "store/history", "store/placement", "volume/hostlist", "web", "internal/revocation"}, Tests: []string{"grant", "internal/wait"}},
		{Path: "store", Imports: []string{"internal/transfer", "internal/words", "internal/release", "grant", "identity", "internal/headroom", "internal/hostreport", "internal/imported", "internal/partid", "internal/roster", "store/history", "store/internal/balance", "store/internal/etcd", "store/internal/redundancy", "store/internal/scatter", "store/internal/schema", "store/placement", "store/planner", "volume/hostlist", "internal/revocation"}},
		{Path: "store/internal/scatter", Pure: true},
		{Path: "store/internal/redundancy", Imports: []string{"store/placement"}, Pure: true},
		{Path: "store/internal/balance", Imports: []string{"store/planner"}, Pure: true},
		{Path: "store/internal/etcd", Imports: []string{"identity"}},
		{Path: "store/internal/schema", Imports: []string{"grant", "internal/partid", "internal/roster", "store/planner", "volume/hostlist"}},
		{Path: "internal/apicall", Imports: []string{"internal/fault", "internal/roster", "internal/wait", "openapi"}},
		{Path: "internal/wait"},
		{Path: "internal/fault"},
		{Path: "internal/transfer", Imports: []string{"grant", "internal/bulktls"}},
		{Path: "internal/description", Imports: []string{"openapi"}},
		{Path: "store/history"},
		{Path: "volume/hostlist", Pure: true},
		{Path: "store/planner", Imports: []string{"store/placement"}, Pure: true},
		{Path: "store/placement", Pure: true},
		{Path: "rdmaio/verbs", Imports: []string{"rdmaio", "rdmaio/tcp", "rdmaio/internal/verbs", "rdmaio/card", "pmemlog/format"}},
		{Path: "rdmaio/tcp", Imports: []string{"internal/demand", "internal/rawsock", "rdmaio", "rdmaio/card", "pmemlog/format", "pmemlog/crc32c"}},
		{Path: "rdmaio/rdmaiotest", Imports: []string{"rdmaio", "pmemlog/format"}, Harness: true},
		{Path: "rdmaio", Imports: []string{"pmemlog/format", "rdmaio/card"}},
		{Path: "rdmaio/internal/verbs", Imports: []string{"rdmaio/card"}},
		{Path: "internal/test/softcard", Imports: []string{"rdmaio/card"}, Harness: true},
		{Path: "rdmaio/card"},
		{Path: "pmemlog/pmemtest", Imports: []string{"pmemlog", "pmemlog/crc32c", "pmemlog/media"}, Harness: true},
		{Path: "pmemlog", Imports: []string{"internal/demand", "pmemlog/format", "pmemlog/media", "pmemlog/crc32c"}},
		{Path: "pmemlog/media", Imports: []string{"internal/aio", "pmemlog/format", "pmemlog/persist", "pmemlog/crc32c"}},
		{Path: "pmemlog/persist", Imports: []string{"pmemlog/crc32c"}},
		{Path: "pmemlog/format", Imports: []string{"pmemlog/crc32c"}, Pure: true},
		{Path: "pmemlog/crc32c", Pure: true},
		{Path: "grant"},
		{Path: "internal/words", Imports: []string{"openapi"}},
		{Path: "internal/volumeorder", Imports: []string{"openapi"}},
		{Path: "apiclient", Imports: []string{"openapi/manageops", "openapi", "openapi/volumeops"}},
		{Path: "identity", Imports: []string{"internal/atomicfile", "internal/textfile", "internal/revocation"}},
		{Path: "internal/revocation", Imports: []string{"internal/textfile"}},
		{Path: "internal/httplog"},
		{Path: "internal/qmp"},
		{Path: "internal/settings", Imports: []string{"internal/textfile"}},
		{Path: "internal/atomicfile"},
		{Path: "internal/textfile", Pure: true},
		{Path: "openapi/manageops", Imports: []string{"openapi"}},
		{Path: "openapi/volumeops", Imports: []string{"openapi"}},
		{Path: "openapi"},
		{Path: "web", Tests: []string{"internal/release"}},
		{Path: "internal/test/e2e", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/etcd", Harness: true},
		{Path: "internal/test/e2e/backups", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/clients", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/clusters", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/commands", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/copies", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/csidriver", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/faults", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/figures", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/hypervisors", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/logs", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/manual", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/publications", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/releases", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/restores", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/e2e/volumes", Imports: []string{Everything}, Harness: true},
		{Path: "internal/test/nbdload", Harness: true},
		{Path: "internal/test/e2e/systemd", Tests: []string{"internal/subprocess"}, Harness: true},
		{Path: "internal/test/e2e/kubernetes", Tests: []string{"internal/release", "internal/subprocess", "openapi"}, Harness: true},
		{Path: "internal/test/lab", Imports: []string{"internal/subprocess", "internal/test/await"}, Harness: true},
		{Path: "internal/test/disktest", Harness: true},
		{Path: "internal/test/vmtest", Tests: []string{"openapi", "volume/nbd"}, Harness: true},
		{Path: "internal/test/fleet", Imports: []string{"internal/subprocess"}, Harness: true},
		{Path: "internal/test/miniotest", Imports: []string{"internal/subprocess", "internal/test/testport"}, Harness: true},
		{Path: "internal/subprocess"},
		{Path: "internal/test/await", Harness: true},
		{Path: "internal/test/lint", Harness: true},
		{Path: "internal/test/mutate", Imports: []string{"internal/test/testseed"}, Harness: true},
		{Path: "internal/test/testport", Harness: true},
		{Path: "internal/test/testseed", Harness: true},
		{Path: "internal/aio/aiotest", Imports: []string{"internal/aio", "internal/test/disk"}, Harness: true},
		{Path: "internal/test/disk", Harness: true},
		{Path: "internal/test/latewrites", Harness: true},
		{Path: "internal/test/faultproxy", Harness: true},
		{Path: "internal/test/golden", Harness: true},
		{Path: "internal/burst"},
		{Path: "internal/roster"},
		{Path: "internal/bulktls", Imports: []string{"internal/rawsock"}},
		{Path: "internal/hostreport", Pure: true},
		{Path: "internal/rawsock"},
		{Path: "internal/aio"},
		{Path: "internal/demand"},
		{Path: "volume/internal/idle"},
		{Path: "volume/internal/diskimage"},
		{Path: "internal/partid"},
		{Path: "internal/headroom", Pure: true},
		{Path: "internal/imported"},
		{Path: "internal/release"},
		{Path: "internal/test/browser", Harness: true},
		{Path: "internal/test/passed/passed", Imports: []string{"internal/test/passed"}, Harness: true},
		{Path: "internal/test/passed", Harness: true},
	}
}
