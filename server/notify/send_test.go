package notify

import (
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/http/httptest"
	"net/mail"
	"net/textproto"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// hostile is a name that would be a header, a mention or a link if it were not text.
const hostile = "h\u00e4\r\nBcc: x@example.com\r\n.\r\n<!channel> & <b>"

func sendTo(t *testing.T, d *Destination, change func(*message)) error {
	t.Helper()
	if err := d.Check(); err != nil {
		t.Fatal(err)
	}
	in := Incident{Incident: openapi.Incident{
		Kind: openapi.AlarmDaemonDown, Severity: openapi.SeverityCritical, Text: "host " + hostile + " is down",
		Steps: []openapi.IncidentStep{{Command: "systemctl start graven-agent", Purpose: "on " + hostile}},
	}}
	m := (&notice{Untold: time.Now()}).tell(&in, time.Now())
	if change != nil {
		change(&m)
	}
	return d.send(t.Context(), &m, Origin{ClusterID: "c1", Server: "s1"}, time.Minute)
}

func authorityOf(s *httptest.Server) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw}))
}

// request returns what a destination of a kind gets.
func request(t *testing.T, d Destination, change func(*message)) (r *http.Request, body []byte) {
	t.Helper()
	s := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, got *http.Request) {
		r = got
		body, _ = io.ReadAll(got.Body)
	}))
	d.URL, d.CA = s.URL+d.URL, authorityOf(s)
	err := sendTo(t, &d, change)
	if s.Close(); err != nil {
		t.Fatal(err)
	}
	return r, body
}

func decoded[T any](t *testing.T, body []byte) (v T) {
	t.Helper()
	if err := json.Unmarshal(body, &v); err != nil {
		t.Fatalf("%s: %v", body, err)
	}
	return v
}

func TestSlackGetsText(t *testing.T) {
	t.Parallel()
	_, body := request(t, Destination{Kind: Slack}, nil)
	text := decoded[struct{ Text string }](t, body).Text
	if strings.ContainsAny(text, "<>\r") || !strings.Contains(text, "&lt;!channel&gt; &amp;") ||
		!strings.Contains(text, "systemctl start graven-agent") {
		t.Errorf("the text is %q", text)
	}
}

func TestLongTextFitsDiscord(t *testing.T) {
	t.Parallel()
	_, body := request(t, Destination{Kind: Slack}, func(m *message) {
		m.Summary, m.Detail = strings.Repeat("s", maxText), strings.Repeat("d", maxText)
	})
	if text := decoded[struct{ Text string }](t, body).Text; len(text) > 2000 || !strings.Contains(text, "ddd") {
		t.Errorf("the text has %d bytes: %s", len(text), text)
	}
}

func TestNtfyGetsHeaders(t *testing.T) {
	t.Parallel()
	r, body := request(t, Destination{Kind: Ntfy, URL: "/ops", Token: "tk_1"}, nil)
	title, _ := new(mime.WordDecoder).DecodeHeader(r.Header.Get("Title"))
	if title != "[Graven c1] critical: host "+words.OneLine(hostile)+" is down" ||
		r.Header.Get("Priority") != "urgent" ||
		r.Header.Get("Authorization") != "Bearer tk_1" || r.Header.Get("Bcc") != "" || r.URL.Path != "/ops" ||
		!strings.Contains(string(body), guide+"daemon-down") {
		t.Errorf("the request has %v and %s", r.Header, body)
	}
}

func TestAlertmanagerEndsTheFormerAlert(t *testing.T) {
	t.Parallel()
	r, body := request(t, Destination{Kind: Alertmanager, URL: "/am/"}, func(m *message) {
		m.Event, m.FormerKind, m.FormerSeverity = updated, m.Kind, openapi.SeverityWarning
		m.Began = m.Began.Add(time.Hour) // by another clock
	})
	alerts := decoded[[]alert](t, body)
	if r.URL.Path != "/am/api/v2/alerts" || len(alerts) != 2 {
		t.Fatalf("%s gets %s", r.URL, body)
	}
	now, former := alerts[0], alerts[1]
	if now.Labels["severity"] != "critical" || former.Labels["severity"] != "warning" ||
		!now.EndsAt.After(time.Now()) || former.EndsAt.After(time.Now()) || former.EndsAt.Before(former.StartsAt) {
		t.Errorf("the alerts are %s", body)
	}
}

