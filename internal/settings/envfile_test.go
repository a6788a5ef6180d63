package settings

import (
	"slices"
	"strings"
	"testing"
)

func TestEnvironmentFile(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		"":                                nil,
		"A=1\nB=x=y\nA=":                  {"A=1", "B=x=y", "A="},
		"  A = 1 2 \r\nB=2\r\n":           {"A=1 2", "B=2"},
		"\ufeffA=1":                       {"A=1"},
		"#A=1\n ; B=2\nC\n=4\nexport D=5": nil,
		"A=1 # no comment":                {"A=1 # no comment"},
		"A=\"1 \"\nB='2'\nC=\"\nD=\"4'":   {"A=1 ", "B=2", "C=\"", "D=\"4'"},
		"A=1,\\\n2\nB=3,\\\r\n4\r\n":      {"A=1,2", "B=3,4"},
	} {
		if got, err := EnvironmentFile([]byte(text)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q and %v, want %q", text, got, err, want)
		}
	}
}

// Whatever the file has, a process can be started with the variables.
func FuzzEnvironmentFile(f *testing.F) {
	for _, seed := range []string{"A=1\nB='2'", "A=\"", "A=1\\\n2", "=\x00", "\xff\xfeA\x00=\x001\x00"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		environ, _ := EnvironmentFile(b)
		for _, v := range environ {
			if strings.Index(v, "=") < 1 || strings.ContainsAny(v, "\x00\n") {
				t.Errorf("%q sets %q", b, v)
			}
		}
	})
}
