package notify

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	netmail "net/mail"
	"net/textproto"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"
)

const (
	quitTime = time.Second
	// wrongLogin is a reply that a second attempt without TLS would not change.
	wrongLogin = 535
)

// heloName matches a host's name, or an address in square brackets.
var heloName = regexp.MustCompile(`^([A-Za-z0-9][A-Za-z0-9.-]{0,252}|\[(IPv6:)?[0-9A-Fa-f:.]+\])$`)

// hasImplicitTLS reports whether the connection begins with TLS, and not with STARTTLS.
func (d *Destination) hasImplicitTLS() bool { return d.url.Scheme == "smtps" || d.url.Port() == "465" }

func (d *Destination) mailPort() int {
	port, _ := strconv.Atoi(d.url.Port())
	switch {
	case d.hasImplicitTLS():
		return cmp.Or(port, 465)
	case d.Password == "": // a relay
		return cmp.Or(port, 25)
	}
	return cmp.Or(port, 587)
}

// sendMail calls sent when only the server's confirmation is missing.
func (d *Destination) sendMail(ctx context.Context, m *message, from Origin, sent func()) error {
	letter, err := d.letter(m, from)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // which closes the connection
	session, err := d.openSession(ctx, d.tlsPolicy())
	if err != nil && ctx.Err() == nil && replyCode(err) != wrongLogin && d.tlsPolicy() == mail.TLSOpportunistic {
		withTLS := err
		if session, err = d.openSession(ctx, mail.NoTLS); err != nil && err.Error() != withTLS.Error() {
			err = fmt.Errorf("%w; a second attempt without TLS: %w", withTLS, err)
		}
	}
	if err != nil {
		return err
	}
	defer func() { // it has no effect on the mail
		_ = session.UpdateDeadline(quitTime)
		_ = session.Quit()
	}()
	if err := session.Mail(envelope(d.From)); err != nil {
		return fmt.Errorf("%s refuses the sender: %w", d.Host(), err)
	}
	accepted, refusals := d.nameMailboxes(session)
	if len(accepted) > 0 {
		w, err := session.Data()
		if err != nil && replyCode(err) == 0 && refusals != nil { // the server has hung up after a refusal
			return refusals
		} else if err != nil {
			return fmt.Errorf("%s refuses the mail: %w", d.Host(), err)
		}
		if err := d.handOver(w, letter, sent); err != nil {
			return err
		}
	}
	if refusals != nil {
		refusals.reached = accepted
		return refusals
	}
	return nil
}

// openSession connects and logs in. The connection ends with ctx.
func (d *Destination) openSession(ctx context.Context, policy mail.TLSPolicy) (*smtp.Client, error) {
	conn, err := d.connect(ctx, "tcp", net.JoinHostPort(d.url.Hostname(), strconv.Itoa(d.mailPort())))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // the library heeds the context only while it dials

	client, err := mail.NewClient(d.url.Hostname(), d.mailOptions(conn, policy)...)
	if err != nil {
		return nil, err
	}
	return client.DialToSMTPClientWithContext(ctx)
}

func (d *Destination) letter(m *message, from Origin) (*mail.Msg, error) {
	letter := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if err := errors.Join(letter.From(d.From), letter.To(d.To...)); err != nil {
		return nil, err
	}
	letter.Subject(m.subject(from))
	letter.SetGenHeader("Auto-Submitted", "auto-generated") // so that nobody's vacation notice answers
	letter.SetBodyString(mail.TypeTextPlain, m.body(from))

	// A mail that must be repeated keeps its ID, by which mail systems drop the second one.
	content, _ := json.Marshal(m) // plain types
	sender := strings.TrimSuffix(envelope(d.From), ">")
	domain := sender[strings.LastIndex(sender, "@")+1:]
	letter.SetMessageIDWithValue(fmt.Sprintf("%.16x@%s", sha256.Sum256(content), domain))
	return letter, nil
}

// envelope returns a valid address without its name, in angle brackets.
func envelope(address string) string {
	parsed, err := netmail.ParseAddress(address)
	if err != nil {
		panic(err) // Check has parsed it
	}
	return (&netmail.Address{Address: parsed.Address}).String()
}

// isSameMailbox ignores the names, and the case of the addresses.
func isSameMailbox(x, y string) bool {
	a, errA := netmail.ParseAddress(x)
	b, errB := netmail.ParseAddress(y)
	return errA == nil && errB == nil && strings.EqualFold(a.Address, b.Address)
}

