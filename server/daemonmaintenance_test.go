package server_test

import (
	"net/http"
	"slices"
	"testing"

	"github.com/gravenio/graven/internal/hostreport"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
)

func TestDaemonMaintenance(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	for _, step := range []struct {
		method, daemon, body string
		status, maintained   int
	}{
		{http.MethodPut, "d1", `{"seconds": 0}`, 400, 0},
		{http.MethodPut, "d1", `{"seconds": 604801}`, 400, 0},
		{http.MethodPut, "d9", `{"seconds": 3600}`, 404, 0},
		{http.MethodPut, "d1", `{"seconds": 3600}`, 200, 1},
		{http.MethodPut, "d1", `{"seconds": 604800}`, 200, 1},
		{http.MethodDelete, "d9", "", 404, 1},
		{http.MethodDelete, "d1", "", 200, 0},
		{http.MethodDelete, "d1", "", 200, 0},
	} {
		a := c.do(step.method, "/v1/daemons/"+step.daemon+"/maintenance", step.body)
		listed, until := get[openapi.Status](c, "/v1/status").InMaintenance, get[openapi.Daemon](c, "/v1/daemons/d1").MaintenanceUntil
		if a.status != step.status || len(listed) != step.maintained || (until != nil) != (step.maintained > 0) {
			t.Errorf("%+v: status %d, then %+v until %v", step, a.status, listed, until)
		}
	}
}

func TestStatusHasTheManagersReport(t *testing.T) {
	t.Parallel()
	c := start(t, setup{})
	c.three()
	const report = `{"problems": [{"host": "h1", "daemon_id": "d1", "text": "can't save etcd", "reports": 9}]}`
	if _, err := c.plane.Etcd.Client.Put(t.Context(), hostreport.Key, report); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "the alarm is raised", func() bool {
		return slices.ContainsFunc(get[openapi.Status](c, "/v1/status").Alarms, func(a openapi.Alarm) bool { return a.Kind == openapi.AlarmHostManager && a.DaemonID == "d1" })
	})
}
