package transfer

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/gravenio/graven/internal/auth/grant"
	"github.com/gravenio/graven/internal/network/pinnedtls"
)

// connectTime limits a connection's setup with its handshake.
const connectTime = 3 * time.Second

// Key is one side's key for one transfer.
type Key struct {
	Name string // the SHA-256 of the public key, which the peer must be told
	cert tls.Certificate
}

// NewKey returns a random key.
func NewKey() (*Key, error) {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return nil, err
	}
	var template x509.Certificate
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, public, private)
	if err != nil {
		return nil, err
	}
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return nil, err
	}
	return &Key{grant.ClientKey(leaf), tls.Certificate{Certificate: [][]byte{der}, PrivateKey: private, Leaf: leaf}}, nil
}

func (k *Key) config(peer string) *tls.Config {
	return pinnedtls.Config(peer, "the peer has another key than the control plane has named", k.cert)
}

// Dial connects to the owner that has the key peer. The stream is closed when ctx ends.
func (k *Key) Dial(ctx context.Context, address, peer string) (*Stream, error) {
	conn, err := (&net.Dialer{Timeout: connectTime}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	s := newStream(conn, tls.Client, k.config(peer))
	if err := s.handshake(ctx); err != nil {
		return nil, err
	}
	return s.until(ctx), nil
}

// maxHandshakes is how many connections of a listener may be in their handshakes.
const maxHandshakes = 8

// Accept waits up to patience for the server that has the key peer, and ignores other connections.
// It closes the listener. The stream is closed when ctx ends.
func (k *Key) Accept(ctx context.Context, ln net.Listener, peer string, patience time.Duration) (*Stream, error) {
	waiting, end := context.WithTimeout(ctx, patience)
	defer end()
	context.AfterFunc(waiting, func() { _ = ln.Close() })
	var handshakes sync.WaitGroup
	slots, found := make(chan struct{}, maxHandshakes), make(chan *Stream, 1)
	for {
		slots <- struct{}{}
		conn, err := ln.Accept()
		if err != nil {
			break
		}
		handshakes.Go(func() {
			defer func() { <-slots }()
			if s := newStream(conn, tls.Server, k.config(peer)); s.handshake(waiting) == nil {
				select {
				case found <- s:
					end()
				default:
					s.Close()
				}
			}
		})
	}
	end()
	if handshakes.Wait(); len(found) == 0 {
		return nil, fmt.Errorf("the API server has not connected to %s", ln.Addr())
	}
	return (<-found).until(ctx), nil
}

func (s *Stream) handshake(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, connectTime)
	defer cancel()
	err := s.conn.HandshakeContext(ctx)
	if err != nil {
		s.Close()
	}
	return err
}

func (s *Stream) until(ctx context.Context) *Stream {
	s.release = context.AfterFunc(ctx, func() { _ = s.conn.Close() })
	return s
}
