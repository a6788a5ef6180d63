package server_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
)

// Old programs are refused before their request has any effect. Their successors, and other programs, are not.
func TestGate(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	if a := c.do(http.MethodPost, "/v1/volumes", volumeBody("v1", "1073741824")); a.status != http.StatusCreated {
		t.Fatalf("create: %d %s", a.status, a.body)
	}
	log, entry := "/v1/logs/"+get[openapi.Volume](c, "/v1/volumes/v1").Log.LogID, uuid.NewString()
	const golang, curl, hosts = "Go-http-client/1.1", "curl/8", "/v1/volumes/v1/hosts"
	isRefused := func(agent, method, path, body string) bool {
		before := c.contents()
		a := c.do(method, path, body, "User-Agent", agent)
		if !strings.Contains(string(a.body), "this program is older than 0.12.0") {
			return false
		}
		c.unchanged(before)
		if a.status != http.StatusBadRequest {
			t.Errorf("%s %s: got the status %d, want 400", method, path, a.status)
		}
		return true
	}

	for _, r := range []struct {
		method, path, body string
		needsLevel         bool
	}{
		{http.MethodPost, hosts, `{"action":"takeover","host":"h","entry_id":"` + entry + `"%s}`, false},
		{http.MethodPut, hosts + "/" + entry, `{"address":"127.0.0.1:1"%s}`, true},
		{http.MethodPost, log + "/open", `{"writer":{"host":"h","pid":1},"volume":true,"takeover":true%s}`, true},
		{http.MethodPost, "/v1/volumes/v1/copies", `{"number":1%s}`, true},
		{http.MethodPut, "/v1/daemons/d1/store", storeReport(uuid.NewString(), "%s"), true},
	} {
		levels := map[string]bool{"": r.needsLevel, `,"client_level":2`: true, `,"client_level":3`: false}
		for level, want := range levels {
			text := fmt.Sprintf(r.body, level)
			if got := isRefused(golang, r.method, r.path, text); got != want {
				t.Errorf("%s %s %s: refused is %t, want %t", r.method, r.path, text, got, want)
			}
			if isRefused(curl, r.method, r.path, text) {
				t.Errorf("%s %s %s: curl is refused", r.method, r.path, text)
			}
		}
	}
	plain := "/v1/logs/" + c.createLog("l1").LogID
	if isRefused(golang, http.MethodPost, plain+"/open", `{"writer":{"host":"h","pid":1}}`) {
		t.Error("the writer of a plain log is refused")
	}

	port := 7100
	for version, want := range map[string]bool{
		"0.11.0": true, "0.7.0+884.g826dd26": true, "e025f02": true,
		"0.12.0+9.g0a64091": false, "0.13.0": false, "v0.9.0": false, "0.1.0": false, "mine": false, "": false,
	} {
		port++
		path := fmt.Sprint("/v1/daemons/d", port)
		text := body("version", `"`+version+`"`, "tcp_port", fmt.Sprint(port), "pool_id", `"`+uuid.NewString()+`"`)
		if got := isRefused(golang, http.MethodPut, path, text); got != want {
			t.Errorf("a daemon of %q: refused is %t, want %t", version, got, want)
		}
		if a := c.do(http.MethodPut, path, text); a.status != http.StatusOK {
			t.Errorf("curl registers a daemon of %q: %d %s", version, a.status, a.body)
		}
		got := isRefused(golang, http.MethodPost, path+"/heartbeat", `{"incarnation":1,"free_bytes":1}`)
		if got != want {
			t.Errorf("a heartbeat of %q: refused is %t, want %t", version, got, want)
		}
	}
}

func TestOldGatewayRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	if a := c.do(http.MethodPost, "/v1/volumes", volumeBody("v1", "1073741824")); a.status != http.StatusCreated {
		t.Fatalf("create: %d %s", a.status, a.body)
	}
	open := "/v1/logs/" + get[openapi.Volume](c, "/v1/volumes/v1").Log.LogID + "/open"
	isOutdated := func(a openapi.Alarm) bool { return a.Kind == openapi.AlarmGatewayOutdated }
	for _, level := range []int{2, 3} {
		const text = `{"writer":{"host":"h","pid":1},"volume":true,"takeover":true,"client_level":%d}`
		if a := c.do(http.MethodPost, open, fmt.Sprintf(text, level), "User-Agent", "curl/8"); a.status >= 300 {
			t.Fatalf("open: %d %s", a.status, a.body)
		}
		await.Until(t, fmt.Sprint("the alarm follows the level ", level), func() bool {
			return slices.ContainsFunc(get[openapi.Status](c, "/v1/status").Alarms, isOutdated) == (level == 2)
		})
	}
}
