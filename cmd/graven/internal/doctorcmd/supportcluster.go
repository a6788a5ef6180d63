package doctorcmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/cmd/graven/internal/clustercmd"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
)

const (
	// supportTime is how long `graven support` waits for one part.
	supportTime = 30 * time.Second
	// supportBytes bounds the bytes of one log, or of one process's metrics.
	supportBytes = 16 << 20
)

func (b *bundle) collect(ctx context.Context) {
	b.collectHost(ctx)
	b.collectCluster(ctx)
	servers, _ := ui.ParseEndpoints(b.Endpoints) // collectCluster has said what is wrong
	for i, address := range servers {
		data, err := b.metricsOf(ctx, address, true)
		b.add(fmt.Sprintf("metrics/server-%d.txt", i+1), data, err)
	}
	for i, address := range b.metrics {
		data, err := b.metricsOf(ctx, strings.TrimSuffix(address, "/metrics"), false)
		b.add(fmt.Sprintf("metrics/process-%d.txt", i+1), data, err)
	}
}

func (b *bundle) collectCluster(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 4*supportTime)
	defer cancel()
	api, err := b.Client()
	if err == nil {
		err = b.collectStatus(ctx, api)
	}
	if err != nil {
		b.add("status and lists of the cluster", nil, err)
		return
	}
	list := func(name string, fetch func(from *string, limit *int32) (openapi.Response, error)) {
		body, err := apicall.FetchAll(fetch)
		b.addJSON(name, body, err)
	}
	list("daemons.json", func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListDaemonsWithResponse(ctx, &openapi.ListDaemonsParams{Limit: limit, Continue: from})
	})
	list("volumes.json", func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListVolumesWithResponse(ctx, &openapi.ListVolumesParams{Limit: limit, Continue: from})
	})
	list("logs.json", func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListLogsWithResponse(ctx, &openapi.ListLogsParams{Limit: limit, Continue: from})
	})
	list("tasks.json", func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListOperatorsWithResponse(ctx, &openapi.ListOperatorsParams{Limit: limit, Continue: from})
	})
	list("journal.json", func(from *string, limit *int32) (openapi.Response, error) {
		return api.ListJournalWithResponse(ctx, &openapi.ListJournalParams{Limit: limit, Continue: from, From: new(b.now.Add(-b.since))})
	})
	if rsp, err := apicall.Checked(api.GetHistoryWithResponse(ctx, nil)); err != nil {
		b.add("history.json", nil, err)
	} else {
		b.addJSON("history.json", rsp.Body, nil)
	}
}

func (b *bundle) collectStatus(ctx context.Context, api *openapi.ClientWithResponses) error {
	rsp, err := apicall.Checked(api.GetStatusWithResponse(ctx))
	if err != nil {
		return err
	}
	b.addJSON("status.json", rsp.Body, nil)
	s, err := apicall.Decoded[openapi.Status](rsp.Body)
	var text bytes.Buffer
	err = errors.Join(err, (&ui.App{Streams: ui.Streams{Out: &text}}).ShowTable(func(t *ui.Table) { clustercmd.StatusRows(t, &s, ui.ServerTime(rsp.HTTPResponse), true) }))
	b.add("status.txt", text.Bytes(), err)
	return nil
}

func (b *bundle) addJSON(name string, body []byte, err error) {
	var text bytes.Buffer
	if err == nil {
		err = (&ui.App{Streams: ui.Streams{Out: &text}}).ShowJSON(body)
	}
	b.add(name, text.Bytes(), err)
}

// metricsOf reads the metrics of a process. Only an API server gets the token.
func (b *bundle) metricsOf(ctx context.Context, address string, isServer bool) ([]byte, error) {
	u, err := apiclient.ParseURL(address)
	if err != nil {
		return nil, err
	}
	o, err := b.APIOptions([]string{u.String()}, nil)
	if err != nil {
		return nil, err
	}
	if !isServer {
		o.Token = nil
	}
	client, err := apiclient.New([]string{u.String()}, o)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, supportTime)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.JoinPath("metrics").String(), nil)
	if err != nil {
		return nil, err
	}
	rsp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = rsp.Body.Close() }()
	if rsp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %s", u, rsp.Status)
	}
	data, err := io.ReadAll(io.LimitReader(rsp.Body, supportBytes))
	return append(fmt.Appendf(nil, "# from %s\n", u), data...), err
}
