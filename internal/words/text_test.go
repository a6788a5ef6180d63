package words

import "testing"

func TestListed(t *testing.T) {
	t.Parallel()
	for want, in := range map[string][]string{"": nil, "d1": {"d1"}, "d1 and d2": {"d1", "d2"}, "d1, d2 and d3": {"d1", "d2", "d3"}} {
		if got := List(in); got != want {
			t.Errorf("%v: %q", in, got)
		}
	}
}

func TestShellWord(t *testing.T) {
	t.Parallel()
	for in, want := range map[string]string{
		"/usr/bin/graven": "/usr/bin/graven", "zone=z1": "zone=z1", "": "''", "a b": "'a b'", "it's": `'it'\''s'`, "$HOME": "'$HOME'",
	} {
		if got := Shell(in); got != want {
			t.Errorf("shellWord(%q) = %s, want %s", in, got, want)
		}
	}
}
