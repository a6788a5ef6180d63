package mutate

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// Each run lacks its rule and no other, and only a change outside of functions takes a build of its own.
func TestProgram(t *testing.T) {
	if testing.Short() {
		t.Skip("builds tests")
	}
	t.Chdir("testdata/subject")
	put, add := Patch{"subject.go", "items...)", "items[1:]...)"}, Patch{"subject.go", "total += more", "total -= more"}
	p := Build(t, ".", []Mutation{
		{"put", []Patch{put}},
		{"add", []Patch{add}},
		{`"both"`, []Patch{put, add}},
		{"factor", []Patch{put, {"subject.go", "factor = 2", "factor = 3"}}},
	})
	for rule, want := range map[string]string{"": "112", "put": "102", "add": "-108", `"both"`: "-98", "factor": "103"} {
		out, err := p.Without(t, rule)().CombinedOutput()
		if got, _, _ := strings.Cut(string(out), "\n"); err != nil || got != want {
			t.Errorf("without %q: %s, %v; want %s", rule, out, err, want)
		}
	}
	if got := slices.Collect(maps.Keys(p.apart)); !slices.Equal(got, []string{"factor"}) {
		t.Errorf("%q are built apart", got)
	}
}
