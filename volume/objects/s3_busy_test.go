package objects

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
)

// Each request fails once. The listing still has each object exactly once.
func TestS3OutlastsABusyServer(t *testing.T) {
	t.Parallel()
	for _, status := range []int{429, 500, 502, 503, 504} {
		var requests atomic.Int64
		endpoint := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch after := r.URL.Query().Get("continuation-token"); {
			case requests.Add(1)%2 == 1:
				w.WriteHeader(status)
				fmt.Fprint(w, `<Error><Code>SlowDown</Code></Error>`)
			case r.URL.Query().Has("list-type"):
				fmt.Fprintf(w, `<ListBucketResult><IsTruncated>%t</IsTruncated><NextContinuationToken>a</NextContinuationToken>`+
					`<Contents><Key>%d</Key></Contents></ListBucketResult>`, after == "", len(after))
			default:
				w.Header().Set("Last-Modified", "Mon, 02 Jan 2006 15:04:05 GMT")
				fmt.Fprintln(w, newUUID())
			}
		}))
		s := client(t, endpoint, env("AWS_ACCESS_KEY_ID=a", "AWS_SECRET_ACCESS_KEY=b"))
		var names []string
		err := s.List(t.Context(), "", func(name string, _ int64) error { names = append(names, name); return nil })
		if err != nil || !slices.Equal(names, []string{"0", "1"}) {
			t.Errorf("status %d: the listing has %q, %v", status, names, err)
		}
		requests.Store(0)
		if _, err := s.id(t.Context()); err != nil {
			t.Errorf("status %d: %v", status, err)
		}
	}
}
