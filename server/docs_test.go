package server_test

import (
	"net/http"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/getkin/kin-openapi/openapi3"

	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/test/browser"
)

func TestContractAsJSON(t *testing.T) {
	t.Parallel()
	c := bare(t, server.Options{})
	a := c.do(http.MethodGet, "/openapi.json", "")
	if a.header.Get("Content-Type") != "application/json" {
		t.Errorf("%d %v", a.status, a.header)
	}
	got, err := openapi3.NewLoader().LoadFromData(a.body)
	if err != nil {
		t.Fatal(err)
	}
	if err := got.Validate(t.Context()); err != nil {
		t.Error(err)
	}
	want := contractDocument(t)
	if got.Paths.Len() != want.Paths.Len() || len(got.Components.Schemas) != len(want.Components.Schemas) {
		t.Errorf("%d paths and %d schemas, want %d and %d", got.Paths.Len(), len(got.Components.Schemas), want.Paths.Len(), len(want.Components.Schemas))
	}
}

// The page draws every operation and every type, and opens those that links lead to.
func TestDocsPage(t *testing.T) {
	ctx := browser.Start(t)
	c := bare(t, server.Options{})
	browser.Look(ctx, t, "docs", chromedp.Navigate(c.url+"/docs#createLog"),
		browser.Shows("#createLog[open] td.id", "capacity_bytes"), browser.Shows("#createLog pre", "268435456"),
		browser.Shows("#type-VolumeList summary", "VolumeList"), browser.Holds("document.querySelector('#setOperatorLimits')"))
	browser.Look(ctx, t, "docs-order", chromedp.Navigate(c.url+"/docs#for-users"),
		browser.Holds("document.querySelector('#for-users .operation').id === 'listVolumes'"),
		browser.Holds("document.querySelector('#for-users #createVolume') && document.querySelector('#for-users + #internal #reportVolume')"),
		browser.Holds("document.querySelectorAll('#reportVolume, #heartbeatDaemon').length === 2"))
	browser.Look(ctx, t, "docs-type", browser.Dark, chromedp.Navigate(c.url+"/docs#type-Log"), browser.Shows("#type-Log[open] td", "replica_bytes"))
}
