package revocation

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/files/textfile"
)

// Ending follows the name of the file of authorities in the name of the list.
const Ending = ".revoked"

// FileOf returns the name of the list that belongs to a file of authorities.
func FileOf(authorities string) string { return authorities + Ending }

// MaxBytes is the size of the largest file that programs read.
const MaxBytes = 1 << 20

// The kinds besides the roles.
const (
	KindServer = "server" // a certificate without a role
	KindHost   = "host"   // the key of a host of `graven cluster`
	KindToken  = "token"
)

// Entry is a revocation.
//
// With SHA256, it revokes the token with that hash, or all certificates that have that key or name it
// as their host's key. The other fields are then for information.
//
// Without SHA256, it revokes the certificates with this Name that were issued before At. A Kind limits
// it to the certificates of that kind that name no host: the next host of that name is never affected.
type Entry struct {
	Kind   string    `json:"kind,omitempty"`
	Name   string    `json:"name,omitempty"`
	At     time.Time `json:"revoked_at"`
	SHA256 string    `json:"sha256,omitempty"`
}

// subject is what an entry revokes.
type subject struct{ sha256, kind, name string }

func (e Entry) subject() subject {
	if e.SHA256 != "" {
		return subject{sha256: e.SHA256}
	}
	return subject{kind: e.Kind, name: e.Name}
}

// replaces orders the entries of one subject: a key keeps its first revocation, and a name its last.
func (e Entry) replaces(old Entry) bool {
	if e.SHA256 == "" {
		return e.At.After(old.At)
	}
	return compare(e, old) < 0
}

func compare(a, b Entry) int {
	return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.SHA256, b.SHA256))
}

// List is a set of entries. The zero value is empty.
type List struct{ entries map[subject]Entry }

// With returns the list with further entries. It skips those that name nothing.
func (l List) With(more ...Entry) List {
	all := map[subject]Entry{}
	maps.Copy(all, l.entries)
	for _, e := range more {
		e.At = e.At.UTC().Truncate(time.Second)
		if old, ok := all[e.subject()]; e.Name+e.SHA256 != "" && (!ok || e.replaces(old)) {
			all[e.subject()] = e
		}
	}
	return List{all}
}

// Entries returns the entries, the oldest first.
func (l List) Entries() []Entry { return slices.SortedFunc(maps.Values(l.entries), compare) }

// Has reports whether the key or the token with this hash is revoked.
func (l List) Has(sha256 string) bool {
	_, ok := l.entries[subject{sha256: sha256}]
	return ok
}

// Find returns an entry that revokes a certificate.
func (l List) Find(h Holder) (Entry, bool) {
	for _, s := range [...]subject{{sha256: h.Key}, {sha256: h.Host}, {name: h.Name}, {kind: h.Kind, name: h.Name}} {
		if e, ok := l.entries[s]; ok && (e.SHA256 != "" || h.Issued.Before(e.At) && (e.Kind == "" || h.Host == "")) {
			return e, true
		}
	}
	return Entry{}, false
}

// Text returns the contents of the list's file.
func (l List) Text() (text []byte) {
	for _, e := range l.Entries() {
		for _, field := range [][2]string{{"kind", e.Kind}, {"name", e.Name}, {"at", e.At.Format(time.RFC3339)}, {"sha256", e.SHA256}} {
			if field[1] != "" {
				text = fmt.Appendf(text, "%s=%s ", field[0], field[1])
			}
		}
		text[len(text)-1] = '\n'
	}
	return text
}

// MarshalText implements encoding.TextMarshaler.
func (l List) MarshalText() ([]byte, error) { return l.Text(), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (l *List) UnmarshalText(text []byte) (err error) {
	*l, err = Parse(text)
	return err
}

// Parse reads a file. With the error of the first invalid line, it also returns all valid lines.
func Parse(text []byte) (_ List, first error) {
	var entries []Entry
	text, first = textfile.Decode(text)
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if e, err := parseEntry(line); err == nil {
			entries = append(entries, e)
		} else if first == nil {
			first = fmt.Errorf("line %d: %w", n, err)
		}
	}
	return List{}.With(entries...), first
}

var (
	hashPattern  = regexp.MustCompile(`^[0-9a-f]{64}$`)
	valuePattern = regexp.MustCompile(`^[!-~]{1,128}$`)
)

func parseEntry(line string) (e Entry, err error) {
	var at string
	fields := map[string]*string{"kind": &e.Kind, "name": &e.Name, "at": &at, "sha256": &e.SHA256}
	for field := range strings.FieldsSeq(line) {
		key, value, _ := strings.Cut(field, "=")
		to := fields[key]
		if to == nil || *to != "" || !valuePattern.MatchString(value) {
			return e, fmt.Errorf("%.100q must be kind=, name=, at= or sha256= with a value, each at most once", field)
		}
		*to = value
	}
	e.SHA256 = strings.ToLower(e.SHA256)
	switch e.At, err = time.Parse(time.RFC3339, at); {
	case err != nil || !strings.HasSuffix(at, "Z"):
		return e, fmt.Errorf("at=%q must be a time such as 2027-01-02T15:04:05Z", at)
	case e.SHA256 == "" && e.Name == "":
		return e, errors.New("name= or sha256= is missing")
	case e.SHA256 != "" && !hashPattern.MatchString(e.SHA256):
		return e, fmt.Errorf("sha256=%q must be 64 hexadecimal digits", e.SHA256)
	}
	return e, nil
}
