package notify

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A firewall in front of a webhook takes a shell command for an attack, and a script fails on one text.
func TestMessageThatAlwaysFailsStopsNoOther(t *testing.T) {
	t.Parallel()
	for _, answer := range []string{
		"400 Bad Request\r\n\r\n", "403 Forbidden\r\n\r\n", "500 Error\r\n\r\n", "200 OK\r\n\r\n{\"ok\":false}",
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newWebSite(t, map[string]Kind{"ops": Webhook})
			s.setRule("policy-late", answer)
			v := s.start("a", s.folder)
			s.start("b", s.folder)
			s.pass(2*time.Minute, "policy-late v")
			s.pass(10*time.Minute, "policy-late v", "daemon-down d1")
			s.want("ops", "begin daemon-down")
			v.wantProblem("")
		})
	}
}

func TestFailureOfAllMessagesLosesNone(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rule, answer string
		lasts        time.Duration
	}{
		{"answer", "500 Error", 20 * time.Minute},
		{"policy-late", "500 Error", 3 * time.Minute}, // by chance
		{"policy-late", "503 Unavailable", 10 * time.Minute},
		{"policy-late", "200 OK\r\n\r\nMicrosoft Teams endpoint returned HTTP error 429", 10 * time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newWebSite(t, map[string]Kind{"ops": Webhook})
			s.setRule(c.rule, c.answer+"\r\n\r\n")
			s.start("a", s.folder)
			s.pass(time.Minute, "policy-late v")
			s.pass(c.lasts, "policy-late v", "daemon-down d1")
			s.setRule(c.rule, "")
			s.pass(time.Minute, "policy-late v", "daemon-down d1")
			s.want("ops", "begin policy-late, begin daemon-down")
		})
	}
}

func TestAlertThatFailsStopsNoRepeat(t *testing.T) {
	t.Parallel()
	d, now := &Destination{Kind: Alertmanager, Delay: time.Minute}, time.Now()
	b := outbox{repeats: []message{{ID: "refused"}, {ID: "other"}}}
	b.sent(d, b.next(d, now), &failure{error: errNoEtcd, isSuspect: true}, now)
	if next := b.next(d, now.Add(retryEvery)); next.ID != "other" || !b.isStuck {
		t.Errorf("the next alert is %q, and the destination is offered: %t", next.ID, b.isStuck)
	}
}

func TestRespelledMailboxGetsNoMailAgain(t *testing.T) {
	t.Parallel()
	for _, spelling := range []string{"a@example.com", "Ann <a@example.com>", "a@Example.COM"} {
		synctest.Test(t, func(t *testing.T) {
			s := newMailSite(t)
			s.mailTo("a", "b")
			s.setRule("b", "550 no such user")
			s.start("v", s.folder)
			s.pass(2*time.Minute, "daemon-down d1")
			s.want("a", "begin")

			d, _ := s.folder.Read("ops")
			d.To = []string{spelling, "c@example.com"}
			if err := s.folder.Write(d); err != nil {
				t.Fatal(err)
			}
			s.pass(3 * time.Minute)
			s.want("a", "end")
			s.want("c", "begin, end")
		})
	}
}

// A filter that fails on one text, or that greylists it without end, answers 451 each time.
func TestMailThatIsAlwaysDeferredStopsNoOther(t *testing.T) {
	t.Parallel()
	for rule, others := range map[string]string{"content begin v": "end", "content begin b": "begin, end"} {
		synctest.Test(t, func(t *testing.T) {
			s := newMailSite(t)
			s.setRule(rule, "451 4.7.1 try again later")
			v := s.start("v", s.folder)
			s.pass(10*time.Minute, "daemon-down d1")
			s.pass(50 * time.Minute)
			s.want("a", others)
			s.want("b", "end")
			v.wantProblem("")
		})
	}
}

func TestDeferredMailIsNotLost(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		rules []string
		lasts time.Duration
	}{
		{[]string{"content begin b"}, 10 * time.Minute}, // greylisting
		{[]string{"content begin a", "content begin b", "content begin c"}, 10 * time.Minute},
		{[]string{"content b"}, 3 * time.Hour},
		{[]string{"content a", "content b", "content c"}, 3 * time.Hour},
	} {
		if testing.Short() && c.lasts > time.Hour {
			continue
		}
		synctest.Test(t, func(t *testing.T) {
			s := newMailSite(t)
			answer := func(text string) {
				for _, rule := range c.rules {
					s.setRule(rule, text)
				}
			}
			answer("451 4.7.1 try again later")
			for _, name := range []string{"first", "second", "third"} {
				s.start(name, s.folder)
			}
			s.pass(2*time.Minute, "daemon-down d1")
			s.pass(c.lasts)
			answer("")
			s.pass(10 * time.Minute)
			s.want("a", "begin, end")
			s.want("b", "begin, end")
		})
	}
}

// Mail systems drop a mail whose Message-ID they have seen.
func TestUpdatesWithTheSameTextAreDifferentMails(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newMailSite(t)
		s.start("v", s.folder)
		for range 3 {
			s.pass(5*time.Minute, "daemon-down! d1")
			s.pass(time.Hour, "daemon-down d1")
		}
		s.change(func() {
			if ids := s.got["ids"]; len(slices.Compact(slices.Clone(ids))) != 3 {
				t.Errorf("three outages have mails with the IDs %q", ids)
			}
		})
	})
}

// Alertmanager passes an end on only after its group_interval, and forgets the end if it restarts before.
func TestAlertmanagerGetsEndsAgain(t *testing.T) {
	t.Parallel()
	for _, restarts := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newWebSite(t, map[string]Kind{"am": Alertmanager})
			servers := []*server{s.start("a", s.folder), s.start("b", s.folder)}
			s.pass(5*time.Minute, "daemon-down d1")
			end := "-" + s.got["am"][0][1:]
			for !slices.Contains(s.got["am"], end) {
				s.pass(time.Second)
			}
			s.change(func() { delete(s.got, "am") })

			for _, isAway := range []bool{restarts, false} { // the servers take turns meanwhile
				for _, v := range servers {
					v.walled.Store(isAway)
				}
				s.pass(10 * time.Minute)
			}
			s.want("am", strings.Join(slices.Repeat([]string{end}, endRepeats), ", "))
			servers[0].wantProblem("")
		})
	}
}

func TestRepeatedEndResolvesNoOpenAlert(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := newWebSite(t, map[string]Kind{"am": Alertmanager})
		s.start("a", s.folder)
		s.pass(5*time.Minute, "daemon-down d1")
		s.pass(2 * time.Minute)
		s.pass(10*time.Minute, "daemon-down d1")
		open := s.got["am"][0]
		if got := slices.Compact(s.got["am"]); !slices.Equal(got, []string{open, "-" + open[1:], open}) {
			t.Errorf("Alertmanager has got %q, want an alert, its end, and the alert", got)
		}

		s.change(func() { delete(s.got, "am") })
		s.pass(10*time.Minute, "daemon-down! d1")
		ends := slices.DeleteFunc(s.got["am"], func(alert string) bool { return alert[0] == '+' })
		if want := slices.Repeat([]string{"-" + open[1:]}, 1+endRepeats); !slices.Equal(ends, want) {
			t.Errorf("after the incident has become critical, the ends are %q, want %q", ends, want)
		}
	})
}
