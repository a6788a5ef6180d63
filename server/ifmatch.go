package server

import (
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/gravenio/graven/store"
)

const (
	ifMatchHeader     = "If-Match"
	idempotencyHeader = "Idempotency-Key"
	// maxVersions is the maximum number of ETags in one request: each may cost a
	// transaction in etcd.
	maxVersions = 16
	// noVersion is a version that no object ever has.
	noVersion = -1
)

func etag(rev int64) string { return `"` + strconv.FormatInt(rev, 10) + `"` }

// entityTag matches one ETag of a list and the separator after it (RFC 9110, 5.6.1 and
// 8.8.3). It also takes a bare number, because shells easily remove the quotes.
var entityTag = regexp.MustCompile(`^[ \t,]*(?:(W/)?"([\x21\x23-\x7e\x80-\xff]*)"|([0-9]+))[ \t]*(?:,[ \t,]*|$)`)

// parseTags returns the ETags in a header's list, with their quotes.
func parseTags(header, text string) (tags []string, _ error) {
	for rest := text; rest != "" || tags == nil; {
		m := entityTag.FindStringSubmatch(rest)
		if m == nil {
			return nil, invalid(header, `must be * or a comma-separated list of ETags such as "42", not %.40q`, text)
		}
		rest, tags = rest[len(m[0]):], append(tags, m[1]+`"`+m[2]+m[3]+`"`)
	}
	return tags, nil
}

// unquoteKey removes the quotes around an idempotency key, in which the IETF's draft sends it.
func unquoteKey(h http.Header) {
	if key := h.Get(idempotencyHeader); len(key) > 2 && strings.Count(key, `"`) == 2 && key[0] == '"' && key[len(key)-1] == '"' {
		h.Set(idempotencyHeader, key[1:len(key)-1])
	}
}

// joinLines joins a header that is sent in several lines into one list, which has the
// same meaning (RFC 9110, 5.3).
func joinLines(h http.Header, name string) {
	if lines := h.Values(name); len(lines) > 1 {
		h.Set(name, strings.Join(lines, ", "))
	}
}

// ifMatch makes a change only if the object has one of the versions that If-Match lists.
// It calls change with one version after the other until one matches, or with nil if
// every version matches. The versions are tried in ascending order: versions only grow, so
// an object that changes from one listed version to another meanwhile still matches.
func ifMatch(now generation, tags *string, change func(version *int64) error) error {
	if tags == nil || strings.Trim(*tags, " \t") == "*" {
		return change(nil)
	}
	versions, err := versionsOf(*tags)
	if err != nil {
		return err
	}
	for _, encoded := range versions {
		version, ok := now.decode(encoded)
		if !ok {
			version = noVersion
		}
		if err = change(&version); !errors.Is(err, store.ErrPrecondition) {
			return err
		}
	}
	return err
}

// versionsOf returns the versions that the ETags stand for, at least one. A weak ETag, or
// one that this API never issues, becomes noVersion, because If-Match uses strong
// comparison (RFC 9110, 13.1.1).
func versionsOf(text string) ([]int64, error) {
	tags, err := parseTags(ifMatchHeader, text)
	if err != nil {
		return nil, err
	}
	var versions []int64
	for _, tag := range tags {
		rev, err := strconv.ParseInt(strings.Trim(tag, `"`), 10, 64)
		if err != nil || etag(rev) != tag {
			rev = noVersion
		}
		versions = append(versions, rev)
	}
	slices.Sort(versions)
	versions = slices.Compact(versions)
	if len(versions) == 0 || len(versions) > maxVersions {
		return nil, invalid(ifMatchHeader, "must list 1 to %d ETags, not %d", maxVersions, len(versions))
	}
	return versions, nil
}

// written converts a version for calls of the store in which 0 stands for every version.
// A client's version 0, that of an object never written, becomes noVersion.
func written(version *int64) int64 {
	switch {
	case version == nil:
		return 0
	case *version == 0:
		return noVersion
	}
	return *version
}
