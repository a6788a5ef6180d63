package notify

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strconv"

	"github.com/wneessen/go-mail"
)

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

func (d *Destination) sendMail(ctx context.Context, m *message, from Origin) error {
	letter := mail.NewMsg(mail.WithNoDefaultUserAgent())
	if err := errors.Join(letter.From(d.From), letter.To(d.To...)); err != nil {
		return err
	}
	letter.Subject(m.subject(from))
	letter.SetGenHeader("Auto-Submitted", "auto-generated") // so that nobody's vacation notice answers
	letter.SetBodyString(mail.TypeTextPlain, m.body(from))

	client, err := mail.NewClient(d.url.Hostname(), d.mailOptions(ctx)...)
	if err != nil {
		return err
	}
	if err := client.DialAndSendWithContext(ctx, letter); err != nil && !letter.IsDelivered() {
		return err
	}
	return nil
}

func (d *Destination) mailOptions(ctx context.Context) []mail.Option {
	// A mail server on this host seldom has a certificate for the name localhost.
	policy := mail.TLSMandatory
	if d.NoTLS || d.hasImplicitTLS() || d.isLoopback() && d.CA == "" {
		policy = mail.NoTLS
	}
	dial := func(_ context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { _ = conn.Close() }) // the library heeds the context only while it dials
		if d.hasImplicitTLS() {
			return tls.Client(conn, d.tlsConfig()), nil
		}
		return conn, nil
	}
	o := []mail.Option{
		mail.WithPort(d.mailPort()), mail.WithTLSPolicy(policy), mail.WithTLSConfig(d.tlsConfig()),
		mail.WithDialContextFunc(dial), mail.WithoutNoop(), mail.WithoutRset(),
	}
	if d.Password != "" {
		o = append(o, mail.WithUsername(d.User), mail.WithPassword(d.Password),
			mail.WithOpportunisticSMTPAuth(mail.SMTPAuthPlain, mail.SMTPAuthLogin))
	}
	return o
}
