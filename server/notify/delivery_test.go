package notify

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/mail"
	"net/textproto"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gravenio/graven/internal/wait"
)

// These tests speak SMTP and HTTP through pipes, so that synctest's clock times the whole way of a message.

func (v *server) dial(context.Context, string, string) (net.Conn, error) {
	if v.walled.Load() {
		return nil, errors.New("no route to host")
	}
	here, there := net.Pipe()
	go func() {
		defer there.Close()
		v.site.serve(v.o.Origin().Server, there)
	}()
	return here, nil
}

func (s *site) note(name, text string) { s.change(func() { s.got[name] = append(s.got[name], text) }) }

// rule returns what a test has last set for a key.
func (s *site) rule(key string) (text string) {
	s.change(func() { text = strings.Join(s.got["rule "+key], "") })
	return text
}

func (s *site) setRule(key, text string) { s.change(func() { s.got["rule "+key] = []string{text} }) }

// linger takes as long as the rule for a key says.
func (s *site) linger(key string) {
	d, _ := time.ParseDuration(s.rule(key))
	_ = wait.Sleep(s.Context(), d)
}

// newMailSite has the destination ops, with the mailboxes a, b and c. A mailbox notes "begin" or "end" for each mail.
// The rule with a mailbox's name is the answer to its RCPT; after "bye" the server hangs up. The rule "content NAME" is
// the answer to the content of a mail for that mailbox, or from that server, and "content begin NAME" only to a
// begin.
func newMailSite(t *testing.T) *site {
	t.Helper()
	s := newSite(t, nil)
	s.mailTo("a", "b", "c")
	s.serve = func(server string, conn net.Conn) {
		c := textproto.NewConn(conn)
		var to []string
		s.linger("greeting")
		for answer := "220 ready"; c.PrintfLine("%s", answer) == nil && !strings.HasSuffix(answer, "bye"); {
			line, err := c.ReadLine()
			verb, rest, _ := strings.Cut(line, " ")
			switch answer = "250 ok"; {
			case err != nil, verb == "QUIT":
				return
			case verb == "RCPT":
				box, _, _ := strings.Cut(strings.TrimPrefix(rest, "TO:<"), "@")
				s.linger("check " + box)
				s.note("tries "+box, server)
				if answer = cmp.Or(s.rule(box), s.rule(box+" from "+server), answer); answer[0] == '2' {
					to = append(to, box)
				}
			case verb == "DATA":
				_ = c.PrintfLine("354 go on")
				answer = s.takeLetter(c, server, to)
			}
		}
	}
	return s
}

func (s *site) mailTo(boxes ...string) {
	d := &Destination{Name: "ops", Kind: Mail, URL: "127.0.0.1:1", From: "graven@example.com"}
	for _, box := range boxes {
		d.To = append(d.To, box+"@example.com")
	}
	if err := s.folder.Write(d); err != nil {
		s.Fatal(err)
	}
}

func (s *site) takeLetter(c *textproto.Conn, server string, to []string) (answer string) {
	text, _ := c.ReadDotBytes()
	s.note("letters", server)
	letter, err := mail.ReadMessage(strings.NewReader(string(text)))
	if err != nil {
		return "554 no mail"
	}
	event := "begin"
	if strings.Contains(letter.Header.Get("Subject"), "resolved") {
		event = "end"
	}
	if s.rule("spam") == event {
		return "554 5.7.1 looks like spam"
	}
	for _, name := range append([]string{server}, to...) {
		if answer := s.rule("content "+name) + s.rule("content "+event+" "+name); answer != "" {
			return answer
		}
	}
	for _, box := range to {
		s.note(box, event)
	}
	s.note("ids", letter.Header.Get("Message-Id"))
	s.linger("confirmation")
	return "250 queued"
}

