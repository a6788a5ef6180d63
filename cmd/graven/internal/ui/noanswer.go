package ui

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/auth/identity"
)

// NoAnswerHint returns what to do when no API server has answered, by the cause.
func NoAnswerHint(err error) string {
	switch {
	case IsType[x509.HostnameError](err):
		return "use a host name that is in the server's certificate, or add this name: `graven cluster set --certificate-names HOST`, or in a deployment by hand `graven ca issue server NAME --host HOST --renew`"
	case errors.Is(err, identity.ErrRevoked):
		return "name another server in --api or GRAVEN_API; `graven ca revoked` lists what is revoked"
	case IsType[x509.UnknownAuthorityError](err):
		return "set --tls-ca to the certificate authority of the server; for `graven dev --tls`, set GRAVEN_CONFIG to cli.yaml in its folder"
	case IsType[x509.CertificateInvalidError](err):
		return "the server's certificate is not valid: issue a new one, or compare the clocks of both machines"
	case IsType[tls.RecordHeaderError](err), errors.Is(err, http.ErrSchemeMismatch):
		return "the server does not use TLS: write http:// before its address"
	case IsTLSAlert(err):
		return "the server refuses the client's certificate: check --tls-cert and --tls-key"
	case IsType[*apiclient.ProxyError](err):
		return proxyHint(err)
	case errors.Is(err, errTimeout):
		return "allow more time with --timeout"
	case IsType[*net.DNSError](err):
		return "check the host's name in --api or GRAVEN_API"
	case errors.Is(err, context.DeadlineExceeded), isTimeout(err):
		return "the server is busy, or its packets are lost: check the address in --api or GRAVEN_API, and the firewall"
	}
	return "start a cluster with `graven dev`, or set the address of the API with --api or GRAVEN_API"
}

// proxyHint says how to get around the proxy that has failed.
func proxyHint(err error) string {
	p, _ := errors.AsType[*apiclient.ProxyError](err)
	return fmt.Sprintf("add %s to the list in NO_PROXY if it can be reached without the proxy; else correct %s", p.Server, p.Variable)
}

// IsCertificateError reports whether a server was reached, but it and this client have not agreed on TLS.
func IsCertificateError(err error) bool {
	return IsType[*tls.CertificateVerificationError](err) || IsType[x509.HostnameError](err) ||
		IsType[x509.UnknownAuthorityError](err) || IsType[x509.CertificateInvalidError](err) ||
		errors.Is(err, identity.ErrRevoked) || IsTLSAlert(err) ||
		IsType[tls.RecordHeaderError](err) || errors.Is(err, http.ErrSchemeMismatch)
}

// IsTLSAlert reports whether a peer has ended a connection with a TLS alert. It looks at all wrapped
// errors, because a request may have failed differently at each server.
func IsTLSAlert(err error) bool {
	switch e := err.(type) { //nolint:errorlint // errors.As would stop at the first net.OpError
	case tls.AlertError:
		return true
	case *net.OpError:
		return e.Op == "remote error" || IsTLSAlert(e.Err) // crypto/tls does not export the alert's type
	case interface{ Unwrap() error }:
		return IsTLSAlert(e.Unwrap())
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), IsTLSAlert)
	}
	return false
}

// IsType reports whether an error has the type E, or wraps an error of that type.
func IsType[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

func isTimeout(err error) bool {
	e, ok := errors.AsType[net.Error](err)
	return ok && e.Timeout()
}
