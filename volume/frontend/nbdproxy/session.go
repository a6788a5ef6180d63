package nbdproxy

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/bulktls"
	"github.com/gravenio/graven/internal/network/nbdwire"
	"github.com/gravenio/graven/internal/volumes/roster"
	"github.com/gravenio/graven/internal/wait"
	"github.com/gravenio/graven/internal/words"
)

const (
	optionTime = 10 * time.Second
	serverTime = time.Minute      // for a volume's server to become available, and again for its decision
	listTime   = 2 * time.Second  // for the snapshots of all volumes
	echoTime   = 10 * time.Second // in place of serverTime; the client also asks other proxies
)

// session is the negotiation with one client.
type session struct {
	*proxy
	conn   net.Conn
	client Client
	known  func() // says that the client has authenticated

	zeroes, secured, structured bool
	stranger                    error    // why the client's certificate is refused
	contexts                    *message // its last SET_META_CONTEXT, if that has succeeded

	server   *Upstream // or nil
	volume   string    // of that server
	traffic  *traffic  // with that server
	unwatch  func()    // ends the watch over that traffic
	snapshot bool      // the last option has named a snapshot
}

func (s *session) serve(ctx context.Context) {
	defer func() { _ = s.conn.Close() }() // startTLS replaces conn
	if err := s.negotiate(ctx); err != nil {
		if s.dropServer(); ctx.Err() == nil && !errors.Is(err, io.EOF) {
			s.warn(s.client, err)
		}
		return
	}
	left := func(bool) {}
	if s.server.Entered != nil && !s.snapshot {
		left = s.server.Entered()
	}
	left(relay(ctx, s.conn, s.server.Conn, s.traffic))
	s.dropServer()
}

func (s *session) dropServer() {
	if s.server != nil {
		s.unwatch()
		s.server.End()
	}
	s.server = nil
}

func (s *session) isAuthenticated() bool { return s.TLS == nil || s.secured && s.stranger == nil }

func allow(conn net.Conn, d time.Duration) {
	_ = conn.SetDeadline(time.Now().Add(d)) // if that fails, so does the next read or write
}

// negotiate returns nil when the client has chosen an export.
func (s *session) negotiate(ctx context.Context) error {
	allow(s.conn, optionTime)
	flags, err := nbdwire.Greet(s.conn, s.conn)
	if err != nil {
		return err
	}
	for s.zeroes = flags&nbdwire.FlagNoZeroes == 0; ; {
		m, err := readOption(s.conn)
		if err != nil {
			return err
		}
		if chosen, err := s.option(ctx, m); chosen || err != nil {
			return err
		}
	}
}

// knownOptions are those that a proxy answers or forwards once it knows its client; read-only.
var knownOptions = []uint32{
	nbdwire.OptExportName, nbdwire.OptList, nbdwire.OptInfo, nbdwire.OptGo,
	nbdwire.OptListMeta, nbdwire.OptSetMeta, nbdwire.OptHost, nbdwire.OptEcho, nbdwire.OptRelay, nbdwire.OptMapping,
}

func (s *session) option(ctx context.Context, m message) (chosen bool, _ error) {
	switch {
	case m.option == nbdwire.OptAbort:
		_ = s.reply(m, nbdwire.RepAck, "") // the client need not wait for it
		return false, io.EOF
	case m.option == nbdwire.OptStartTLS:
		return false, s.startTLS(ctx, m)
	case s.TLS != nil && !s.secured:
		return false, s.refuse(m, nbdwire.RepErrTLSRequired,
			errors.New("this cluster requires TLS with a client certificate: use nbds://, or tls-creds in QEMU"))
	case m.option == nbdwire.OptStructured && len(m.data) == 0:
		s.structured = true
		s.dropServer()
		return false, s.reply(m, nbdwire.RepAck, "")
	case !slices.Contains(knownOptions, m.option):
		return false, s.reply(m, nbdwire.RepErrUnsup, "this server does not support the option")
	case s.stranger != nil:
		return false, s.refuse(m, nbdwire.RepErrPolicy, s.stranger)
	}
	s.known()
	switch m.option {
	case nbdwire.OptHost:
		if !roster.IsName(string(m.data)) {
			return false, s.reply(m, nbdwire.RepErrInvalid, "that is no name of a host")
		}
		s.client.Name, s.client.Certificate = string(m.data), nil // Graven reads a renewed file
		s.dropServer()
		return false, s.reply(m, nbdwire.RepAck, "")
	case nbdwire.OptRelay:
		return false, s.relayFor(m)
	case nbdwire.OptList:
		return false, s.list(ctx, m)
	case nbdwire.OptMapping:
		if !s.client.Relayed {
			return false, s.refuse(m, nbdwire.RepErrPolicy, errors.New("only an agent can connect for a mapping"))
		}
	}
	return s.forward(ctx, m)
}

// relayFor makes this the connection of another proxy's client.
func (s *session) relayFor(m message) error {
	c := Client{Relayed: true}
	switch {
	case !s.client.Principal.Is(identity.RoleDaemon):
		return s.refuse(m, nbdwire.RepErrPolicy,
			fmt.Errorf("%s is no agent, so it can't connect for another client", s.client.Principal))
	case json.Unmarshal(m.data, &c) != nil || !roster.IsName(c.Name):
		return s.reply(m, nbdwire.RepErrInvalid, "that describes no client")
	}
	s.client = c
	s.dropServer()
	return s.reply(m, nbdwire.RepAck, "")
}

func (s *session) send(b []byte) error {
	if s.isAuthenticated() {
		allow(s.conn, optionTime)
	}
	_, err := s.conn.Write(b)
	return err
}

