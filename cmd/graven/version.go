package main

import (
	"regexp"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/spf13/cobra"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

func thisBuild() ui.Build {
	return ui.Build{
		Version: version, Commit: commit, Date: date,
		Go: runtime.Version(), OS: runtime.GOOS, Arch: runtime.GOARCH,
	}
}

// unstamped is the value of variables that the linker has not set.
const unstamped = "unknown"

// ofCommit is a version that `go install` made of a commit: its time and hash.
var ofCommit = regexp.MustCompile(`[-.]([0-9]{14})-([0-9a-f]{12})(?:\+[a-z]+)?$`)

// stamped sets the commit and its date if the linker has not set them, as with `go install`.
func stamped(info *debug.BuildInfo, commit, date string) (string, string) {
	fill := func(to *string, with string) {
		if *to == unstamped && with != "" {
			*to = with
		}
	}
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			fill(&commit, s.Value)
		case "vcs.time":
			fill(&date, s.Value)
		}
	}
	if m := ofCommit.FindStringSubmatch(info.Main.Version); m != nil {
		if at, err := time.Parse("20060102150405", m[1]); err == nil {
			fill(&date, at.Format(time.RFC3339))
		}
		fill(&commit, m[2])
	}
	return commit, date
}

func newVersion(a *ui.App) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Show the version of this program",
		Example: `  graven version
  graven version -o json`,
		Args: ui.Exactly(),
		RunE: func(*cobra.Command, []string) error {
			b := thisBuild()
			return a.ShowValue(b, func(t *ui.Table) { t.Row(b.String()) })
		},
	}
}
