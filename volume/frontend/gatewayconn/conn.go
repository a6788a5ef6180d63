package gatewayconn

import (
	"cmp"
	"context"
	"crypto/subtle"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/network/bulktls"
	"github.com/gravenio/graven/internal/network/pinnedtls"
	"github.com/gravenio/graven/internal/volumes/roster"
)

const (
	setupTime = 5 * time.Second
	maxHello  = 4 << 10
)

// Hello tells a gateway whose connection this is.
type Hello struct {
	Secret  string `json:"secret"`
	Client  string `json:"client"`
	Address string `json:"address"`
}

// Dial connects to a gateway. key is the digest of its TLS key, or "" for no TLS. own has the proxy's certificate, or is nil.
func Dial(ctx context.Context, network, address, key string, own *identity.TLS, hello Hello) (net.Conn, error) {
	text, err := json.Marshal(hello)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, setupTime)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	if key != "" {
		config := pinnedtls.Config(key, "another process than the volume's gateway answers")
		if own != nil {
			config.GetClientCertificate = own.CurrentClient().GetClientCertificate
		}
		secured := bulktls.New(conn, tls.Client, config)
		conn, err = secured, secured.HandshakeContext(ctx)
	}
	if err == nil {
		_, err = conn.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(text))), text...))
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// Greet is the gateway's side of Dial. cert is nil for no TLS. Unless revocations is nil, the connection ends
// when the proxy's certificate is revoked. The caller closes the returned connection, also after an error.
func Greet(raw net.Conn, cert *tls.Certificate, revocations *identity.TLS, secret string) (net.Conn, Hello, error) {
	conn := raw
	_ = conn.SetDeadline(time.Now().Add(setupTime)) // if that fails, so does the read
	if cert != nil {
		config := pinnedtls.AnyClient(*cert)
		config.ClientAuth = tls.RequestClientCert // only for revocations; the secret authenticates the proxy
		conn = bulktls.New(conn, tls.Server, config)
	}
	hello, err := readHello(conn, secret)
	if secured, ok := conn.(*bulktls.Conn); ok && err == nil && revocations != nil {
		if chain := secured.ConnectionState().PeerCertificates; len(chain) > 0 {
			holder := identity.HolderOf(chain[0])
			secured.OnClose, err = revocations.OnRevoked(holder, func(error) { _ = raw.Close() }), revocations.CheckHolder(holder)
		}
	}
	return conn, hello, cmp.Or(err, conn.SetDeadline(time.Time{}))
}

func readHello(r io.Reader, secret string) (hello Hello, _ error) {
	var n uint16
	if err := binary.Read(r, binary.BigEndian, &n); err != nil {
		return hello, err
	}
	if n > maxHello {
		return hello, fmt.Errorf("a hello of %d bytes, at most %d", n, maxHello)
	}
	text := make([]byte, n)
	if _, err := io.ReadFull(r, text); err != nil {
		return hello, err
	}
	if json.Unmarshal(text, &hello) != nil || subtle.ConstantTimeCompare([]byte(hello.Secret), []byte(secret)) != 1 || !roster.IsName(hello.Client) {
		return Hello{}, errors.New("the peer is no proxy of this gateway")
	}
	return hello, nil
}