func (s *session) reply(to message, kind uint32, text string) error {
	return s.send(message{to.option, kind, []byte(words.Clip(text, nbdwire.MaxString))}.asReply())
}

func (s *session) refuse(m message, kind uint32, why error) error {
	if m.option == nbdwire.OptExportName { // it has no such answer
		return why
	}
	s.warn(s.client, why)
	return s.reply(m, kind, why.Error())
}

// startTLS accepts any certificate in the handshake, so that the client gets a refusal with a reason.
func (s *session) startTLS(ctx context.Context, m message) error {
	switch {
	case s.TLS == nil:
		return s.reply(m, nbdwire.RepErrPolicy, "this server has no TLS: connect without it")
	case s.secured || len(m.data) > 0:
		return s.reply(m, nbdwire.RepErrInvalid, "STARTTLS comes once, and has no data")
	}
	if err := s.reply(m, nbdwire.RepAck, ""); err != nil {
		return err
	}
	secured := bulktls.New(s.conn, tls.Server, s.TLS)
	if err := secured.HandshakeContext(ctx); err != nil {
		return fmt.Errorf("TLS: %w", err)
	}
	s.conn, s.secured = secured, true
	state := secured.ConnectionState()
	s.client.Principal, s.stranger = s.Identify(&state)
	if s.client.Name = s.client.Principal.Name; len(state.PeerCertificates) > 0 {
		s.client.Certificate = state.PeerCertificates[0]
	}
	if client := s.client; s.Revocations != nil && s.stranger == nil && client.Certificate != nil {
		secured.OnClose = s.Revocations.OnRevoked(identity.HolderOf(client.Certificate), func(why error) {
			s.warn(client, why)
			_ = secured.NetConn().Close() // the session notices
		})
	}
	return nil
}

// connect makes a volume's server the present one, and repeats the client's choices there.
func (s *session) connect(ctx context.Context, volume string, patience time.Duration) error {
	if s.server != nil && s.volume == volume {
		return nil
	}
	s.dropServer()
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	server, err := s.Volumes.Dial(ctx, volume, s.client)
	if err != nil {
		return err
	}
	s.server, s.volume, s.traffic = server, volume, newTraffic(s.structured)
	s.unwatch = wait.Background(context.WithoutCancel(ctx), watch{server, s.traffic, s.Logger.With("client", s.client.Name, "volume", volume)}.run)
	if s.structured {
		err = server.setUp(ctx, func() error { return server.tell(message{option: nbdwire.OptStructured}) })
	}
	if s.contexts != nil && err == nil {
		if of, _ := s.contexts.export(); strings.HasPrefix(of+"@", volume+"@") {
			err = server.setUp(ctx, func() error { return server.tell(*s.contexts) })
		}
	}
	if err != nil {
		s.dropServer()
	}
	return err
}

// forward has the volume's server answer an option that names an export.
func (s *session) forward(ctx context.Context, m message) (chosen bool, err error) {
	if m.option == nbdwire.OptSetMeta {
		s.contexts = nil
	}
	m = m.orNamed(s.Default)
	export, ok := m.export()
	volume, _, snapshot := strings.Cut(export, "@")
	s.snapshot = snapshot
	if !ok {
		return false, s.reply(m, nbdwire.RepErrInvalid, "the option's lengths don't fit")
	}
	patience := serverTime
	if m.option == nbdwire.OptEcho {
		patience = echoTime
	}
	if err := s.connect(ctx, volume, patience); errors.As(err, new(Refusal)) {
		return false, s.refuse(m, nbdwire.RepErrPolicy, err)
	} else if err != nil {
		return false, s.refuse(m, nbdwire.RepErrUnknown, err)
	}
	server := s.server
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	s.traffic.expect(1)
	defer s.traffic.answered(1)
	if allow(server, 2*serverTime); m.option == nbdwire.OptExportName { // the server may be a proxy
		return true, s.chooseByName(m)
	}
	last, err := server.ask(m, func(reply message) error { return s.send(reply.asReply()) })
	if m.option == nbdwire.OptSetMeta && last.kind == nbdwire.RepAck {
		s.contexts = &m
	}
	return m.option == nbdwire.OptGo && last.kind == nbdwire.RepAck, err
}

func (s *session) chooseByName(m message) error {
	if _, err := s.server.Write(m.asOption()); err != nil {
		return err
	}
	answer := make([]byte, nbdwire.ExportSize, nbdwire.ExportSize+nbdwire.ExportZeroes)
	if _, err := io.ReadFull(s.server, answer); err != nil {
		return err
	}
	if s.zeroes {
		answer = answer[:cap(answer)]
	}
	return s.send(answer)
}

// list leaves out the snapshots of volumes whose servers don't answer in time.
func (s *session) list(ctx context.Context, m message) error {
	ctx, cancel := context.WithTimeout(ctx, listTime)
	defer cancel()
	for _, volume := range s.Volumes.List(s.client) {
		replies := message{nbdwire.OptList, nbdwire.RepServer, nbdwire.AppendData(nil, []byte(volume))}.asReply()
		if ctx.Err() == nil && s.connect(ctx, volume, listTime) == nil {
			replies = append(replies, s.snapshots(ctx)...)
		}
		if err := s.send(replies); err != nil {
			return err
		}
	}
	return s.reply(m, nbdwire.RepAck, "")
}

func (s *session) snapshots(ctx context.Context) (replies []byte) {
	defer s.dropServer()
	_ = s.server.setUp(ctx, func() error { // see list
		_, err := s.server.ask(message{option: nbdwire.OptList}, func(reply message) error {
			if name, _ := reply.export(); reply.kind == nbdwire.RepServer && strings.HasPrefix(name, s.volume+"@") {
				replies = append(replies, reply.asReply()...)
			}
			return nil
		})
		return err
	})
	return replies
}
