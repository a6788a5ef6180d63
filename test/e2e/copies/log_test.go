package copies

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

// fromLog is how many bytes the nth agent has taken from its replica of the log, instead of the network.
func fromLog(h *e2e.CopiesSite, n int) float64 {
	h.T.Helper()
	at, err := url.Parse(h.URLs()[0])
	h.OK(err)
	rsp, err := http.Get("http://" + net.JoinHostPort(at.Hostname(), fmt.Sprint(7300+n)) + "/metrics")
	h.OK(err)
	defer rsp.Body.Close()
	text, err := io.ReadAll(rsp.Body)
	h.OK(err)
	m := regexp.MustCompile(`(?m)^graven_agent_store_from_log_bytes (.*)$`).FindSubmatch(text)
	if m == nil {
		h.T.Fatalf("no metric in %s", text)
	}
	v, err := strconv.ParseFloat(string(m[1]), 64)
	h.OK(err)
	return v
}

// The gateway sends each written byte to a host once: an agent builds segments from its replica of the log. A gateway that starts anew does so, too.
func TestVolumeCopiesFromLog(t *testing.T) {
	e2e.Long(t)
	h := e2e.NewCopiesSite(t, e2e.ShortLease, 3, 2)
	for range 2 {
		before := [2]float64{fromLog(h, 0), fromLog(h, 1)}
		h.PutObjects()
		h.Until("both copies have segments from the log", func() bool { return fromLog(h, 0) >= before[0]+16<<20 && fromLog(h, 1) >= before[1]+16<<20 })
		h.CompareStored()
		h.KillGateway()
		h.Serve()
	}
	h.CompareStored()
}
