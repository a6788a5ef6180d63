package hostlist

import (
	"errors"
	"strings"
	"testing"
)

// list reads entries such as "a! b": hosts whose entries have the host's name as their ID. A ! means pinned, a * kept, a ' another ID.
func list(text string) (l List) {
	for word := range strings.FieldsSeq(text) {
		if last, ok := strings.CutPrefix(word, "last="); ok {
			l.Last = last
			continue
		}
		l.Entries = append(l.Entries, Entry{ID: strings.Trim(word, "!*"), Host: word[:1], Pinned: strings.Contains(word, "!"), Kept: strings.Contains(word, "*")})
	}
	return l
}

func entry(text string) Entry { return list(text).Entries[0] }

func on(host string) Now { return Now{Writer: host, Gateway: true} }

func second(now Now) Now { now.Second = true; return now }

type change func(List) (List, error)

func TestChanges(t *testing.T) {
	t.Parallel()
	join := func(e string, now Now) change { return func(l List) (List, error) { return l.Join(entry(e), now) } }
	enter := func(e string, now Now, wanted bool, replaces string) change {
		return func(l List) (List, error) { return l.Enter(entry(e), now, wanted, replaces) }
	}
	takeOver := func(e string) change { return func(l List) (List, error) { return l.TakeOver(entry(e)), nil } }
	release := func(id string) change { return func(l List) (List, error) { return l.Release(id), nil } }
	keep := func(id string) change { return func(l List) (List, error) { return l.Keep(id), nil } }
	older := func(host string, takeover bool) change {
		return func(l List) (List, error) { return l.OpenUnlisted(host, takeover) }
	}
	for _, c := range []struct {
		rule, before string
		do           change
		after        string // or the text of the error
		err          error
	}{
		{"a host joins at the end", "a", join("b!", on("a")), "a b!", nil},
		{"a repeated request changes nothing", "b!", join("b!", on("b")), "b!", nil},
		{"each join has a new entry", "a b!", join("b'!", second(on("a"))), "a b'!", nil},
		{"a guest that has only read can come back", "a b!", join("a'!", second(on("a"))), "b! a'!", nil},
		{"a third host is refused", "a b!", join("c!", second(on("a"))), "from host a to b", ErrOtherHost},
		{"also by a second that has the log", "a b!", join("c!", on("b")), "from host a to b", ErrOtherHost},
		{"a second without a gateway is replaced", "a b!", join("c!", on("a")), "a c!", nil},
		{"no gateway is no source", "a!", join("b!", Now{}), "no gateway", ErrNoSource},
		{"nor is a command", "a!", join("b!", Now{Writer: "a"}), "no gateway", ErrNoSource},
		{"nor a gateway that is not listed", "", join("b!", on("a")), "has just lost", ErrNoSource},
		{"a host does not join itself", "a", join("a'!", on("a")), "on host a already", ErrNoSource},

		{"a takeover removes all others", "a! b! last=a", takeOver("c!"), "c! last=a", nil},
		{"it has a new entry", "a! b!", takeOver("a'!"), "a'!", nil},
		{"a gateway's leaves a pin alone", "a! b!", takeOver("b'"), "b!", nil},

		{"a gateway enters an empty list", "last=b", enter("a", Now{}, false, ""), "a last=b", nil},
		{"not while another host has the log", "", enter("a", on("b"), true, ""), "it is on host b", ErrOtherHost},
		{"or a command", "", enter("a", Now{Writer: "b"}, true, ""), "a command on host b", ErrOtherHost},
		{"a join that it has not seen stays", "a b!", enter("b'", second(on("a")), true, ""), "a b!", nil},
		{"a client brings a volume that nobody uses", "a", enter("b", Now{}, true, ""), "b", nil},
		{"a gateway without one does not", "a", enter("b", Now{}, false, ""), "on host a", ErrOtherHost},
		{"nor while a gateway has it", "a", enter("b", on("a"), true, ""), "on host a", ErrOtherHost},
		{"nor while clients wait for one", "a*", enter("b", Now{}, true, ""), "on host a", ErrOtherHost},
		{"nor if it is pinned", "a!", enter("b!", Now{}, true, ""), "on host a", ErrOtherHost},
		{"nor during a migration", "a c!", enter("b!", Now{}, true, ""), "on host a", ErrOtherHost},
		{"after a restore, a gateway without a client waits", "", enter("a", Now{Former: list("b a")}, false, ""), "on host b", ErrOtherHost},
		{"unless its host was the first", "", enter("a", Now{Former: list("a")}, false, ""), "a", nil},
		{"a client does not", "", enter("a", Now{Former: list("b")}, true, ""), "a", nil},
		{"a command pins its own host", "a", enter("a'!", on("a"), true, ""), "a'!", nil},
		{"after a takeover, the old lease does not count", "a!", enter("a'!", on("b"), true, ""), "a'!", nil},
		{"not if the guest may be on the second", "a! b!", enter("a'!", second(Now{}), true, ""), "on host b", ErrOtherHost},
		{"a second without a gateway does not count", "a! b!", enter("a'!", Now{}, true, ""), "a'!", nil},
		{"the second does not start a guest", "a! b!", enter("b'!", Now{}, true, ""), "on host a", ErrOtherHost},

		{"a release removes its entry", "a! b! last=a", release("a"), "b!* last=a", nil},
		{"a late one nothing", "a! b'!", release("b"), "a! b'!", nil},
		{"clients keep an entry", "a", keep("a"), "a*", nil},

		{"an unlisted gateway empties a list of gateways", "a last=a", older("b", false), "last=b", nil},
		{"it respects a pin", "a!", older("b", false), "on host a", ErrOtherHost},
		{"and waiting clients", "a*", older("b", false), "on host a", ErrOtherHost},
		{"it is no target of a migration", "a b!", older("b", false), "on host a", ErrOtherHost},
		{"nor a source", "a! b!", older("a", false), "a! last=a", nil},
		{"it can take over", "a!", older("b", true), "last=b", nil},
	} {
		before := list(c.before)
		got, err := c.do(before)
		switch {
		case !errors.Is(err, c.err), err != nil && !strings.Contains(err.Error(), c.after):
			t.Errorf("%s: %v, want %v with %q", c.rule, err, c.err, c.after)
		case err == nil && !got.Equal(list(c.after)):
			t.Errorf("%s: %+v, want %s", c.rule, got, c.after)
		case !before.Equal(list(c.before)):
			t.Errorf("%s: the old list has become %+v", c.rule, before)
		}
	}
}

