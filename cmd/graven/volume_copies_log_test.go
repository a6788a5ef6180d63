package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"testing"
)

// fromLog is how many bytes the nth agent has taken from its replica of the log, instead of the network.
func (h *copiesLoad) fromLog(n int) float64 {
	h.t.Helper()
	at, err := url.Parse(h.URLs()[0])
	h.ok(err)
	rsp, err := http.Get("http://" + net.JoinHostPort(at.Hostname(), fmt.Sprint(7300+n)) + "/metrics")
	h.ok(err)
	defer rsp.Body.Close()
	text, err := io.ReadAll(rsp.Body)
	h.ok(err)
	m := regexp.MustCompile(`(?m)^graven_agent_store_from_log_bytes (.*)$`).FindSubmatch(text)
	if m == nil {
		h.t.Fatalf("no metric in %s", text)
	}
	v, err := strconv.ParseFloat(string(m[1]), 64)
	h.ok(err)
	return v
}

// The gateway sends each written byte to a host once: an agent builds segments from its replica of the log. A gateway that starts anew does so, too.
func TestVolumeCopiesFromLog(t *testing.T) {
	skipShort(t)
	h := newCopiesLoad(t, 3, 2)
	for range 2 {
		before := [2]float64{h.fromLog(0), h.fromLog(1)}
		h.putObjects()
		h.until("both copies have segments from the log", func() bool { return h.fromLog(0) >= before[0]+16<<20 && h.fromLog(1) >= before[1]+16<<20 })
		h.compareStored()
		h.killGateway()
		h.serve()
	}
	h.compareStored()
}
