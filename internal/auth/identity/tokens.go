package identity

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/files/textfile"
)

// TokenPrefix is the prefix of every token that NewToken creates. It makes leaked tokens
// easy to find, for example in source code.
const TokenPrefix = "graven_"

// tokenBytes is the number of random bytes in a token. With that many, a plain hash is
// enough to protect it.
const tokenBytes = 32

// MaxTokens is the maximum number of entries in a token file.
const MaxTokens = 4096

// Entry is a line of a token file: the principal that the token authenticates, and the
// token's hash. Fields have the form KEY=VALUE, and lists are separated by commas:
//
//	name=alice roles=client,viewer groups=team expires=2027-01-02T15:04:05Z sha256=HEX
//
// groups and expires are optional. Empty lines and lines that begin with # are ignored.
type Entry struct {
	Principal Principal // without Via and Key
	Expires   time.Time // in whole seconds; zero: never
	Hash      [sha256.Size]byte
}

// NewToken creates a token and its entry. No file contains the token itself, so a lost
// token can't be recovered.
func NewToken(p Principal, expires time.Time) (token string, e Entry, err error) {
	b := make([]byte, tokenBytes)
	_, _ = rand.Read(b) // It never fails: crypto/rand ends the process instead.
	token = TokenPrefix + base64.RawURLEncoding.EncodeToString(b)
	e = Entry{Principal: p, Expires: expires.UTC().Truncate(time.Second), Hash: sha256.Sum256([]byte(token))}
	if expires.IsZero() {
		e.Expires = time.Time{}
	}
	return token, e, e.check()
}

func (e *Entry) check() error {
	if err := CheckName(e.Principal.Name); err != nil {
		return err
	}
	if len(e.Principal.Roles) == 0 {
		return errors.New("identity: a token needs at least one role: viewer, client, daemon or admin")
	}
	for _, r := range e.Principal.Roles {
		if _, err := ParseRole(string(r)); err != nil {
			return err
		}
	}
	if len(e.Principal.Groups) > MaxGroups {
		return fmt.Errorf("identity: %d groups are too many: the maximum is %d", len(e.Principal.Groups), MaxGroups)
	}
	for _, g := range e.Principal.Groups {
		if err := CheckName(g); err != nil {
			return err
		}
	}
	return nil
}

// String returns the entry's line.
func (e *Entry) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "name=%s roles=%s", e.Principal.Name, strings.Join(texts(e.Principal.Roles), ","))
	if len(e.Principal.Groups) > 0 {
		fmt.Fprintf(&b, " groups=%s", strings.Join(e.Principal.Groups, ","))
	}
	if !e.Expires.IsZero() {
		fmt.Fprintf(&b, " expires=%s", e.Expires.Format(time.RFC3339))
	}
	fmt.Fprintf(&b, " sha256=%s", hex.EncodeToString(e.Hash[:]))
	return b.String()
}

func texts(roles []Role) []string {
	out := make([]string, len(roles))
	for i, r := range roles {
		out[i] = string(r)
	}
	return out
}

// ParseTokens parses a token file. It fails if any line is invalid, so that a typing error
// can't silently revoke or grant rights.
func ParseTokens(text []byte) ([]Entry, error) {
	text, err := textfile.Decode(text)
	if err != nil {
		return nil, err
	}
	var entries []Entry
	seen := map[[sha256.Size]byte]bool{}
	n := 0
	for line := range strings.Lines(string(text)) {
		n++
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		e, err := parseEntry(line)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		if seen[e.Hash] {
			return nil, fmt.Errorf("line %d: the same token is already on an earlier line", n)
		}
		if len(entries) == MaxTokens {
			return nil, fmt.Errorf("line %d: too many tokens: the maximum is %d", n, MaxTokens)
		}
		seen[e.Hash] = true
		entries = append(entries, e)
	}
	return entries, nil
}

func parseEntry(line string) (Entry, error) {
	var e Entry
	seen := map[string]bool{}
	for field := range strings.FieldsSeq(line) {
		key, value, ok := strings.Cut(field, "=")
		if !ok || value == "" {
			return e, fmt.Errorf("%.100q must have the form KEY=VALUE", field)
		}
		if seen[key] {
			return e, fmt.Errorf("field %.100s is given twice", key)
		}
		seen[key] = true
		if err := e.set(key, value); err != nil {
			return e, err
		}
	}
	for _, key := range []string{"name", "roles", "sha256"} {
		if !seen[key] {
			return e, fmt.Errorf("field %s= is missing", key)
		}
	}
	return e, e.check()
}

