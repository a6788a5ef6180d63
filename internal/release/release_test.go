package release

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// parts returns a version's major, minor and patch number.
func parts(t *testing.T, version string) []int {
	t.Helper()
	var major, minor, patch int
	if _, err := fmt.Sscanf(version, "%d.%d.%d", &major, &minor, &patch); err != nil || fmt.Sprintf("%d.%d.%d", major, minor, patch) != version {
		t.Fatalf("%q is not a version such as 1.2.3", version)
	}
	return []int{major, minor, patch}
}

func TestList(t *testing.T) {
	t.Parallel()
	all := All()
	for i, r := range all[:len(all)-1] {
		if !regexp.MustCompile(`^[0-9a-f]{7}$`).MatchString(r.Commit) {
			t.Errorf("release %s has the commit %q, want 7 hexadecimal digits", r.Version, r.Commit)
		}
		if next := all[i+1].Version; slices.Compare(parts(t, r.Version), parts(t, next)) >= 0 {
			t.Errorf("%s follows %s, but is not higher", next, r.Version)
		}
	}
	if this := all[len(all)-1]; this.Commit != "" {
		t.Errorf("%s is released: add a line with the next version", this.Version)
	}
}

func TestChangelogHasTheLastTwoVersions(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../CHANGELOG.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, version := range []string{Last().Version, Version()} {
		if !strings.Contains(string(text), "\n## "+version+"\n") {
			t.Errorf("CHANGELOG.md has no section for %s", version)
		}
	}
}

func TestNumber(t *testing.T) {
	t.Parallel()
	for reported, want := range map[string]string{
		"0718df5":                            "0.5.0",
		"0718df5a1":                          "0.5.0",
		"v0.0.0-20261226075625-0718df5a1b2c": "0.5.0",
		"0718df5-dirty":                      "0718df5-dirty",
		"abcdef0":                            "abcdef0",
		"0.7.0+12.g0718df5":                  "0.7.0+12.g0718df5",
		"unknown":                            "unknown",
		"":                                   "",
	} {
		if got := Number(reported); got != want {
			t.Errorf("Number(%q) = %q, want %q", reported, got, want)
		}
	}
}

func TestIsBefore(t *testing.T) {
	t.Parallel()
	for reported, want := range map[string]bool{
		"0.9.0": true, "v0.9.0": true, "0.9.0+1250.g826dd26": true, "e025f02": true,
		"0.10.0": false, "0.10.0+1900.g6629a54": false, Version(): false, "99.0.0": false, "": false,
	} {
		if got := IsBefore(reported, "0.10.0"); got != want {
			t.Errorf("%q is before 0.10.0: got %v, want %v", reported, got, want)
		}
	}
}