// Alertmanager ignores an end that lies in its future, and never fires an alert that has ended in its past.
func TestAlertmanagerWithAnotherClock(t *testing.T) {
	t.Parallel()
	for _, lag := range []time.Duration{0, 20 * time.Millisecond, 3 * time.Second, time.Hour, -time.Hour} {
		var fires atomic.Bool
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var alerts []alert
			_ = json.NewDecoder(r.Body).Decode(&alerts)
			now, last := time.Now().Add(-lag), alerts[len(alerts)-1]
			w.Header().Set("Date", now.UTC().Format(http.TimeFormat))
			if last.EndsAt.Before(last.StartsAt) {
				w.WriteHeader(http.StatusBadRequest)
			}
			fires.Store(last.EndsAt.After(now))
		}))
		for e, want := range map[event]bool{begun: true, testOnly: true, updated: false, ended: false} {
			err := sendTo(t, &Destination{Kind: Alertmanager, URL: s.URL}, func(m *message) { m.Event = e })
			if err != nil || fires.Load() != want {
				t.Errorf("with a clock that lags by %v, the event %s fires: %v, %v", lag, e, fires.Load(), err)
			}
		}
		s.Close()
	}
}

func TestWebhookAndHeartbeat(t *testing.T) {
	t.Parallel()
	r, body := request(t, Destination{Kind: Webhook, User: "u", Password: "p"}, nil)
	got := decoded[map[string]any](t, body)
	if _, password, _ := r.BasicAuth(); password != "p" || got["event"] != "begin" || got["cluster_id"] != "c1" {
		t.Errorf("the webhook gets %v and %s", r.Header, body)
	}
	if r, _ = request(t, Destination{Kind: Heartbeat, URL: "/push?k=1"}, nil); r.Method+r.RequestURI != "GET/push?k=1" {
		t.Errorf("the heartbeat is %s %s", r.Method, r.RequestURI)
	}
}

func TestRefusalsHaveNoSecrets(t *testing.T) {
	t.Parallel()
	for _, status := range []int{http.StatusFound, http.StatusForbidden, 0} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/elsewhere" {
				t.Error("the redirect was followed")
			}
			if status != 0 {
				http.Redirect(w, r, "/elsewhere?from="+r.URL.Path, status)
			} else if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
				_, _ = io.WriteString(conn, r.RequestURI+"\r\n") // the error repeats a line that is not HTTP
				_ = conn.Close()
			}
		}))
		err := sendTo(t, &Destination{Kind: Slack, URL: s.URL + "/T0/hunter2?key=hunter3"}, nil)
		if s.Close(); err == nil || strings.Contains(err.Error(), "hunter") {
			t.Errorf("status %d: %v", status, err)
		}
	}
}

// smtpServer takes one connection, and then has the login and the letter.
type smtpServer struct {
	isLocal             bool // it has Debian's address for its own host, and the client does not know its authority
	implicit, startTLS  bool
	refusesTLS          string // with this answer, and then takes a second connection
	isRelay             bool   // it needs no login, but STARTTLS
	refuseLogin         bool
	name, login, letter string
}

