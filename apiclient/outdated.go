package apiclient

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/release"
	"github.com/gravenio/graven/openapi"
)

// versionTime limits the request for a server's version, which only improves a message.
const versionTime = 2 * time.Second

// explainOutdated adds the reason to the refusal of a server that is too old for this program.
// Answers don't name their server's release, so it asks server n after such a refusal.
func (c *Client) explainOutdated(ctx context.Context, n int, answer *http.Response) {
	b, ok := answer.Body.(*buffered)
	var p openapi.Problem
	if !ok || answer.StatusCode < http.StatusBadRequest || json.Unmarshal(b.all, &p) != nil || !isUnknown(&p) {
		return
	}
	version := c.versionOf(ctx, n)
	if !release.IsBefore(version, release.Oldest) {
		return
	}
	p.Detail += fmt.Sprintf("; the API server at %s is too old (version %s), and this program needs %s or later: "+
		"upgrade the servers, one release at a time", c.servers.url(n), release.Number(version), release.Oldest)
	if text, err := json.Marshal(p); err == nil {
		answer.Body, answer.ContentLength = &buffered{bytes.NewReader(text), text}, int64(len(text))
		answer.Header.Del("Content-Length")
	}
}

// isUnknown reports whether a server does not know a request's path, or one of its members. It says so only in words.
func isUnknown(p *openapi.Problem) bool {
	isNew := func(f openapi.FieldProblem) bool { return f.Rule == unknownRule }
	return p.Type == openapi.ProblemNotFound && strings.Contains(p.Detail, "no such path") ||
		slices.ContainsFunc(p.Fields, isNew)
}

// versionOf returns the version that server n reports, or "".
func (c *Client) versionOf(ctx context.Context, n int) string {
	ctx, cancel := context.WithTimeout(ctx, versionTime)
	defer cancel()
	at := c.servers.url(n).JoinPath("v1/status")
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), http.NoBody)
	if err != nil || c.authorize(r) != nil {
		return ""
	}
	rsp, err := c.http.Do(r) //nolint:bodyclose // readAll closes it.
	var status struct{ Version string }
	if err != nil || readAll(rsp) != nil || json.NewDecoder(rsp.Body).Decode(&status) != nil {
		return ""
	}
	return status.Version
}
