package revocation

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func key(digit string) string { return strings.Repeat(digit, 64) }

func at(second int64) time.Time { return time.Unix(second, 0).UTC() }

func TestFind(t *testing.T) {
	t.Parallel()
	l := List{}.With(
		Entry{Kind: KindHost, Name: "h2", At: at(10), SHA256: key("a")},
		Entry{Kind: "daemon", Name: "h2", At: at(10)},
		Entry{Name: "alice", At: at(10)},
		Entry{At: at(10)},
	)
	for h, want := range map[Holder]bool{
		{Key: key("a"), Issued: at(99)}:                               true,
		{Key: key("b"), Host: key("a"), Issued: at(99)}:               true,
		{Kind: "daemon", Name: "h2", Issued: at(9)}:                   true,
		{Kind: "daemon", Name: "h2", Issued: at(10)}:                  false,
		{Kind: "daemon", Name: "h2", Issued: at(9), Host: key("b")}:   false,
		{Kind: "client", Name: "h2", Issued: at(9)}:                   false,
		{Kind: "admin", Name: "alice", Issued: at(9), Host: key("b")}: true,
		{Kind: "admin", Name: "alice", Issued: at(10)}:                false,
		{}: false,
	} {
		if _, got := l.Find(ParseHolder(h.String())); got != want {
			t.Errorf("%s: revoked is %v", h, got)
		}
	}
}

func TestMergeInAnyOrder(t *testing.T) {
	t.Parallel()
	all := []Entry{{At: at(1), SHA256: key("a")}, {Name: "a", At: at(2)}, {Name: "a", At: at(1)}, {Name: "b", At: at(2), SHA256: key("a")}}
	want := slices.Clone(all[:2])
	for range 2 {
		if got := (List{}).With(all...).With(all...).Entries(); !slices.Equal(got, want) {
			t.Errorf("%v gives %v", all, got)
		}
		slices.Reverse(all)
	}
}

func TestInvalidLineIsNamed(t *testing.T) {
	t.Parallel()
	const when = " at=2027-01-02T15:04:05Z"
	for _, line := range []string{"alice", "name=a", when, "name=a name=b" + when, "sha256=ab" + when, "name=" + when, "name=a role=b" + when} {
		l, err := Parse([]byte("\ufeff# comment\r\n" + line + "\r\nname=b" + when))
		if err == nil || !strings.HasPrefix(err.Error(), "line 2: ") || len(l.Entries()) != 1 {
			t.Errorf("%q: %v, %v", line, l.Entries(), err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("kind=admin name=alice at=2027-01-02T15:04:05.5Z sha256=" + key("A") + "\nname=b at=2027-01-02T15:04:05Z")
	f.Add(key("a") + ",,17,admin,alice,more")
	f.Fuzz(func(t *testing.T, text string) {
		l, _ := Parse([]byte(text))
		if again, err := Parse(l.Text()); err != nil || !slices.Equal(again.Entries(), l.Entries()) {
			t.Errorf("%q is read as %q, %v", l.Text(), again.Text(), err)
		}
		if h := ParseHolder(text); ParseHolder(h.String()) != h {
			t.Errorf("the holder %s changes", h)
		}
	})
}