func (s *smtpServer) serve(ln net.Listener, config *tls.Config) {
	conn, err := ln.Accept()
	if err != nil {
		return
	}
	defer conn.Close()
	c := textproto.NewConn(conn)
	if s.implicit {
		c = textproto.NewConn(tls.Server(conn, config))
	}
	for answer := "220 ready"; c.PrintfLine("%s", answer) == nil; {
		line, err := c.ReadLine()
		if name, ok := strings.CutPrefix(line, "EHLO "); ok {
			s.name = name
		}
		switch verb, rest, _ := strings.Cut(line, " "); {
		case err != nil, verb == "QUIT": // without an answer, as some servers do
			return
		case verb == "EHLO" && s.refusesTLS != "":
			answer = "250-hello\r\n250-AUTH PLAIN\r\n250 STARTTLS"
		case verb == "STARTTLS" && s.refusesTLS != "":
			_ = c.PrintfLine("%s", s.refusesTLS)
			_ = conn.Close()
			s.serve(ln, config)
			return
		case verb == "MAIL" && s.isRelay:
			answer = "530 issue STARTTLS first"
		case verb == "EHLO" && s.startTLS:
			answer = "250-hello\r\n250 STARTTLS"
		case verb == "EHLO":
			answer = "250-hello\r\n250 AUTH PLAIN"
		case verb == "STARTTLS":
			_ = c.PrintfLine("220 go on")
			c = textproto.NewConn(tls.Server(conn, config))
			_, _ = c.ReadLine()
			s.isRelay, answer = false, "250-hello\r\n250 AUTH PLAIN"
		case verb == "AUTH":
			login, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(rest, "PLAIN "))
			if s.login, answer = string(login), "235 welcome"; s.refuseLogin {
				answer = "535 wrong: " + strings.ReplaceAll(s.login, "\x00", " ")
			}
		case verb == "DATA":
			_ = c.PrintfLine("354 go on")
			letter, _ := c.ReadDotBytes()
			s.letter, answer = string(letter), "250 queued"
		default:
			answer = "250 ok"
		}
	}
}

func (s *smtpServer) receive(t *testing.T, scheme string) error {
	t.Helper()
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	address, authority := "127.0.0.1:0", authorityOf(certified)
	if s.isLocal {
		address, authority = "127.0.1.1:0", ""
	}
	ln, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	login := "u:hunter2@"
	if s.isRelay {
		login = ""
	}
	done := make(chan struct{})
	go func() { defer close(done); s.serve(ln, &tls.Config{Certificates: certified.TLS.Certificates}) }()
	defer func() { _ = ln.Close(); <-done }()
	return sendTo(t, &Destination{
		Kind: Mail, URL: cmp.Or(scheme, "smtp") + "://" + login + ln.Addr().String(), CA: authority,
		From: "Graven <graven@example.com>", To: []string{"ops@example.com"},
	}, nil)
}

func TestMail(t *testing.T) {
	t.Parallel()
	for scheme, s := range map[string]*smtpServer{"smtp": {startTLS: true}, "smtps": {implicit: true}} {
		if err := s.receive(t, scheme); err != nil {
			t.Fatalf("%s: %v", scheme, err)
		}
		letter, err := mail.ReadMessage(strings.NewReader(s.letter))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(s.name, ".") {
			t.Errorf("%s: strict relays refuse the name %q", scheme, s.name)
		}
		subject, _ := new(mime.WordDecoder).DecodeHeader(letter.Header.Get("Subject"))
		_, noDate := letter.Header.Date()
		if s.login != "\x00u\x00hunter2" ||
			subject != "[Graven c1] critical: host "+words.OneLine(hostile)+" is down" ||
			letter.Header.Get("Bcc") != "" || letter.Header.Get("Message-Id") == "" || noDate != nil ||
			!strings.Contains(s.letter, "systemctl start graven-agent") {
			t.Errorf("%s: the login is %q, and the letter:\n%s", scheme, s.login, s.letter)
		}
	}
}

func TestMailToThisHostLogsInWithAndWithoutTLS(t *testing.T) {
	t.Parallel()
	for _, startTLS := range []bool{false, true} {
		s := &smtpServer{isLocal: true, startTLS: startTLS}
		if err := s.receive(t, ""); err != nil || s.login == "" {
			t.Errorf("with STARTTLS %t: got the login %q and %v", startTLS, s.login, err)
		}
	}
}

