package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/textfile"
	"github.com/gravenio/graven/openapi"
)

// client returns a client of the API that fails over between its servers.
func (a *app) client() (*openapi.ClientWithResponses, error) {
	c, err := a.dialer()
	if err != nil {
		return nil, err
	}
	return c.API(), nil
}

// dialer is what client's calls go through.
func (a *app) dialer() (*apiclient.Client, error) {
	list, err := parseEndpoints(a.endpoints)
	if err != nil {
		return nil, err
	}
	o, err := a.apiOptions(list, nil)
	if err != nil {
		return nil, err
	}
	c, err := apiclient.New(list, o)
	if err != nil {
		return nil, usagef("--api: %s", err)
	}
	return c, nil
}

// parseEndpoints reads a comma list of addresses; a bare HOST:PORT means http.
func parseEndpoints(list string) ([]string, error) {
	var out []string
	for _, text := range textfile.List(list) {
		u, err := apiclient.ParseURL(text)
		if err != nil {
			return nil, usagef("--api: %s", err)
		}
		out = append(out, u.String())
	}
	if len(out) == 0 {
		return nil, usagef("--api names no address: write http://HOST:PORT")
	}
	return out, nil
}

// checked turns an answer that is an error into one.
func checked[R openapi.Response](rsp R, err error) (R, error) {
	if err != nil {
		return rsp, err
	}
	return rsp, openapi.Check(rsp)
}

// serverTime returns the time of an answer by the server's clock, by which its other times are; or else this host's.
func serverTime(rsp *http.Response) time.Time {
	if at, err := http.ParseTime(rsp.Header.Get("Date")); err == nil {
		return at
	}
	return time.Now()
}

// remove makes a DELETE. Where a server may have done it and its answer was lost,
// another one finds nothing any more, and that is what was asked for.
func remove[R openapi.Response](ctx context.Context, call func(ctx context.Context) (R, error)) error {
	ctx, lost := apiclient.NoteLost(ctx)
	_, err := checked(call(ctx))
	if lost() && openapi.IsProblem(err, openapi.ProblemNotFound) {
		return nil
	}
	return err
}

// pageSize is how many items the client requests at once.
const pageSize = 1000

// listBody is the body of a list. Items stay as the API wrote them.
type listBody struct {
	Items    []json.RawMessage `json:"items"`
	Continue string            `json:"continue,omitempty"`
}

// fetchAll follows a list to its end and returns one body with every item.
func fetchAll(fetch func(from *string, limit *int32) (openapi.Response, error)) ([]byte, error) {
	all := listBody{Items: []json.RawMessage{}}
	limit := int32(pageSize)
	var from *string
	for {
		rsp, err := checked(fetch(from, &limit))
		if err != nil {
			return nil, err
		}
		var page listBody
		if err := json.Unmarshal(rsp.GetBody(), &page); err != nil {
			return nil, fmt.Errorf("read a list of the API: %w", err)
		}
		all.Items = append(all.Items, page.Items...)
		if page.Continue == "" || from != nil && page.Continue == *from {
			return json.Marshal(all)
		}
		from = &page.Continue
	}
}

// decoded decodes the body of an answer.
func decoded[T any](body []byte) (T, error) {
	var v T
	if err := json.Unmarshal(body, &v); err != nil {
		return v, fmt.Errorf("read the API's answer: %w", err)
	}
	return v, nil
}

// optional returns nil for a flag's zero value, which means that the flag is not set.
func optional[T comparable](v T) *T {
	var zero T
	if v == zero {
		return nil
	}
	return &v
}

func allItems[T any](page func(from *string, limit *int32) (openapi.Response, error)) (T, error) {
	body, err := fetchAll(page)
	if err != nil {
		var none T
		return none, err
	}
	return decoded[T](body)
}
