package doctorcmd

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/uuid"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/apicall"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/pmemlog/format"
	"github.com/gravenio/graven/rdmaio/verbs"
	"github.com/gravenio/graven/replog"
	"github.com/gravenio/graven/test/e2e"
)

// A daemon that is gone is named, and so is one that answers at another's address.
func TestDoctorDaemons(t *testing.T) {
	t.Parallel()
	c := e2e.StartDev(t, t.TempDir(), "--daemons", "2", "--ttl", e2e.ShortLease.String(), "--media", "volatile", "--pool-size", "16MiB")
	c.Kill("d2")
	c.AwaitState("d2", openapi.DaemonDown)
	out, errs, status := e2e.Run(t, nil, "doctor", "--api", c.API)
	if status != ui.ExitFailed || !strings.Contains(out, "daemon d2  is down") || !strings.Contains(out, "`graven daemon rm d2 --lost`") || strings.Contains(out, "daemon d1") {
		t.Errorf("exit status %d:\n%s%s", status, out, errs)
	}

	a := &ui.App{Endpoints: c.API}
	api, err := a.Dialer()
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	s, err := apicall.Checked(api.API().GetStatusWithResponse(t.Context()))
	if err != nil {
		t.Fatal(err)
	}
	d1, err := apicall.Checked(api.API().GetDaemonWithResponse(t.Context(), "d1"))
	if err != nil {
		t.Fatal(err)
	}
	reach, err := a.Daemons(ui.TransportFlags{Via: string(verbs.TCP)})
	if err != nil {
		t.Fatal(err)
	}
	d1.JSON200.DaemonID = "d3"
	err = Greet(t.Context(), reach.Options(replog.Options{}).Dial, d1.JSON200, format.ID(uuid.MustParse(s.JSON200.ClusterID)))
	if err == nil || err.Error() != "daemon d1 answers there" {
		t.Errorf("d1 at the address of d3: %v", err)
	}
}

func TestDoctorAdvisesTheRemovalOfAHost(t *testing.T) {
	t.Parallel()
	d := &doctor{App: &ui.App{}, isManaged: true}
	d.daemon(&openapi.Daemon{DaemonID: "h2", State: openapi.DaemonDown}, errors.New("no answer"))
	if got := fmt.Sprint(d.checks); !strings.Contains(got, "`graven cluster remove h2 --lost`") {
		t.Errorf("got %s", got)
	}
}