func (e *Entry) set(key, value string) (err error) {
	switch key {
	case "name":
		e.Principal.Name = value
	case "roles":
		for r := range strings.SplitSeq(value, ",") {
			e.Principal.Roles = append(e.Principal.Roles, Role(r))
		}
	case "groups":
		e.Principal.Groups = strings.Split(value, ",")
	case "expires":
		if e.Expires, err = time.Parse(time.RFC3339, value); err != nil {
			return fmt.Errorf("expires=%.100q must be a time such as 2027-01-02T15:04:05Z", value)
		}
		e.Expires = e.Expires.UTC().Truncate(time.Second)
	case "sha256":
		b, err := hex.DecodeString(value)
		if err != nil || len(b) != sha256.Size {
			return fmt.Errorf("sha256= must be %d hexadecimal digits", 2*sha256.Size)
		}
		e.Hash = [sha256.Size]byte(b)
	default:
		return fmt.Errorf("unknown field %.100q: it must be name, roles, groups, expires or sha256", key)
	}
	return nil
}

// Tokens holds the entries of a token file. The file is read again when it changes. It is
// safe for concurrent use.
type Tokens struct {
	file *watched[[]Entry]
	now  func() time.Time
}

// LoadTokens reads a token file. If log is nil, it uses slog.Default.
func LoadTokens(path string, log *slog.Logger) (*Tokens, error) {
	if log == nil {
		log = slog.Default()
	}
	file, err := watch(path, log, ParseTokens)
	if err != nil {
		return nil, err
	}
	return &Tokens{file: file, now: time.Now}, nil
}

// ClusterTokensName is the token file that `graven cluster` keeps beside the file of the authorities.
const ClusterTokensName = "cluster-tokens"

// LoadClusterTokens is LoadTokens for the file ClusterTokensName, which need not exist yet.
func LoadClusterTokens(f Files, log *slog.Logger) (*Tokens, error) {
	file := &watched[[]Entry]{
		path: filepath.Join(filepath.Dir(f.CA), ClusterTokensName), log: cmp.Or(log, slog.Default()), parse: ParseTokens, optional: true, meanwhile: tokensRefused,
	}
	if err := file.load(); err != nil {
		return nil, err
	}
	return &Tokens{file: file, now: time.Now}, nil
}

// entryOf returns the token's entry, or nil. Its run time does not depend on the token.
func entryOf(entries []Entry, token string) (found *Entry) {
	hash := sha256.Sum256([]byte(token))
	for i := range entries {
		if subtle.ConstantTimeCompare(hash[:], entries[i].Hash[:]) == 1 {
			found = &entries[i]
		}
	}
	return found
}

func (t *Tokens) has(token string) bool { return entryOf(t.file.current().value, token) != nil }

// find returns the token's principal.
func (t *Tokens) find(token string) (Principal, error) {
	file := t.file.current()
	found := entryOf(file.value, token)
	if found == nil && file.stale {
		return Principal{}, tokenInvalid("this server does not know it, and can't use its present token file")
	}
	if found == nil {
		return Principal{}, tokenInvalid("it is not in this server's token file: it was revoked, or belongs to another cluster")
	}
	if !found.Expires.IsZero() && !t.now().Before(found.Expires) {
		return Principal{}, tokenExpired(found.Expires)
	}
	p := found.Principal
	p.Via = ViaToken
	if file.stale && !hasEntry(file.text, found) {
		return Principal{}, &UnconfirmedError{p}
	}
	return p, nil
}

// hasEntry reports whether an invalid file still has an entry, so that a typing error in another
// line does not lock its owner out.
func hasEntry(text []byte, e *Entry) bool {
	want, hash := e.String(), hex.EncodeToString(e.Hash[:])
	text, _ = textfile.Decode(text) // its valid lines count
	for line := range strings.Lines(string(text)) {
		if !strings.Contains(strings.ToLower(line), hash) {
			continue
		}
		if other, err := parseEntry(line); err == nil && other.String() == want {
			return true
		}
	}
	return false
}
