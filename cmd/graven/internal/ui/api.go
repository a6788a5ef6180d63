package ui

import (
	"context"
	"net/http"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/openapi"
)

// Client returns a client of the API that fails over between its servers.
func (a *App) Client() (*openapi.ClientWithResponses, error) {
	c, err := a.Dialer()
	if err != nil {
		return nil, err
	}
	return c.API(), nil
}

// Dialer returns the client that sends the requests of [App.Client].
func (a *App) Dialer() (*apiclient.Client, error) {
	list, err := ParseEndpoints(a.Endpoints)
	if err != nil {
		return nil, err
	}
	o, err := a.APIOptions(list, nil)
	if err != nil {
		return nil, err
	}
	o.Named = &a.Named
	if a.APIFile != "" {
		o.Current = a.serversInFile
	}
	c, err := apiclient.New(list, o)
	if err != nil {
		return nil, fault.Invalidf("--api: %s", err)
	}
	if a.log == nil { // a service would collect clients without bound
		a.mu.Lock()
		defer a.mu.Unlock()
		a.clients = append(a.clients, c)
	}
	return c, nil
}

// APIFileUsage describes --api-file, of a service that may outlive all addresses in --api.
const APIFileUsage = "`FILE` with further URLs of the API, which is read for each request, and may be absent"

func (a *App) serversInFile() []string {
	text, _ := smallfile.Read(a.APIFile, smallfile.MaxText) // the known servers remain
	return textfile.List(string(text))
}

// closeClients closes the command's idle connections to the API.
func (a *App) closeClients() {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range a.clients {
		c.Close()
	}
	a.clients = nil
}

// ParseEndpoints reads a comma list of addresses; a bare HOST:PORT means http.
func ParseEndpoints(list string) ([]string, error) {
	var out []string
	for _, text := range textfile.List(list) {
		u, err := apiclient.ParseURL(text)
		if err != nil {
			return nil, fault.Invalidf("--api: %s", err)
		}
		out = append(out, u.String())
	}
	if len(out) == 0 {
		return nil, fault.Invalidf("--api names no address: write http://HOST:PORT")
	}
	return out, nil
}

// ServerTime returns the time of a response by the server's clock, which also stamps the times in
// its body. Without a Date header, it returns this host's time.
func ServerTime(rsp *http.Response) time.Time {
	if at, err := http.ParseTime(rsp.Header.Get("Date")); err == nil {
		return at
	}
	return time.Now()
}

// Remove sends a DELETE request. If a server's response was lost, that server may have deleted the
// object, so "not found" from the next server counts as success.
func Remove[R openapi.Response](ctx context.Context, call func(ctx context.Context) (R, error)) error {
	ctx, lost := apiclient.NoteLost(ctx)
	_, err := apicall.Checked(call(ctx))
	if lost() && openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil
	}
	return err
}

// Optional returns nil for a flag's zero value, which means that the flag is not set.
func Optional[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

// AllItems follows a list to its end and decodes all its items.
func AllItems[T any](page func(from *string, limit *int32) (openapi.Response, error)) (T, error) {
	body, err := apicall.FetchAll(page)
	if err != nil {
		var none T
		return none, err
	}
	return apicall.Decoded[T](body)
}
