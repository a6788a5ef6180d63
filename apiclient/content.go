package apiclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gravenio/graven/openapi"
)

// contentTime is how long a server may send or take no content. It waits up to two minutes for the
// store to have a new snapshot.
const contentTime = 4 * time.Minute

// contentKey marks the context of a request whose successful answer is not read into memory.
type contentKey struct{}

// DownloadOptions configure [Volumes.Download]. The zero value downloads the whole raw image.
type DownloadOptions struct {
	// Offset and Length select bytes of the raw image. A Length of 0 reaches to the image's end.
	Offset, Length int64
	// Diff downloads the format of `rbd export-diff`, which leaves holes out.
	Diff bool
	// Since names an older snapshot, and implies Diff. The diff then has only the changes since that snapshot.
	Since string
	// Checked implies Diff. Every diff ends with a checksum and the identity of its snapshots.
	Checked bool
}

// Download returns the content of a snapshot, which the caller must close. It is no job, and works
// while the volume is served. Read returns io.EOF only after the whole content.
func (v *Volumes) Download(ctx context.Context, volume, snapshot string, o DownloadOptions) (io.ReadCloser, error) {
	query, header, want := url.Values{}, http.Header{}, http.StatusOK
	if o.Diff || o.Since != "" || o.Checked {
		query.Set("format", string(openapi.ContentDiff))
		query.Set("checked", "true") // a server of 0.12.0 has another default
	}
	setQuery(query, "since", o.Since)
	if o.Offset != 0 || o.Length != 0 {
		if o.Offset < 0 || o.Length < 0 || len(query) > 0 {
			return nil, fmt.Errorf("apiclient: %d bytes at offset %d: a range must not be negative, and needs a raw image", o.Length, o.Offset)
		}
		last := ""
		if want = http.StatusPartialContent; o.Length > 0 {
			last = fmt.Sprint(uint64(o.Offset) + uint64(o.Length) - 1)
		}
		header.Set("Range", fmt.Sprintf("bytes=%d-%s", o.Offset, last))
	}
	r, err := v.request(context.WithValue(ctx, contentKey{}, true), http.MethodGet, []string{volume, "snapshots", snapshot, "content"}, query, header)
	if err != nil {
		return nil, err
	}
	rsp, err := v.send(r)
	if err != nil {
		return nil, err
	}
	if rsp.StatusCode == want && isContent(r, rsp) {
		return rsp.Body, nil
	}
	if _, err := readAnswer(rsp); err != nil {
		return nil, err
	}
	return nil, fmt.Errorf("apiclient: the download was answered with %s and %q, and not with the status %d and the snapshot: check the API's address and its proxy",
		rsp.Status, rsp.Header.Get("Content-Type"), want)
}

// Changes returns the extents of a snapshot that may differ from the older snapshot since, in
// ascending order. If since is "", it returns the extents that hold data. An error ends the sequence.
func (v *Volumes) Changes(ctx context.Context, volume, snapshot, since string) iter.Seq2[openapi.Extent, error] {
	return func(yield func(openapi.Extent, error) bool) {
		var params openapi.ListSnapshotChangesParams
		if since != "" {
			params.Since = &since
		}
		for {
			var page openapi.ExtentList
			rsp, err := v.jobs.api.ListSnapshotChangesWithResponse(WithTimeout(ctx, contentTime), volume, snapshot, &params)
			if err == nil {
				err = openapi.Check(rsp)
			}
			if err == nil {
				err = json.Unmarshal(rsp.Body, &page)
			}
			if err != nil {
				yield(openapi.Extent{}, err)
				return
			}
			for _, e := range page.Items {
				if !yield(e, nil) {
					return
				}
			}
			if params.Continue = &page.Continue; page.Continue == "" {
				return
			}
		}
	}
}

// setQuery sets a parameter unless its value is zero.
func setQuery[T comparable](query url.Values, name string, value T) {
	if value != *new(T) {
		query.Set(name, fmt.Sprint(value))
	}
}

// request returns a request for a path below /v1/volumes.
func (v *Volumes) request(ctx context.Context, method string, path []string, query url.Values, header http.Header) (*http.Request, error) {
	c, ok := v.api.ClientInterface.(*openapi.Client)
	if !ok {
		return nil, errors.New("downloads and uploads need the client of Client.API or openapi.NewClientWithResponses")
	}
	at := strings.TrimSuffix(c.Server, "/") + "/v1/volumes"
	for _, name := range path {
		at += "/" + url.PathEscape(name)
	}
	r, err := http.NewRequestWithContext(WithTimeout(ctx, contentTime), method, at, nil)
	if err != nil {
		return nil, err
	}
	r.URL.RawQuery, r.Header = query.Encode(), header
	return r, nil
}

func (v *Volumes) send(r *http.Request) (*http.Response, error) {
	c, _ := v.api.ClientInterface.(*openapi.Client) // request has checked it
	for _, edit := range c.RequestEditors {
		if err := edit(r.Context(), r); err != nil {
			return nil, err
		}
	}
	return c.Client.Do(r)
}

// answer is a response that was read into memory. It implements openapi.Response.
type answer struct {
	rsp  *http.Response
	body []byte
}

func (a answer) StatusCode() int     { return a.rsp.StatusCode }
func (a answer) ContentType() string { return a.rsp.Header.Get("Content-Type") }
func (a answer) GetBody() []byte     { return a.body }

// readAnswer reads and closes a response, and returns the problem of a failure.
func readAnswer(rsp *http.Response) (answer, error) {
	if err := readAll(rsp); err != nil {
		return answer{}, err
	}
	body, _ := rsp.Body.(*buffered) // readAll has replaced it
	a := answer{rsp, body.all}
	return a, openapi.Check(a)
}

// isContent reports whether a response is the content that [Volumes.Download] has requested.
func isContent(r *http.Request, rsp *http.Response) bool {
	return r.Context().Value(contentKey{}) != nil && rsp.StatusCode < http.StatusMultipleChoices && rsp.Header.Get("Content-Type") == "application/octet-stream"
}

// content is the body of a download. A read fails when no data arrives for the idle time. The
// caller may pause between reads.
type content struct{ *stream }

func newContent(body io.ReadCloser, idle time.Duration, cancel context.CancelCauseFunc) content {
	c := content{newStream(body, idle, cancel)}
	c.timer.Stop()
	return c
}

func (c content) Read(p []byte) (int, error) {
	defer c.timer.Stop()
	n, err := c.stream.Read(p)
	if err != nil && c.expired.Load() {
		err = &timeoutError{"no data of the download", c.idle}
	}
	return n, err
}