// nameMailboxes goes on after a mailbox that the server refuses. If that ends the session, the others get the mail
// with the next attempt, while that mailbox pauses.
func (d *Destination) nameMailboxes(session *smtp.Client) (accepted []string, refusals *failure) {
	mailboxes := d.To
	if d.only != nil {
		mailboxes = d.only
	}
	for _, mailbox := range mailboxes {
		err := session.Rcpt(envelope(mailbox))
		if err == nil {
			accepted = append(accepted, mailbox)
			continue
		}
		code := replyCode(err)
		if code == 0 && refusals != nil { // the server has hung up after another mailbox
			return nil, refusals
		}
		err = fmt.Errorf("%s refuses %s: %w", d.Host(), envelope(mailbox), err)
		if refusals == nil {
			refusals = &failure{refused: map[string]refusal{}}
		}
		refusals.error = errors.Join(refusals.error, err)
		refusals.refused[mailbox] = refusal{text: d.conceal(err).Error(), isPermanent: code/100 == 5}
		if code == 0 || code == 421 {
			return nil, refusals
		}
	}
	return accepted, refusals
}

func (d *Destination) handOver(w io.WriteCloser, letter *mail.Msg, sent func()) error {
	if _, err := letter.WriteTo(w); err != nil {
		return err
	}
	sent()
	if err := w.Close(); err != nil {
		code := replyCode(err)
		return &failure{
			error:      fmt.Errorf("%s has not taken the mail: %w", d.Host(), err),
			isRejected: code/100 == 5, isSuspect: code/100 == 4 && code != 421, isOfContent: code != 0,
		}
	}
	return nil
}

// replyCode returns 0 for an error that is no reply of the server.
func replyCode(err error) int {
	if reply, ok := errors.AsType[*textproto.Error](err); ok {
		return reply.Code
	}
	return 0
}

// greeting returns the name for EHLO. Strict relays refuse a short name, and a local one. RFC 5321 has a host without
// a full name give its address.
func greeting(hostname string, local net.Addr) string {
	name := strings.ToLower(strings.TrimSuffix(hostname, "."))
	isLocal := slices.Contains([]string{".local", ".localdomain", ".localhost"}, path.Ext(name))
	if strings.Contains(name, ".") && !isLocal && heloName.MatchString(name) && net.ParseIP(name) == nil {
		return name
	}
	switch at, _ := local.(*net.TCPAddr); {
	case at == nil:
		return "[127.0.0.1]"
	case at.IP.To4() == nil:
		return "[IPv6:" + at.IP.String() + "]"
	default:
		return "[" + at.IP.String() + "]"
	}
}

// isLocal reports whether the server is on this host, and so seldom has a certificate for its address.
func (d *Destination) isLocal() bool { return d.isLoopback() && d.CA == "" }

func (d *Destination) tlsPolicy() mail.TLSPolicy {
	switch {
	case d.NoTLS, d.hasImplicitTLS():
		return mail.NoTLS
	case d.isLocal(): // plain text would do, but a submission port demands STARTTLS
		return mail.TLSOpportunistic
	}
	return mail.TLSMandatory
}

func (d *Destination) mailOptions(conn net.Conn, policy mail.TLSPolicy) []mail.Option {
	config := d.tlsConfig()
	config.InsecureSkipVerify = policy == mail.TLSOpportunistic
	dial := func(context.Context, string, string) (net.Conn, error) {
		if d.hasImplicitTLS() {
			return tls.Client(conn, d.tlsConfig()), nil
		}
		return conn, nil
	}
	hostname, _ := os.Hostname() // without one, the address will do
	o := []mail.Option{
		mail.WithPort(d.mailPort()), mail.WithTLSPolicy(policy), mail.WithTLSConfig(config),
		mail.WithDialContextFunc(dial), mail.WithHELO(cmp.Or(d.Helo, greeting(hostname, conn.LocalAddr()))),
		mail.WithTimeout(time.Hour), // the context has the limits
	}
	if d.Password != "" {
		mechanisms := []mail.SMTPAuthType{mail.SMTPAuthPlain, mail.SMTPAuthLogin}
		if d.isLocal() { // the library knows only some addresses of loopback
			mechanisms = []mail.SMTPAuthType{mail.SMTPAuthPlainNoEnc, mail.SMTPAuthLoginNoEnc}
		}
		o = append(o, mail.WithUsername(d.User), mail.WithPassword(d.Password),
			mail.WithOpportunisticSMTPAuth(mechanisms...))
	}
	return o
}