// newWebSite has destinations whose answer is the rule "answer", or else 200. It notes the events of a webhook under
// its name, and the labels of alerts, after + for firing and - for resolved.
func newWebSite(t *testing.T, kinds map[string]Kind) *site {
	t.Helper()
	s := newSite(t, nil)
	for name, kind := range kinds {
		if err := s.folder.Write(&Destination{Name: name, Kind: kind, URL: "http://127.0.0.1:1/" + name}); err != nil {
			t.Fatal(err)
		}
	}
	s.serve = func(server string, conn net.Conn) {
		r, err := http.ReadRequest(bufio.NewReader(conn))
		if err != nil {
			return
		}
		body, _ := io.ReadAll(r.Body)
		name := strings.Split(r.URL.Path, "/")[1]
		var m message
		var alerts []alert
		_, _ = json.Unmarshal(body, &m), json.Unmarshal(body, &alerts) // one of them fits
		s.note("requests", server)
		answer := cmp.Or(s.rule("answer"), s.rule(string(m.Kind)))
		if answer == "" && alerts == nil {
			s.note(name, strings.TrimSpace(fmt.Sprint(m.Event, " ", m.Kind)))
			s.note("ids", m.ID)
		}
		for _, a := range alerts {
			s.note(name, fmt.Sprint(map[bool]string{true: "+", false: "-"}[a.EndsAt.After(time.Now())], a.Labels))
		}
		s.linger("confirmation")
		_, _ = io.WriteString(conn, "HTTP/1.0 "+cmp.Or(answer, "200 OK\r\n\r\n"))
	}
	return s
}

func (v *server) wantProblem(text string) {
	v.site.Helper()
	var got string
	for _, d := range v.Failing() {
		got += d.Error
	}
	if !strings.Contains(got, text) || (got == "") != (text == "") {
		v.site.Errorf("the problem is %q, want %q", got, text)
	}
}

func TestRefusedMailboxStopsNoOther(t *testing.T) {
	t.Parallel()
	for i, refusal := range []string{"550 no such user", "452 it is full", "421 bye", "550 bye", "450 bye"} {
		synctest.Test(t, func(t *testing.T) {
			s := newMailSite(t)
			if i%2 == 1 {
				s.mailTo("a", "c", "b")
			}
			s.setRule("b", refusal)
			first, second := s.start("first", s.folder), s.start("second", s.folder)
			s.pass(10*time.Minute, "daemon-down d1")
			first.stop()
			s.pass(10 * time.Minute)
			s.want("a", "begin, end")
			s.want("c", "begin, end")
			second.wantProblem("b@example.com")

			s.setRule("b", "")
			s.pass(10 * time.Minute)
			s.want("a", "")
			s.want("b", "begin, end")
			second.wantProblem("")
		})
	}
}

// A relay that verifies each mailbox waits for the mailbox's own server.
func TestMailboxesThatAreSlowToFailStopNoOther(t *testing.T) {
	t.Parallel()
	for _, takes := range []string{"35s", "2m"} {
		synctest.Test(t, func(t *testing.T) {
			s := newMailSite(t)
			s.mailTo("a", "b", "c", "d", "e")
			for _, box := range []string{"b", "c", "d"} {
				s.setRule(box, "451 can't verify")
				s.setRule("check "+box, takes)
			}
			v := s.start("v", s.folder)
			s.pass(10*time.Minute, "daemon-down d1")
			s.want("a", "begin")
			s.want("e", "begin")

			s.setRule("e", "451 greylisted")
			s.pass(5 * time.Minute)
			s.want("a", "end")
			s.setRule("e", "")
			s.pass(5 * time.Minute)
			s.want("e", "end")
			v.wantProblem("b@example.com")
		})
	}
}

func TestRejectionForOneMailboxStopsNoRefusedOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMailSite(t)
		s.mailTo("a", "b")
		s.setRule("content a", "554 not verified")
		s.setRule("b", "451 greylisted")
		s.start("v", s.folder)
		s.pass(3*time.Minute, "daemon-down d1")
		s.setRule("b", "")
		s.pass(10*time.Minute, "daemon-down d1")
		s.want("b", "begin")
	})
}

// Amazon SES refuses a mailbox only after the content, and then for all mailboxes.
func TestMailboxThatIsRefusedAfterTheContent(t *testing.T) {
	t.Parallel()
	for _, later := range []string{"554 not verified", "554 bye", "451 greylisted"} {
		synctest.Test(t, func(t *testing.T) {
			s := newMailSite(t)
			s.setRule("content a", "554 not verified")
			s.setRule("content b", "554 not verified")
			s.start("first", s.folder)
			v := s.start("second", s.folder)
			s.pass(2*time.Minute, "daemon-down d1")
			s.want("c", "begin")

			s.setRule("content a", "")
			s.setRule("content b", later)
			s.pass(10*time.Minute, "daemon-down d1")
			s.pass(2 * time.Minute)
			s.want("a", "begin, end")
			s.want("c", "end")
			v.wantProblem("b@example.com")

			s.setRule("content b", "")
			s.pass(10 * time.Minute)
			s.want("b", "begin, end")
			v.wantProblem("")
		})
	}
}

