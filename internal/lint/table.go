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
// up is a sign that something lives in the wrong place.
func Table() []Package {
	return []Package{
		{Path: "cmd/graven", Imports: []string{Everything}},
		{
			Path: ".", Imports: []string{
				"apiclient", "identity", "openapi", "pmemlog/format", "rdmaio/tcp", "rdmaio/verbs", "replog", "replog/control", "settings", "textfile",
			}, Tests: []string{"agent", "server", "store"},
		},
		{Path: "internal/bench", Imports: []string{
			"openapi", "pmemlog", "pmemlog/format", "replog", "server", "store", "internal/subprocess", "volume/objects",
		}},
		{Path: "internal/soak", Imports: []string{
			"openapi", "pmemlog", "pmemlog/format", "replog", "replog/control", "internal/fleet", "apiclient",
		}, Harness: true},
		{Path: "agent", Imports: []string{
			"openapi", "rdmaio", "rdmaio/tcp", "rdmaio/verbs", "rdmaio/card", "pmemlog", "pmemlog/format", "pmemlog/media", "replog", "replog/control", "grant", "apiclient", "httplog", "volume/copies",
		}, Tests: []string{"server", "store", "placement", "identity"}},
		{Path: "internal/adoption", Imports: []string{"internal/description", "openapi", "volume/copies", "volume/format", "volume/objects"}},
		{Path: "csi", Imports: []string{"openapi"}},
		{Path: "volume/kernel", Imports: []string{"volume/nbd"}},
		{Path: "volume/control", Imports: []string{"apiclient", "hostlist", "openapi", "volume", "volume/format", "volume/mirror", "volume/serving"}},
		{Path: "volume/serving", Imports: []string{"hostlist", "volume/nbd", "volume/relay"}, Tests: []string{"rdmaio/tcp"}},
		{Path: "volume/relay", Imports: []string{"grant", "httplog"}, Tests: []string{"rdmaio/tcp"}},
		{
			Path: "volume/sim", Imports: []string{"volume", "volume/copies", "volume/copyset", "volume/format", "volume/mirror", "volume/move", "volume/objects", "pmemlog/format"}, Harness: true,
		},
		{Path: "volume", Imports: []string{"replog", "pmemlog/format", "volume/format", "volume/internal/needs", "volume/internal/reserve", "volume/layout", "volume/objects"}, Tests: []string{"volume/internal/scope"}},
		{Path: "volume/move", Imports: []string{"volume/format", "volume/internal/needs", "volume/internal/reserve", "volume/objects"}},
		{Path: "volume/mirror", Imports: []string{"volume/copies", "volume/copyset", "volume/format", "volume/internal/needs", "volume/internal/reserve", "volume/objects"}},
		{Path: "volume/copyset", Imports: []string{"volume/format"}, Pure: true},
		{Path: "volume/copies", Imports: []string{"grant", "volume/format", "volume/internal/needs", "volume/internal/reserve", "volume/internal/scope", "volume/objects"}, Tests: []string{"volume/layout"}},
		{Path: "volume/internal/reserve", Imports: []string{"internal/headroom", "volume/format", "volume/objects"}},
		{Path: "volume/internal/needs", Imports: []string{"volume/format", "volume/layout", "volume/objects"}},
		{Path: "volume/internal/scope", Imports: []string{"volume/format", "volume/layout", "volume/objects"}},
		{Path: "volume/layout", Imports: []string{"volume/format"}, Pure: true},
		{Path: "volume/format", Imports: []string{"pmemlog/crc32c"}, Pure: true},
		{Path: "volume/objects", Imports: []string{"textfile"}},
		{Path: "volume/nbd"},
		{Path: "volume/rbddiff", Pure: true},
		{Path: "replog/control", Imports: []string{"apiclient", "openapi", "replog", "replog/core", "pmemlog/format"}},
		{
			Path: "replog", Imports: []string{"rdmaio/card", "rdmaio", "rdmaio/tcp", "rdmaio/verbs", "pmemlog/format", "replog/core"},
			Tests: []string{"pmemlog"},
		},
		{Path: "replog/sim", Imports: []string{"replog/core", "pmemlog", "pmemlog/format", "pmemlog/pmemtest"}, Harness: true},
		{Path: "replog/core", Imports: []string{"pmemlog/format"}, Pure: true},
		{Path: "server", Imports: []string{"openapi", "store", "history", "hostlist", "placement", "identity", "web", "textfile", "httplog", "internal/description"}, Tests: []string{"grant"}},
		{Path: "store", Imports: []string{"history", "hostlist", "internal/headroom", "internal/imported", "placement", "planner", "grant", "identity"}},
		{Path: "internal/description", Imports: []string{"openapi"}},
		{Path: "history"},
		{Path: "hostlist", Pure: true},
		{Path: "planner", Imports: []string{"placement"}, Pure: true},
		{Path: "placement", Pure: true},
		{Path: "rdmaio/verbs", Imports: []string{"rdmaio", "rdmaio/tcp", "rdmaio/internal/verbs", "rdmaio/card", "pmemlog/format"}},
		{Path: "rdmaio/tcp", Imports: []string{"internal/demand", "rdmaio", "rdmaio/card", "pmemlog/format", "pmemlog/crc32c"}},
		{Path: "rdmaio/rdmaiotest", Imports: []string{"rdmaio", "pmemlog/format"}, Harness: true},
		{Path: "rdmaio", Imports: []string{"pmemlog/format", "rdmaio/card"}},
		{Path: "rdmaio/internal/verbs", Imports: []string{"rdmaio/card"}},
		{Path: "internal/softcard", Imports: []string{"rdmaio/card"}, Harness: true},
		{Path: "rdmaio/card"},
		{Path: "pmemlog/pmemtest", Imports: []string{"pmemlog", "pmemlog/crc32c"}, Harness: true},
		{Path: "pmemlog", Imports: []string{"internal/demand", "pmemlog/format", "pmemlog/media", "pmemlog/crc32c"}},
		{Path: "pmemlog/media", Imports: []string{"pmemlog/format", "pmemlog/persist", "pmemlog/crc32c"}},
		{Path: "pmemlog/persist", Imports: []string{"pmemlog/crc32c"}},
		{Path: "pmemlog/format", Imports: []string{"pmemlog/crc32c"}, Pure: true},
		{Path: "pmemlog/crc32c", Pure: true},
		{Path: "grant"},
		{Path: "apiclient", Imports: []string{"openapi"}},
		{Path: "identity", Imports: []string{"textfile"}},
		{Path: "httplog"},
		{Path: "settings", Imports: []string{"textfile"}},
		{Path: "textfile", Pure: true},
		{Path: "openapi"},
		{Path: "web"},
		{Path: "internal/disktest", Harness: true},
		{Path: "internal/vmtest", Harness: true},
		{Path: "internal/fleet", Imports: []string{"internal/subprocess"}, Harness: true},
		{Path: "internal/miniotest", Imports: []string{"internal/subprocess", "internal/testport"}, Harness: true},
		{Path: "internal/subprocess"},
		{Path: "internal/lint", Harness: true},
		{Path: "internal/mutate", Imports: []string{"internal/testseed"}, Harness: true},
		{Path: "internal/testport", Harness: true},
		{Path: "internal/testseed", Harness: true},
		{Path: "internal/disk", Harness: true},
		{Path: "internal/faultproxy", Harness: true},
		{Path: "internal/golden", Harness: true},
		{Path: "internal/demand"},
		{Path: "internal/diskimage"},
		{Path: "internal/headroom", Pure: true},
		{Path: "internal/imported"},
		{Path: "internal/release"},
		{Path: "internal/browser", Harness: true},
		{Path: "internal/passed/passed", Imports: []string{"internal/passed"}, Harness: true},
		{Path: "internal/passed", Harness: true},
	}
}
