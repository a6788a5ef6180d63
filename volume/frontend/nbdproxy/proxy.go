package nbdproxy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"

	"golang.org/x/time/rate"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/network/rawsock"
	"github.com/gravenio/graven/internal/wait"
)

// Client is the peer of a connection.
type Client struct {
	Name, Address string
	Principal     identity.Principal
	PID           int `json:"-"` // of its process, on a unix socket; otherwise 0
	// Certificate is that of an NBD client that has connected itself; otherwise nil.
	Certificate *x509.Certificate `json:"-"`
	// Relayed says that the client has connected to another agent's proxy, which waits for a quick answer.
	Relayed bool `json:"-"`
}

// Refusal is an error that says that a client may not do something. The client gets its text.
type Refusal string

func (r Refusal) Error() string { return string(r) }

// Volumes are what a proxy offers.
type Volumes interface {
	// List returns the volumes that a client may open.
	List(c Client) []string
	// Dial connects to a volume's server, and waits for that until ctx ends. The client gets the text of an error.
	Dial(ctx context.Context, volume string, c Client) (*Upstream, error)
}

// Options configure a proxy.
type Options struct {
	Volumes Volumes
	Default string // the volume that the empty name means
	// TLS, unless nil, is required of clients. Identify then says who has connected.
	TLS      *tls.Config
	Identify func(*tls.ConnectionState) (identity.Principal, error)
	// Revocations, unless nil, says when the connection of a certificate has to end.
	Revocations *identity.TLS
	Logger      *slog.Logger
}

type proxy struct {
	Options
	warnings *rate.Limiter // anybody can cause them
	census   Census
}

// Serve serves a listener until ctx ends. It then closes the listener and all connections.
func Serve(ctx context.Context, ln net.Listener, o Options) {
	p := &proxy{Options: o, warnings: rate.NewLimiter(1, 20)}
	wait.Accept(ctx, ln, func(conn net.Conn) {
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
		address, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
		c := Client{Name: address, Address: address, Principal: identity.Principal{Via: identity.ViaNothing}, PID: rawsock.PeerPID(conn)}
		known, leave, err := p.census.Count(address)
		if err != nil {
			p.warn(c, err)
			return
		}
		defer leave()
		(&session{proxy: p, conn: conn, client: c, known: known}).serve(ctx)
	})
}

// Refuse answers each of a client's options with the cause of its refusal, until the client gives up.
func Refuse(conn net.Conn, cause error) {
	if _, err := nbdwire.Greet(conn, conn); err != nil {
		return
	}
	for {
		m, err := readOption(conn)
		if err != nil || m.option == nbdwire.OptAbort || m.option == nbdwire.OptExportName { // that has no refusal
			return
		}
		if _, err := conn.Write(message{m.option, nbdwire.RepErrPolicy, []byte(cause.Error())}.asReply()); err != nil {
			return
		}
	}
}

func (p *proxy) warn(c Client, why error) {
	if p.warnings.Allow() {
		p.Logger.Warn("an NBD client was refused", "client", c.Name, "address", c.Address, "why", why)
	}
}
