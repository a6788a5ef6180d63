package notify

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/openapi"
)

// Kind says how a destination gets its messages.
type Kind string

// The kinds of destinations. A heartbeat gets no messages, but a request at intervals while the cluster works.
const (
	Mail         Kind = "mail"
	Slack        Kind = "slack"
	Ntfy         Kind = "ntfy"
	Alertmanager Kind = "alertmanager"
	Webhook      Kind = "webhook"
	Heartbeat    Kind = "heartbeat"
)

// Kinds returns all kinds.
func Kinds() []Kind { return []Kind{Mail, Slack, Ntfy, Alertmanager, Webhook, Heartbeat} }

const (
	// DefaultDelay outlasts a restart of a service, and an election in etcd.
	DefaultDelay = time.Minute
	maxDelay     = 24 * time.Hour
	maxReceivers = 50
)

// Destination is all that a server needs to send messages to one place.
type Destination struct {
	Name string `yaml:"-"`
	Kind Kind   `yaml:"kind"`
	URL  string `yaml:"url"`
	// User and Password are those of SMTP, or of HTTP's basic authentication. Token is a bearer token.
	User     string   `yaml:"user,omitempty"`
	Password string   `yaml:"password,omitempty"`
	Token    string   `yaml:"token,omitempty"`
	From     string   `yaml:"from,omitempty"`
	To       []string `yaml:"to,omitempty"`
	// Helo is the name with which this host greets the mail server.
	Helo string `yaml:"helo,omitempty"`
	// Severity is the lowest that is told.
	Severity openapi.Severity `yaml:"severity,omitempty"`
	// Delay is how long an incident must last, and how long it must be over. For a heartbeat, it is the interval.
	Delay time.Duration `yaml:"delay,omitempty"`
	// CA has the authorities of the server's certificate, in PEM, in place of the system's.
	CA string `yaml:"ca,omitempty"`
	// NoTLS sends mail without STARTTLS.
	NoTLS bool `yaml:"no-tls,omitempty"`

	url  *url.URL // set by Check
	only []string // the mailboxes that get a mail, unless all do
	// dial and proxy replace the network and the environment's proxy in tests.
	dial  func(ctx context.Context, network, address string) (net.Conn, error)
	proxy *url.URL
}

// String returns the destination's name, so that no log gets a secret.
func (d Destination) String() string { return d.Name }

// Host returns the only part of the URL that is no secret.
func (d Destination) Host() string { return d.url.Host }

// CheckName returns an error unless a destination can have the name.
func CheckName(name string) error {
	isValid := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= '0' && r <= '9' || strings.ContainsRune("._-", r)
	}
	if name == "" || len(name) > 40 || strings.ContainsAny(name[:1], "._-") || strings.TrimFunc(name, isValid) != "" {
		// A URL in the wrong place may be a secret.
		name, _, _ = strings.Cut(name, "/")
		return fault.Invalidf("the destination is called %.40q: its name must have 1 to 40 of a-z 0-9 . _ -", name)
	}
	return nil
}

// Check completes a destination with the defaults, and says what is wrong with it.
func (d *Destination) Check() error {
	d.normalize()
	switch {
	case !slices.Contains(Kinds(), d.Kind):
		kind, _, _ := strings.Cut(string(d.Kind), "/")
		return fmt.Errorf("the kind is %.20q: must be mail, slack, ntfy, alertmanager, webhook or heartbeat", kind)
	case d.Severity != openapi.SeverityWarning && d.Severity != openapi.SeverityCritical:
		return fmt.Errorf("severity is %.20q: must be warning or critical", d.Severity)
	case d.Delay < time.Second || d.Delay > maxDelay:
		return fmt.Errorf("delay is %v: must be 1s to 24h", d.Delay)
	case strings.ContainsFunc(d.User+d.Password+d.Token, unicode.IsControl):
		return errors.New("the user, the password or the token has several lines: must be one line")
	case strings.Contains(d.CA, "PRIVATE KEY"):
		return errors.New("ca has a private key: keep only the certificates")
	case d.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(d.CA)):
		return errors.New("ca must contain a certificate in PEM, from its BEGIN line to its END line")
	}
	if err := d.parseURL(); err != nil {
		return err
	}
	switch {
	case (d.User == "") != (d.Password == ""):
		return errors.New("there is only one of user and password: give both, or neither")
	case d.Kind == Mail:
		return d.checkMail()
	case d.From != "" || len(d.To) > 0 || d.Helo != "" || d.NoTLS:
		return fmt.Errorf("from, to, helo and no-tls are only for mail, not for %s", d.Kind)
	case d.Token != "" && d.User != "":
		return errors.New("there is both a token and a password: give only one")
	}
	return nil
}

