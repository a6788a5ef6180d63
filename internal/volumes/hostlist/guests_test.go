package hostlist

import "testing"

func TestUser(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rule    string
		list    List
		crashed string
		seen    Sight
		host    string
		want    Use
	}{
		{"a gateway was stopped without clients", list("a! last=a"), "", Unseen, "", Unused},
		{"the target of a migration", list("a! b! last=a"), "", Ended, "b", Migrating},
		{"also when the source is released", list("a! b! last=a").Release("a"), "", Unseen, "b", Waiting},
		{"unless the target's gateway has had the log since", list("a! b! last=b").Release("a"), "", Unseen, "", Unused},
		{"a migration has failed", list("a! b! last=a").Release("b"), "", Unseen, "", Unused},
		{"a gateway was stopped under clients", list("a").Keep("a"), "", Unseen, "a", Waiting},
		{"on a pinned host, too", list("a!").Keep("a"), "", Unseen, "a", Waiting},
		{"they have ended since", list("a*"), "a", Ended, "", Unused},
		{"a gateway has not told of its clients", list("a!"), "", Running, "a", Waiting},
		{"a gateway has crashed", list("a"), "a", Unseen, "a", Unknown},
		{"its host was released", list("a*").Release("a"), "a", Running, "", Unused},
		{"or the volume was taken from it", list("a*").TakeOver(entry("b!")), "a", Unseen, "", Unused},
	} {
		if host, use := c.list.User(c.crashed, func(Entry) Sight { return c.seen }); host != c.host || use != c.want {
			t.Errorf("%s: %q, %d; want %q, %d", c.rule, host, use, c.host, c.want)
		}
	}
}