func TestMailToThisHostAdaptsToItsTLS(t *testing.T) {
	t.Parallel()
	for name, s := range map[string]*smtpServer{
		"a relay that demands it": {isLocal: true, startTLS: true, isRelay: true},
		"a broken certificate":    {isLocal: true, refusesTLS: "454 TLS not available"},
		"a failed handshake":      {isLocal: true, refusesTLS: "220 go on"},
	} {
		if err := s.receive(t, ""); err != nil || s.letter == "" {
			t.Errorf("%s: got the letter %q and %v", name, s.letter, err)
		}
	}
	err := (&smtpServer{isLocal: true, refusesTLS: "454 no certificate", refuseLogin: true}).receive(t, "")
	if said := fmt.Sprint(err); !strings.Contains(said, "no certificate") || !strings.Contains(said, "535") {
		t.Errorf("got %q, want the errors of both attempts", said)
	}
	if remote := (&smtpServer{refusesTLS: "454 no"}); remote.receive(t, "") == nil || remote.login != "" {
		t.Errorf("another host has got %q in plain text", remote.login)
	}
}

func TestGreeting(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ host, address, want string }{
		{"H1.example.com.", "127.0.0.2", "h1.example.com"},
		{"h1", "127.0.0.2", "[127.0.0.2]"},
		{"localhost.localdomain", "127.0.0.2", "[127.0.0.2]"},
		{"h_1.example.com", "::1", "[IPv6:::1]"},
	} {
		if got := greeting(c.host, &net.TCPAddr{IP: net.ParseIP(c.address)}); got != c.want {
			t.Errorf("host %s at %s greets as %s, want %s", c.host, c.address, got, c.want)
		}
	}
}

func TestMailKeepsItsPassword(t *testing.T) {
	t.Parallel()
	plain := &smtpServer{}
	if err := plain.receive(t, ""); err == nil || plain.login != "" {
		t.Errorf("a server without STARTTLS has got %q: %v", plain.login, err)
	}
	err := (&smtpServer{startTLS: true, refuseLogin: true}).receive(t, "")
	if err == nil || !strings.Contains(err.Error(), "535") || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("a refused login: %v", err)
	}
}

func TestSilentServersAreGivenUp(t *testing.T) {
	t.Parallel()
	ln, err := net.Listen("tcp", "127.0.0.1:0") // it never accepts
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	for _, d := range []Destination{
		{Kind: Mail, URL: ln.Addr().String(), From: "a@example.com", To: []string{"b@example.com"}},
		{Kind: Webhook, URL: "http://" + ln.Addr().String()},
	} {
		if err := d.Check(); err != nil {
			t.Fatal(err)
		}
		err := d.send(t.Context(), &message{}, Origin{}, 50*time.Millisecond)
		if err == nil || !strings.Contains(err.Error(), "does not answer") {
			t.Errorf("%s: %v", d.Kind, err)
		}
	}
}

func TestAlertmanagersPathIsAddedOnce(t *testing.T) {
	t.Parallel()
	for _, path := range []string{"/am", "/am/", "/am/api/v2/alerts", "/am/api/v2/alerts/"} {
		got := alertsURL(&url.URL{Scheme: "http", Host: "127.0.0.1", Path: path})
		if want := "http://127.0.0.1/am/api/v2/alerts"; got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}

func TestRefusalNamesTheProxy(t *testing.T) {
	t.Parallel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "7")
		w.WriteHeader(http.StatusForbidden)
	}))
	defer proxy.Close()
	at := &url.URL{Scheme: "http", User: url.UserPassword("ann", "sesame"), Host: proxy.Listener.Addr().String()}
	for _, scheme := range []string{"https", "http"} {
		err := sendTo(t, &Destination{Kind: Webhook, URL: scheme + "://127.0.0.1:1/hook", proxy: at}, nil)
		if err == nil || !strings.Contains(err.Error(), "proxy "+at.Host) || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: got %v, want an error with the proxy and without its password", scheme, err)
		}
		if scheme == "http" && failureOf(err).retryAfter != 7*time.Second {
			t.Errorf("the answer's pause is %v", failureOf(err).retryAfter)
		}
	}
}
