package words

import "testing"

func TestClipSplitsNoCharacter(t *testing.T) {
	for n, want := range map[int][2]string{
		0: {"", ""}, 2: {"a", "a"}, 3: {"aä", "…"}, 5: {"aäö", "a…"}, 6: {"aäö", "aä…"}, 7: {"aäöü", "aäöü"},
	} {
		if got := [2]string{Clip("aäöü", n), Abridge("aäöü", n)}; got != want {
			t.Errorf("%d bytes: got %q, want %q", n, got, want)
		}
	}
}
