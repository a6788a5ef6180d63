package timeline

import "testing"

func TestNewestWholeMoment(t *testing.T) {
	t.Parallel()
	const x, y = "a1 partners=y", "a1 partners=x"
	for name, c := range map[string]struct {
		x, y         string
		wantX, wantY int
	}{
		"both have it":            {x + "; a2 partners=y", y + "; a2 partners=x", 1, 1},
		"a late disk":             {x + "; a2 partners=y", y, 0, 0},
		"a deleted disk":          {x + "; a2", y, 1, 0},
		"a new disk":              {"a1; a2 partners=y", "a2 partners=x", 1, 0},
		"no common moment":        {x, "a2 partners=x", -1, -1},
		"one name at two sites":   {x, "b1 partners=x", -1, -1},
		"one name of two moments": {x + " moment=m", y + " moment=n", -1, -1},
		"a moment of two names":   {x + " moment=m", "a2 partners=x moment=m", 0, 0},
		"an unknown partner":      {"a1 partners=z", "a2", 0, 0},
		"a partner's partner":     {x, y + ",empty", -1, -1},
		"a switch of 0.12.0":      {x + "; a2:demoted partners=y", y + "; a3:demoted partners=x", 1, 1},
		"half of it":              {x + "; a2:demoted partners=y", y, 0, 0},
		"half of its promotion":   {"a2:demoted partners=y; b4:promoted partners=y", "a3:demoted partners=x", 0, 0},
		"two whole switches":      {"a2:demoted partners=y moment=m", "a3:demoted partners=x moment=n", -1, -1},
		"an earlier switch":       {"a2:demoted partners=y; b4 partners=y", "a3:demoted partners=x", -1, -1},
	} {
		var disks Disks
		disks.Add("x", seriesOf(c.x).Points())
		disks.Add("y", seriesOf(c.y).Points())
		disks.Add("empty", nil)
		if x, y := disks.Newest("x"), disks.Newest("y"); x != c.wantX || y != c.wantY {
			t.Errorf("%s: got %d and %d, want %d and %d", name, x, y, c.wantX, c.wantY)
		}
	}
}