// normalize reads the values as people type them.
func (d *Destination) normalize() {
	d.Kind = Kind(strings.ToLower(string(d.Kind)))
	if d.Kind == "smtp" || d.Kind == "email" || d.Kind == "e-mail" {
		d.Kind = Mail
	}
	d.Severity = cmp.Or(openapi.Severity(strings.ToLower(string(d.Severity))), openapi.SeverityWarning)
	d.Delay, d.To = cmp.Or(d.Delay, DefaultDelay), splitAddresses(d.To)
}

// parseURL moves the credentials out of the URL. Its errors don't repeat the URL, which may be a secret.
func (d *Destination) parseURL() (err error) {
	text, schemes := strings.TrimSpace(d.URL), []string{"https", "http"}
	if d.Kind == Mail {
		if schemes = []string{"smtp", "smtps"}; !strings.Contains(text, "://") {
			text = "smtp://" + text
		}
	}
	d.url, err = url.Parse(text)
	if err != nil || !slices.Contains(schemes, d.url.Scheme) || d.url.Hostname() == "" {
		return fmt.Errorf("the URL must begin with %s://HOST or %s://HOST, and escape special characters",
			schemes[0], schemes[1])
	}
	if port, err := strconv.ParseUint(cmp.Or(d.url.Port(), "1"), 10, 16); err != nil || port == 0 {
		return errors.New("the URL's port must be 1 to 65535")
	}
	if d.Kind == Ntfy && strings.Trim(d.url.Path, "/") == "" {
		return errors.New("the URL must end with the topic, as in https://HOST/TOPIC")
	}
	password, _ := d.url.User.Password()
	d.User, d.Password = cmp.Or(d.User, d.url.User.Username()), cmp.Or(d.Password, password)
	d.url.User = nil
	d.URL = d.url.String()
	return nil
}

func (d *Destination) checkMail() error {
	switch {
	case d.From == "" || len(d.To) == 0:
		return errors.New("mail needs from and to")
	case len(d.To) > maxReceivers:
		return fmt.Errorf("to has %d addresses: must have at most %d", len(d.To), maxReceivers)
	case d.Token != "":
		return errors.New("mail takes a user and a password, but no token")
	case d.Helo != "" && !heloName.MatchString(d.Helo):
		return errors.New("helo must be a host's name, such as h1.example.com")
	case d.NoTLS && d.hasImplicitTLS():
		return errors.New("smtps:// and port 465 always use TLS: leave no-tls out")
	case d.NoTLS && d.Password != "" && !d.isLoopback():
		return errors.New("no-tls would send the password in the clear: leave one of them out")
	}
	for _, address := range append([]string{d.From}, d.To...) {
		if _, err := mail.ParseAddress(address); err != nil {
			return fmt.Errorf("%.80q is no mail address: write it like ops@example.com", address)
		}
	}
	return nil
}

func (d *Destination) isLoopback() bool {
	return d.url.Hostname() == "localhost" || net.ParseIP(d.url.Hostname()).IsLoopback()
}

func (d *Destination) tlsConfig() *tls.Config {
	c := &tls.Config{ServerName: d.url.Hostname(), MinVersion: tls.VersionTLS12}
	if d.CA != "" {
		c.RootCAs = x509.NewCertPool()
		c.RootCAs.AppendCertsFromPEM([]byte(d.CA))
	}
	return c
}

// conceal returns an error's text in one line, and without the secrets that a server's answer may repeat.
func (d *Destination) conceal(err error) error {
	text := err.Error()
	for _, secret := range []string{d.Password, d.Token, d.url.RawQuery, d.url.EscapedPath(), d.url.Path} {
		if len(secret) > 1 {
			text = strings.ReplaceAll(text, secret, "…")
		}
	}
	return errors.New(words.Clip(words.OneLine(text), 300))
}