func TestMessageThatOneMailboxFiltersStopsNoLaterOne(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMailSite(t)
		s.setRule("content begin b", "554 looks like spam")
		v := s.start("first", s.folder)
		s.pass(10*time.Minute, "daemon-down d1")
		s.pass(10 * time.Minute)
		s.want("a", "begin, end")
		s.want("b", "end")
		v.wantProblem("")
	})
}

func TestServerWhoseMailIsRejectedOffersTheDestination(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMailSite(t)
		s.setRule("content first", "550 5.7.1 your address is not authorized")
		s.setRule("content second", "550 5.7.1 your address is not authorized")
		v := s.start("first", s.folder)
		s.start("second", s.folder)
		s.pass(20*time.Minute, "daemon-down d1")
		if n := len(s.got["letters"]); n > 100 {
			t.Errorf("the mail server has got %d letters in 20 minutes, want at most 100", n)
		}

		s.start("third", s.folder)
		s.pass(2*time.Minute, "daemon-down d1")
		s.want("a", "begin")
		v.wantProblem("")
	})
}

// A relay takes the mail for its own domain from any client.
func TestServerThatIsRefusedOneMailboxOffersTheDestination(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMailSite(t)
		s.setRule("b from first", "554 5.7.1 relay access denied")
		s.setRule("c", "550 no such user")
		s.start("first", s.folder)
		s.pass(time.Minute)
		s.start("second", s.folder)
		s.pass(30*time.Minute, "daemon-down d1")
		s.want("a", "begin")
		s.want("b", "begin")
		if n := len(s.got["tries c"]); n > 14 {
			t.Errorf("two servers have tried a dead mailbox %d times in 30 minutes, want at most 14", n)
		}
	})
}

func TestOneRejectionLosesNoMessage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newWebSite(t, map[string]Kind{"ops": Webhook})
		s.setRule("daemon-down", "400 Bad Request\r\n\r\n")
		s.start("v", s.folder)
		for len(s.got["requests"]) == 0 {
			s.pass(time.Second, "daemon-down d1", "policy-late v")
		}
		s.setRule("daemon-down", "")
		s.pass(time.Minute, "daemon-down d1", "policy-late v")
		s.want("ops", "begin daemon-down, begin policy-late")
	})
}

func TestOutboxDropsOnlyWhatWasRejectedTwice(t *testing.T) {
	t.Parallel()
	b := outbox{delivery: delivery{Waiting: make([]message, 3), Rejections: 1, Rejected: 2, Error: "400"}}
	if b.dropRejected(time.Now()) {
		t.Error("one rejection has lost a message")
	}
	if b.Rejections, b.Suspicions = 2, 10; b.dropRejected(time.Now()) {
		t.Error("an outage has lost a message")
	}
	if b.Suspicions = 0; !b.dropRejected(time.Now()) || len(b.Waiting) != 1 || b.Error != "" {
		t.Errorf("the outbox has %+v", b.delivery)
	}
}

func TestStuckMessageAboutEtcdIsAProblem(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newWebSite(t, map[string]Kind{"ops": Webhook})
		v := s.start("v", s.folder)
		v.walled.Store(true)
		s.pass(5*time.Minute, "not-ready! a")
		s.pass(5 * time.Minute)
		v.wantProblem("no route")

		other := s.start("other", s.folder)
		s.pass(time.Minute)
		other.wantProblem("")
		v.walled.Store(false)
		s.pass(time.Minute)
		s.want("ops", "begin not-ready, end not-ready")
	})
}

func TestFailedHeartbeatIsRepeatedBeforeItsInterval(t *testing.T) {
	t.Parallel()
	for _, status := range []string{"400", "502", "503"} {
		synctest.Test(t, func(t *testing.T) {
			s := newWebSite(t, nil)
			d := &Destination{Name: "alive", Kind: Heartbeat, URL: "http://127.0.0.1:1/alive", Delay: time.Hour}
			if err := s.folder.Write(d); err != nil {
				t.Fatal(err)
			}
			s.setRule("answer", status+" No\r\n\r\n")
			v := s.start("v", s.folder)
			s.pass(time.Minute)
			v.wantProblem(status)
			s.setRule("answer", "")
			s.pass(time.Minute)
			v.wantProblem("")
		})
	}
}

func TestChangeOfKindLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newWebSite(t, map[string]Kind{"ops": Heartbeat})
		v := s.start("v", s.folder)
		v.walled.Store(true)
		s.pass(2 * time.Minute)
		if err := s.folder.Write(&Destination{Name: "ops", Kind: Webhook, URL: "http://127.0.0.1:1/ops"}); err != nil {
			t.Fatal(err)
		}
		s.pass(20 * time.Second)
		delete(s.got, "requests")
		v.walled.Store(false)
		s.pass(2 * time.Minute)
		s.want("requests", "")
		v.wantProblem("")
	})
}

