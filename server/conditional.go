package server

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"
)

// validators describe the present content of a download or an upload.
type validators struct {
	etag     string // strong; "" if the content has none
	modified time.Time
}

// conditions are the conditional headers of a request, without If-Range (RFC 9110, 13.1).
type conditions struct {
	match, noneMatch               []string  // ETags or "*"; nil without the header
	unmodifiedSince, modifiedSince time.Time // zero without a valid date
}

// conditionsOf also returns an error for a malformed list of ETags. Such a list matches nothing.
func conditionsOf(r *http.Request) (conditions, error) {
	date := func(name string) time.Time {
		t, _ := http.ParseTime(strings.Join(r.Header.Values(name), ", ")) // a list of dates is ignored, too
		return t
	}
	c := conditions{unmodifiedSince: date("If-Unmodified-Since")}
	if asGet(r.Method) == http.MethodGet {
		c.modifiedSince = date("If-Modified-Since")
	}
	var errs [2]error
	c.match, errs[0] = tagsOf(r.Header, ifMatchHeader)
	c.noneMatch, errs[1] = tagsOf(r.Header, "If-None-Match")
	return c, cmp.Or(errs[:]...)
}

func tagsOf(h http.Header, name string) ([]string, error) {
	switch text := strings.Join(h.Values(name), ", "); {
	case len(h.Values(name)) == 0:
		return nil, nil
	case text == "*":
		return []string{"*"}, nil
	default:
		tags, err := parseTags(name, text)
		return append([]string{}, tags...), err
	}
}

func (c *conditions) isEmpty() bool {
	return c.match == nil && c.noneMatch == nil && c.unmodifiedSince.IsZero() && c.modifiedSince.IsZero()
}

// evaluate returns 200, 304 or 412, by the order of RFC 9110, 13.2.2. v is nil if there is no
// content yet. A request other than GET and HEAD must answer 412 instead of 304.
func (c *conditions) evaluate(v *validators) int {
	lists := func(tags []string, prefix string) bool {
		return v != nil && (slices.Contains(tags, "*") || v.etag != "" && slices.Contains(tags, prefix+v.etag))
	}
	changedSince := func(t time.Time) bool { return v != nil && v.modified.Truncate(time.Second).After(t) }
	switch {
	case c.match != nil && !lists(c.match, ""):
		return http.StatusPreconditionFailed
	case c.match == nil && !c.unmodifiedSince.IsZero() && changedSince(c.unmodifiedSince):
		return http.StatusPreconditionFailed
	case lists(c.noneMatch, "") || lists(c.noneMatch, "W/"):
		return http.StatusNotModified
	case c.noneMatch == nil && !c.modifiedSince.IsZero() && !changedSince(c.modifiedSince):
		return http.StatusNotModified
	}
	return http.StatusOK
}