func TestRenamedHostKeepsItsPlace(t *testing.T) {
	t.Parallel()
	want := list("a! b last=c")
	want.Entries[0].Host = "c"
	if got, err := list("a! b last=a").Enter(entry("c"), on("a"), false, "a"); err != nil || !got.Equal(want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestLeftBehind(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rule, list, writer string
		g                  Gateway // on host a
		want               bool
	}{
		{"another host has the volume", "b last=b", "b", Gateway{Entry: "a"}, true},
		{"or has had it", "last=b", "", Gateway{Entry: "a"}, true},
		{"also if it is back", "a'! last=b", "", Gateway{Entry: "a", Alone: true}, true},
		{"or about to migrate back", "b a'! last=b", "b", Gateway{Entry: "a", Alone: true}, true},
		{"the other has not opened it yet", "b last=a", "", Gateway{Entry: "a", Alone: true}, false},
		{"the second has opened it for reads", "a b last=b", "b", Gateway{Entry: "a", Alone: true}, false},
		{"this is the target", "b a'! last=b", "b", Gateway{Entry: "a"}, false},
		{"it was the target before a restore", "b last=b", "b", Gateway{Entry: "a", Joined: true}, false},
		{"nothing is known after a restore", "", "", Gateway{Entry: "a", Alone: true}, false},
		{"the host had another name", "b last=b", "b", Gateway{Entry: "b", Alone: true}, false},
		{"it has opened the log without an entry", "b last=b", "a", Gateway{}, false},
		{"and another host after that", "b last=b", "b", Gateway{}, true},
		{"a command has changed the disk", "a! last=a", "", Gateway{Entry: "a", Alone: true, Rewritten: true}, true},
		{"but not under a gateway that has the log", "a! last=a", "a", Gateway{Entry: "a", Open: true, Rewritten: true}, false},
	} {
		if c.g.Host = "a"; c.g.LeftBehind(list(c.list), c.writer) != c.want {
			t.Errorf("%s: want %v", c.rule, c.want)
		}
	}
}

func TestOpen(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rule, before, entry string
		writes              bool
		now                 Now
		after               string // "" if it is refused
		fences              bool
	}{
		{"the first takes the log back", "a b!", "a", false, on("b"), "a b! last=a", true},
		{"not from a gateway on its own host", "a", "a", false, on("a"), "a last=a", false},
		{"nor from a command", "a!", "a", true, Now{Writer: "b"}, "a! last=a", false},
		{"the second reads, and stays the second", "a b!", "b", false, on("a"), "a b! last=b", false},
		{"its write removes the first", "a b!", "b", true, on("a"), "b! last=b", true},
		{"that of the first removes nobody", "a b!", "a", true, Now{}, "a b! last=a", false},
		{"the next gateway ends the wait of clients", "a*", "a", false, Now{}, "a last=a", false},
		{"a host that was removed is refused", "b!", "a", true, Now{}, "", false},
		{"an entry that was replaced, too", "a'!", "a", false, Now{}, "", false},
		{"and one that was released", "", "a", false, Now{}, "", false},
	} {
		got, fences, err := list(c.before).Open(c.entry, c.writes, c.now)
		if errors.Is(err, ErrOtherHost) != (c.after == "") || fences != c.fences || err == nil && !got.Equal(list(c.after)) {
			t.Errorf("%s: %+v, fences %v, %v", c.rule, got, fences, err)
		}
	}
}