func TestRemovedMailboxEndsTheAlarm(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMailSite(t)
		s.setRule("b", "550 no such user")
		v := s.start("v", s.folder)
		s.pass(10*time.Minute, "daemon-down d1")
		s.mailTo("a", "c")
		s.pass(time.Minute, "daemon-down d1")
		s.want("a", "begin")
		v.wantProblem("")
	})
}

func TestSlowServersGetOneMessage(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kind, step, takes string }{
		{"mail", "confirmation", "18s"},
		{"mail", "confirmation", "5m"},
		{"mail", "greeting", "35s"},
		{"webhook", "confirmation", "45s"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, want := newMailSite(t), "begin, end"
			if c.kind == "webhook" {
				s, want = newWebSite(t, map[string]Kind{"a": Webhook}), "begin daemon-down, end daemon-down"
			}
			s.setRule(c.step, c.takes)
			v := s.start("first", s.folder)
			s.start("second", s.folder)
			s.pass(3*time.Minute, "daemon-down d1")
			s.pass(20 * time.Minute)
			s.want("a", want)
			v.wantProblem("")
		})
	}
}

func TestRepeatedMailKeepsItsID(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMailSite(t)
		s.setRule("confirmation", "1h")
		s.start("v", s.folder)
		s.pass(2*time.Minute, "daemon-down d1")
		s.setRule("confirmation", "")
		s.pass(20 * time.Minute)
		if ids := s.got["ids"]; len(ids) != 3 || ids[0] != ids[1] || ids[1] == ids[2] {
			t.Errorf("the mails have the IDs %q, want that of the begin twice, and another one", ids)
		}
	})
}

func TestRejectedMessageStopsNoOther(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMailSite(t)
		s.setRule("spam", "begin")
		v := s.start("v", s.folder)
		s.pass(10*time.Minute, "daemon-down d1")
		v.wantProblem("554")
		s.pass(10 * time.Minute)
		s.want("a", "end")
	})
	synctest.Test(t, func(t *testing.T) {
		s := newWebSite(t, map[string]Kind{"ops": Webhook})
		s.setRule("policy-late", "413 Too Large\r\n\r\n")
		s.start("a", s.folder)
		s.start("b", s.folder)
		s.pass(10*time.Minute, "policy-late v")
		s.pass(10 * time.Minute)
		s.pass(10*time.Minute, "daemon-down d1")
		s.want("ops", "begin daemon-down")

		s.setRule("answer", "400 Bad Request\r\n\r\n") // it rejects all, so none is to blame
		s.pass(10*time.Minute, "daemon-down d1", "no-spare-room x")
		s.pass(10*time.Minute, "no-spare-room x")
		s.setRule("answer", "")
		s.pass(time.Minute, "no-spare-room x")
		s.want("ops", "begin no-spare-room, end daemon-down")
	})
}

func TestServerThatReachesTheDestinationTakesIt(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newWebSite(t, map[string]Kind{"ops": Webhook, "alive": Heartbeat})
		a, b, c := s.start("a", s.folder), s.start("b", s.folder), s.start("c", s.folder)
		a.walled.Store(true)
		b.walled.Store(true)
		s.pass(2*time.Minute, "daemon-down d1")
		s.want("ops", "begin daemon-down")
		if a.wantProblem(""); len(s.got["alive"]) < 2 {
			t.Errorf("the heartbeat has got %d requests, want 2 or more", len(s.got["alive"]))
		}

		// While the servers take turns in vain, they still measure how long incidents last.
		c.walled.Store(true)
		s.pass(5 * time.Minute)
		s.pass(2*time.Minute, "policy-late v")
		s.pass(5 * time.Minute)
		b.walled.Store(false)
		s.pass(2 * time.Minute)
		s.want("ops", "end daemon-down, begin policy-late, end policy-late")
	})
}

