package release

import (
	_ "embed"
	"regexp"
	"slices"
	"strings"
)

//go:embed releases.txt
var list string

// Release is a line of releases.txt.
type Release struct {
	Version string // such as 0.12.0
	Commit  string // abbreviated; "" for the version of this source
}

// All returns the releases, oldest first, followed by the version of this source.
func All() []Release {
	var all []Release
	for line := range strings.Lines(list) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			version, commit, _ := strings.Cut(line, " ")
			all = append(all, Release{version, commit})
		}
	}
	return all
}

// Version returns the version of this source.
func Version() string {
	all := All()
	return all[len(all)-1].Version
}

// Last returns the newest release before this source.
func Last() Release {
	all := All()
	return all[len(all)-2]
}

// IsBefore reports whether a process has reported the version of a release before the given release. A gate names the
// release that brought its feature, because "before this source" changes its meaning with each release.
func IsBefore(reported, version string) bool {
	number := strings.TrimPrefix(Number(reported), "v")
	if end := strings.IndexAny(number, "+-"); end >= 0 {
		number = number[:end]
	}
	at := func(version string) int {
		return slices.IndexFunc(All(), func(r Release) bool { return r.Version == version })
	}
	return at(number) >= 0 && at(number) < at(version)
}

// byCommit matches the versions that the first releases have left in stored records: as a commit if make built them, or
// as Go's pseudo-version of a commit.
var byCommit = regexp.MustCompile(`^(?:v0\.0\.0-[0-9]{14}-)?([0-9a-f]{7,40})$`)

// Number returns the release number for the version that a process has reported, if the process
// reported the commit of a release. It returns any other version unchanged.
func Number(reported string) string {
	if m := byCommit.FindStringSubmatch(reported); m != nil {
		for _, r := range All() {
			if r.Commit != "" && strings.HasPrefix(m[1], r.Commit) {
				return r.Version
			}
		}
	}
	return reported
}
