package agent

import (
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/test/await"
	"github.com/gravenio/graven/test/faultproxy"
)

// An address is tried before anybody is told of it, and again until the daemon answers
// there: it is given no replicas before.
func TestAnAddressThatNobodyCanDial(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	other := start(t, c.options("other"))
	c.untilHealth(other.ID(), openapi.HealthOK)
	way := faultproxy.Start(t, other.Addr().String())
	way.Refuse(true)
	o := c.options("a")
	o.Advertise = way.Addr()
	a := start(t, o)
	d := c.untilState(a.ID(), openapi.DaemonUp)
	if at := net.JoinHostPort(d.TCPAddr, portText(d.TCPPort)); at != way.Addr() || d.Health.State != openapi.HealthUnreachable || d.Health.Reason == "" {
		t.Errorf("registered at %s, wanted %s; health %+v", at, way.Addr(), d.Health)
	}
	if c.places(a.ID()) {
		t.Error("a daemon that nobody can dial is given replicas")
	}
	way.Refuse(false) // now another daemon answers there
	tried := way.Opened()
	await.Until(t, "the address is tried again", func() bool { return way.Opened() > tried })
	if d := c.daemon(a.ID()); d.Health.State != openapi.HealthUnreachable {
		t.Errorf("another daemon answers, and the health is %+v", d.Health)
	}
	way.Retarget(a.Addr().String())
	c.untilHealth(a.ID(), openapi.HealthOK)
	if !c.places(a.ID()) {
		t.Error("it answers, and is given no replicas")
	}
}

func portText(p int32) string { return (&net.TCPAddr{Port: int(p)}).String()[1:] }

// An address that only its own host can't dial, such as behind a NAT, is found to work by other daemons. The test runs
// alone: the tests share a control plane, so another test's daemon could dial the address before the first look.
func TestAnAddressThatOthersCanDial(t *testing.T) {
	c := newCluster(t)
	o := c.options("a")
	o.DialTLS = func(string, string) (*tls.Config, error) { return nil, errors.New("no way back to this host") }
	a := start(t, o)
	if d := c.untilState(a.ID(), openapi.DaemonUp); d.Health.State != openapi.HealthUnreachable {
		t.Fatalf("health %+v", d.Health)
	}
	other := start(t, c.options("other"))
	c.untilHealth(other.ID(), openapi.HealthOK)
	c.untilHealth(a.ID(), openapi.HealthOK)
	if !c.places(a.ID()) {
		t.Error("another daemon can dial it, and it is given no replicas")
	}
}

// Whoever listens at the registered address gets the first frame of the protocol, and
// nothing else.
func TestOnlyAHelloIsSentToAnAddress(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	got := make(chan []byte, 1)
	go func() {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		header := make([]byte, 32)
		_, _ = io.ReadFull(conn, header)
		body := make([]byte, binary.LittleEndian.Uint32(header[12:]))
		_, _ = io.ReadFull(conn, body)
		_, _ = conn.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n........")) // what it says is not understood
		rest, _ := io.ReadAll(conn)
		got <- append(header, rest...)
	}()
	c := newCluster(t)
	o := c.options("a")
	o.Advertise = ln.Addr().String()
	a := start(t, o)
	c.untilHealth(a.ID(), openapi.HealthUnreachable)
	if b := <-got; string(b[:4]) != "GrvT" || b[5] != 1 || len(b) != 32 {
		t.Errorf("sent % x", b)
	}
}

// Who knows that only this host can't dial the address says so.
func TestAnAddressThatIsNotTried(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	way := faultproxy.Start(t, "127.0.0.1:0")
	way.Refuse(true)
	o := c.options("a")
	o.Advertise, o.AdvertiseUntried = way.Addr(), true
	a := start(t, o)
	if d := c.untilState(a.ID(), openapi.DaemonUp); d.Health.State != openapi.HealthOK || way.Opened() > 0 {
		t.Errorf("health %+v, tried %d times", d.Health, way.Opened())
	}
}

func TestSplitAdvertise(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][2]string{
		"h1": {"h1", ""}, "10.0.0.1": {"10.0.0.1", ""}, "::1": {"::1", ""}, "fe80::1%eth0": {"fe80::1%eth0", ""},
		"h1:7071": {"h1", "7071"}, "10.0.0.1:7071": {"10.0.0.1", "7071"}, "[::1]:7071": {"::1", "7071"},
	} {
		if host, port, err := splitAdvertise("Advertise", text); err != nil || host != want[0] || port != want[1] {
			t.Errorf("%s: %q, %q, %v", text, host, port, err)
		}
	}
	for _, text := range []string{"h1:", "h1:0", "h1:http", "h1:70000", "a b", "http://h1:7071", "0.0.0.0", "[::]:7071", "[::1]", ":7071"} {
		if host, port, err := splitAdvertise("Advertise", text); err == nil {
			t.Errorf("%s is taken for %q, %q", text, host, port)
		}
	}
}
