package apiclient

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/gravenio/graven/test/testport"
)

// naming is a server that answers with its name, and names other servers.
func naming(name, others string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Graven-Servers", others)
		fmt.Fprint(w, name)
	})
}

func TestClientOutlivesTheServerThatItWasGiven(t *testing.T) {
	t.Parallel()
	later := httptest.NewTLSServer(naming("later", ""))
	defer later.Close()
	first := httptest.NewTLSServer(naming("first", "::, http://127.0.0.1:1, "+later.URL+","+later.URL))
	defer first.Close()
	o := Options{Transport: first.Client().Transport, Named: &Named{}}
	c := client(t, o, first.URL)
	idle := c.Apart()
	if _, body := ask(c, t.Context(), http.MethodGet, ""); body != "first" {
		t.Fatalf("the first answer is %q", body)
	}
	if got := fmt.Sprint(c.servers.urls()); got != fmt.Sprint([]string{first.URL, later.URL}) {
		t.Errorf("the client knows %s", got)
	}
	first.Close()
	for _, c := range []*Client{idle, client(t, o, first.URL), c.Apart(), c} {
		if _, body := ask(c, t.Context(), http.MethodGet, ""); body != "later" {
			t.Errorf("without the first server, the answer is %q", body)
		}
	}
}

func TestNamedServersAreBounded(t *testing.T) {
	t.Parallel()
	var many []string
	for port := range 2 * MaxServers {
		many = append(many, fmt.Sprint("https://127.0.0.1:", port+1))
	}
	handler := naming("", strings.Join(many, ","))
	for server, want := range map[*httptest.Server]int{httptest.NewServer(handler): 1, httptest.NewTLSServer(handler): MaxServers} {
		c := client(t, Options{Transport: server.Client().Transport}, server.URL)
		ask(c, t.Context(), http.MethodGet, "")
		if got := len(c.servers.urls()); got != want {
			t.Errorf("after an answer of %s, the client knows %d servers, want %d", server.URL, got, want)
		}
		server.Close()
	}
}

// A process that outlives many generations of servers fills its list with them.
func TestClientFollowsTheCurrentServers(t *testing.T) {
	t.Parallel()
	later := httptest.NewTLSServer(naming("later", ""))
	defer later.Close()
	plain := httptest.NewServer(naming("without TLS", ""))
	defer plain.Close()
	var current []string
	o := Options{Transport: later.Client().Transport, Current: func() []string { return current }}
	gone := "https://" + testport.Reserve(t)
	c := client(t, o, gone)
	for i := range MaxServers {
		current = append(current, fmt.Sprint(gone, "/", i))
	}
	if _, body := ask(c, t.Context(), http.MethodGet, ""); len(c.servers.urls()) != MaxServers {
		t.Fatalf("the client knows %d servers, and has the answer %q", len(c.servers.urls()), body)
	}

	current = []string{"::", plain.URL, later.URL}
	if _, body := ask(c, t.Context(), http.MethodGet, ""); body != "later" {
		t.Errorf("after all servers have moved, the answer is %q", body)
	}
}