func TestNext(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rule, list, writer string
		g                  Gateway // on host a
		want               Step
	}{
		{"the first opens without a client", "a b", "b", Gateway{}, OpenLog},
		{"and serves", "a b", "a", Gateway{Open: true, Writes: true}, Serve},
		{"the second reads through the first", "b a", "b", Gateway{Reads: true}, Relay},
		{"its write moves the volume", "b a", "b", Gateway{Writes: true}, MoveHere},
		{"also if it has the log for reads", "b a", "a", Gateway{Open: true, Writes: true}, MoveHere},
		{"until then it confirms its reads", "b a", "a", Gateway{Open: true}, ServeReads},
		{"it opens the log if nobody has it", "b a", "", Gateway{Reads: true}, OpenLog},
		{"or its predecessor", "b a", "a", Gateway{Reads: true}, OpenLog},
		{"but only for a read", "b a", "", Gateway{Used: true}, Wait},
		{"a host that was removed stops", "b last=a", "a", Gateway{Open: true, Used: true}, CloseLog},
		{"one that has opened it without an entry enters", "b last=b", "a", Gateway{Open: true, Entry: "none"}, Enter},
		{"a fenced one does not enter", "last=b", "", Gateway{Open: true, Used: true}, CloseLog},
		{"after a restore, it enters again", "", "", Gateway{Open: true}, Enter},
		{"also after a restart", "", "", Gateway{Used: true}, Enter},
		{"after a release, only for clients", "last=a", "a", Gateway{Open: true, Released: true, Used: true}, Enter},
		{"else it lets go", "last=a", "a", Gateway{Open: true, Released: true}, CloseLog},
		{"after a restore, the second waits for the first", "", "", Gateway{Used: true, Joined: true, Asked: true}, Wait},
		{"also if it has the log", "", "", Gateway{Open: true, Used: true, Joined: true}, CloseLog},
		{"and joins it again", "b", "b", Gateway{Used: true, Joined: true}, JoinAgain},
		{"a new gateway asks", "last=b", "", Gateway{Starting: true}, Enter},
		{"a waiting one only for a client", "", "", Gateway{}, Wait},
		{"then it does", "b", "", Gateway{Asked: true}, Enter},
	} {
		c.g.Host, c.g.Entry = "a", map[string]string{"": "a"}[c.g.Entry]
		if got := c.g.Next(list(c.list), c.writer); got != c.want {
			t.Errorf("%s: step %d, want %d", c.rule, got, c.want)
		}
	}
}
