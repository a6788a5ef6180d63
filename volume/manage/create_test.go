package manage_test

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/gravenio/graven/volume/manage"
)

// newerServer returns the address of an API whose records of volumes have another member.
func newerServer(t *testing.T) string {
	t.Helper()
	proxy := httputil.NewSingleHostReverseProxy(get(url.Parse(api))(t))
	proxy.ModifyResponse = func(r *http.Response) error {
		body, err := io.ReadAll(r.Body)
		_ = r.Body.Close() // it was only read
		body = bytes.Replace(body, []byte(`"volume_id":`), []byte(`"later":"new","volume_id":`), 1)
		r.Body = io.NopCloser(bytes.NewReader(body))
		r.Header.Set("Content-Length", strconv.Itoa(len(body)))
		return err
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	return server.URL
}

// The result has the newest answer of the server, with the members that this release doesn't know.
func TestCreateKeepsTheServersRecord(t *testing.T) {
	t.Parallel()
	m := managerAt(t, newerServer(t), "h1")
	for size, o := range map[int64]manage.CreateOptions{4096: single(4096), 8192: copyOf(pipe(randomBytes(1, 8192)))} {
		r := get(m.Create(t.Context(), futureDisk(t).name, o))(t)
		var got struct {
			Size int64 `json:"size_bytes"`
		}
		if err := json.Unmarshal(r.JSON, &got); err != nil || got.Size != size || !strings.Contains(string(r.JSON), `"later":"new"`) {
			t.Errorf("a volume of %d bytes: %s, %v", size, r.JSON, err)
		}
	}
}