func TestErrorsThatArriveAsSuccesses(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind       Kind
		body, want string
	}{
		{Heartbeat, "OK (not found)", "does not know"},
		{Heartbeat, "OK (rate limited)\n", "too many"},
		{Heartbeat, `{"ok":false,"msg":"no such monitor"}`, "reports a failure"},
		{Slack, `{"success": false}`, "reports a failure"},
		{Slack, "Webhook message delivery failed with error: x", "Teams"},
		{Webhook, "Microsoft Teams endpoint returned HTTP error 429 with ContextId x", "Teams"},
		{Alertmanager, "\n<!DOCTYPE html><title>Sign in</title>", "web page"},
		{Slack, "\uFEFF<!-- a licence --><html>", "web page"},
		{Slack, `{"ok": false, "error": "` + strings.Repeat("x", 5000) + `"}`, "reports a failure"},
		{Webhook, `{"ok":1}`, ""},
		{Webhook, `{"success":"true"}`, ""},
		{Webhook, `{"success":{"id":7}}`, ""},
		{Heartbeat, "OK", ""},
		{Heartbeat, `{"ok":true}`, ""},
		{Webhook, "<html>Thank you</html>", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newWebSite(t, map[string]Kind{"ops": c.kind})
			s.setRule("answer", "200 OK\r\n\r\n"+c.body)
			v := s.start("v", s.folder)
			s.pass(2*time.Minute, "daemon-down d1")
			v.wantProblem(c.want)
		})
	}
}

func TestRetryAfterBindsNoOtherURL(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newWebSite(t, map[string]Kind{"ops": Webhook})
		s.setRule("answer", "503 Unavailable\r\nRetry-After: 3600\r\n\r\n")
		a := s.start("a", s.folder)
		s.pass(5*time.Minute, "daemon-down d1")
		a.stop()
		s.setRule("answer", "")
		if err := s.folder.Write(&Destination{Name: "ops", Kind: Webhook, URL: "http://127.0.0.1:1/new"}); err != nil {
			t.Fatal(err)
		}
		s.start("b", s.folder)
		s.pass(time.Minute, "daemon-down d1")
		s.want("new", "begin daemon-down")
	})
}

func TestRetryAfterBindsAllServers(t *testing.T) {
	t.Parallel()
	for _, header := range []string{
		"Retry-After: 600",
		"Date: Mon, 04 Jan 2027 10:00:00 GMT\r\nRetry-After: Mon, 04 Jan 2027 10:10:00 GMT",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newWebSite(t, map[string]Kind{"ops": Webhook})
			s.setRule("answer", "429 Too Many Requests\r\n"+header+"\r\n\r\n")
			a := s.start("a", s.folder)
			s.start("b", s.folder)
			s.pass(5*time.Minute, "daemon-down d1")
			a.stop()
			s.setRule("answer", "")
			s.pass(5*time.Minute, "daemon-down d1")
			s.want("requests", "a")
			s.pass(2*time.Minute, "daemon-down d1")
			s.want("ops", "begin daemon-down")
		})
	}
}

func TestEndOfAnOutageOutlivesTheServer(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newWebSite(t, map[string]Kind{"ops": Webhook, "am": Alertmanager})
		a := s.start("a", s.folder)
		a.cutOff.Store(true)
		s.pass(10*time.Minute, "not-ready! a")
		a.stop()
		s.start("b", s.folder)
		s.start("c", s.folder)
		s.pass(10 * time.Minute)
		s.want("ops", "begin not-ready, end not-ready")
		if ids := s.got["ids"]; len(slices.Compact(ids)) != 1 {
			t.Errorf("the messages have the IDs %q", ids)
		}
		if got := slices.Compact(s.got["am"]); len(got) != 2 || got[1] != "-"+got[0][1:] {
			t.Errorf("Alertmanager has got %q, want an alert and its end", got)
		}
		if files, _ := os.ReadDir(string(s.folder)); len(files) != 2 {
			t.Errorf("the folder has %v, want only the destinations", files)
		}
	})
}

func TestAlertmanagersGetTheSameLabels(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, late := newWebSite(t, map[string]Kind{"am1": Alertmanager, "am2": Alertmanager}), Folder(t.TempDir())
		s.start("a", s.folder)
		s.start("b", late)
		s.pass(5*time.Minute, "daemon-down d2")
		if err := late.Write(&Destination{Name: "am3", Kind: Alertmanager, URL: "http://127.0.0.1:1/am3"}); err != nil {
			t.Fatal(err)
		}
		s.pass(5*time.Minute, "daemon-down d1,d2") // the third first hears of an incident that has grown
		s.pass(5 * time.Minute)
		want := slices.Compact(s.got["am1"])
		for _, name := range []string{"am2", "am3"} {
			if got := slices.Compact(s.got[name]); len(got) != 2 || !slices.Equal(got, want) {
				t.Errorf("%s has got %q, and am1 %q", name, got, want)
			}
		}
	})
}
