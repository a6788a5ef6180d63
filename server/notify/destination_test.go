package notify

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

func TestWrongFiles(t *testing.T) {
	t.Parallel()
	const letter = "kind: mail\nfrom: a@example.com\n" + "to: [b@example.com]\n"
	for content, want := range map[string]string{
		"":                                                              "line 1 is not",
		"kind: slack\nhunter2: x":                                       "line 2 is not",
		"kind: slack\n<<: hunter2":                                      "line 2 is not",
		"kind: slack\n<<: {hunter2: x}":                                 "line 2 is not",
		"kind: slack\n<<: &a {<<: *a}":                                  "line 2 is not",
		"kind: https://h/hunter2":                                       "the kind is",
		"kind: slack\nurl: h/hunter2":                                   "must begin with https://HOST",
		"kind: slack\nurl: 'http://u:hunter2%@h'":                       "must begin with https://HOST",
		"kind: slack\nurl: http://h:70000/hunter2":                      "port must be",
		"kind: ntfy\nurl: https://h/":                                   "must end with the topic",
		"kind: slack\nurl: http://h\nfrom: b@example.com":               "only for mail",
		"kind: slack\nurl: http://h\ntoken: \"hunter2\\nX: y\"":         "several lines",
		"kind: slack\nurl: http://h\ndelay: 1ms":                        "delay is 1ms",
		"kind: slack\nurl: http://h\nseverity: info":                    "warning or critical",
		"kind: slack\nurl: http://h\nca: hunter2":                       "ca must contain",
		"kind: mail\nurl: h":                                            "needs from and to",
		"kind: mail\nurl: h\nfrom: a@example.com\n" + "to: [\"b\\nc\"]": "no mail address",
		letter + "url: https://h":                                       "must begin with smtp://HOST",
		letter + "url: h\npassword: hunter2":                            "only one of user and password",
		letter + "url: u:hunter2@h\nno-tls: true":                       "in the clear",
	} {
		_, err := Parse("ops", []byte(content))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v, want an error with %q", content, err, want)
		}
	}
}

func TestFilesAsPeopleWriteThem(t *testing.T) {
	t.Parallel()
	const letter, defaults = "url: h\nfrom: a@h\nkind: ", "mail warning 1m0s "
	for content, want := range map[string]string{
		"kind: Slack\nurl: http://h\ndelay: 1d":                         "slack warning 24h0m0s [] false",
		"Kind: NTFY\nURL: http://h/t\nSeverity: Critical\ndelay: 5 min": "ntfy critical 5m0s [] false",

		"delay: 2m\n<<: {kind: slack, delay: 3m}\nurl: http://h":   "slack warning 2m0s [] false",
		"<<: [{kind: slack}, {kind: ntfy, <<: {url: 'http://h'}}]": "slack warning 1m0s [] false",
		letter + "mail\n<<: {to: &a b@h}\nto: *a":                  defaults + "[b@h] false",

		letter + "mail\nto: b@h\nno_tls: yes":         defaults + "[b@h] true",
		letter + "E-Mail\nto: b@h, c@h\ndelay:":       defaults + "[b@h c@h] false",
		letter + "smtp\nto: b@h; c@h b@h":             defaults + "[b@h c@h] false",
		letter + "mail\nto:\n- '\"B, c\" <b@h>, d@h'": defaults + `["B, c" <b@h> d@h] false`,
	} {
		d, err := Parse("ops", []byte(content))
		if err != nil {
			t.Errorf("%q: %v", content, err)
		} else if got := fmt.Sprintf("%s %s %v %s %t", d.Kind, d.Severity, d.Delay, d.To, d.NoTLS); got != want {
			t.Errorf("%q is %s, want %s", content, got, want)
		}
	}
}

func TestNames(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"", ".a", "a/b", "../a", "a b", "A", strings.Repeat("a", 41), "https://h/hunter2"} {
		if err := CheckName(name); err == nil || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("kind: mail\nurl: u:p@h:587\nfrom: a@example.com\n" + "to: [b@example.com]\ndelay: 90s")
	f.Add("kind: alertmanager\nurl: HTTP://[::1]:9093/a?b=c\ntoken: t")
	f.Fuzz(func(t *testing.T, content string) {
		d, err := Parse("ops", []byte(content))
		if err != nil {
			return
		}
		again, err := Parse("ops", d.Encode())
		if err != nil {
			t.Fatalf("%s: %v", d.Encode(), err)
		}
		if again.Host() != d.Host() || again.Password != d.Password || again.Delay != d.Delay {
			t.Errorf("%s became %s", d.Encode(), again.Encode())
		}
		if bytes.Equal(d.Encode(), d.Encode()) {
			t.Error("the file's hash would confirm a guess of the password")
		}
	})
}
