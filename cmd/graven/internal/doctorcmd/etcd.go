package doctorcmd

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/store"
)

// etcdVersion asks for etcd's page /version, which a member may serve at another port.
func etcdVersion(ctx context.Context, endpoint string, o store.DialOptions) (*http.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, doctorPatience)
	defer cancel()
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	if o.TLS != nil {
		transport.TLSClientConfig = o.TLS(namedHost(strings.TrimPrefix(strings.TrimSuffix(endpoint, "/"), "https://")))
	}
	url := strings.TrimSuffix(endpoint, "/") + "/version"
	if !strings.Contains(url, "://") {
		url = "http://" + url
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	rsp, err := transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	return rsp, rsp.Body.Close()
}

// etcdClock compares the clocks.
func (d *doctor) etcdClock(ctx context.Context, endpoint string, o store.DialOptions) {
	sent := time.Now()
	rsp, err := etcdVersion(ctx, endpoint, o)
	if err != nil {
		d.add(checkUnchecked, "clock against "+endpoint, fmt.Sprintf("etcd does not answer by HTTP: %v", err), "")
		return
	}
	d.clock(endpoint, rsp.Header.Get("Date"), sent, time.Now())
}

// noEtcd returns why there is no connection to a member, which etcd's client does not say, or nil.
func noEtcd(ctx context.Context, endpoint string, o store.DialOptions) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second) // the caller has already waited for etcd
	defer cancel()
	rsp, err := etcdVersion(ctx, endpoint, o)
	switch {
	case ctx.Err() != nil:
		return nil
	case err == nil && rsp.StatusCode != http.StatusOK:
		return fault.WithHint(fmt.Errorf("another program answers at %s", endpoint), "correct --etcd-endpoints")
	case errors.Is(err, io.EOF) && o.TLS == nil:
		return fault.WithHint(fmt.Errorf("%s closes connections without TLS", endpoint), "if this member uses TLS, write https:// before its address, and set --etcd-ca, --etcd-cert and --etcd-key")
	case errors.Is(err, io.EOF):
		return fault.WithHint(fmt.Errorf("%s closes connections with TLS", endpoint), "if this member does not use TLS, write http:// before its address, and set no --etcd-ca, --etcd-cert and --etcd-key")
	case ui.IsType[x509.HostnameError](err):
		return fault.WithHint(err, "issue this member's certificate for the host in --etcd-endpoints, or name a host that it has")
	case ui.IsType[x509.UnknownAuthorityError](err):
		return fault.WithHint(err, "set --etcd-ca to the authority of this member's certificate")
	case ui.IsType[x509.CertificateInvalidError](err):
		return fault.WithHint(err, "this member's certificate is not valid: issue a new one, or compare the clocks of both hosts")
	case ui.IsTLSAlert(err):
		return fault.WithHint(err, "etcd refuses the certificate: set --etcd-cert and --etcd-key to a client's certificate of the authority that etcd trusts")
	}
	return err
}
