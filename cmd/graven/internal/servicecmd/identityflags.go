package servicecmd

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"slices"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/cmd/graven/internal/ui"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/words"
	"github.com/gravenio/graven/server"
	"github.com/gravenio/graven/store"
)

// defaultRate is how many requests a second each client may send.
const defaultRate = 1000

// IdentityFlags are the server's flags for authentication and limits.
type IdentityFlags struct {
	tokens   string
	jwt      identity.JWTOptions
	EtcdTLS  identity.Files
	hosts    []string
	origins  []string
	rate     int
	insecure bool

	etcdInsecure bool
	etcdLoaded   *identity.TLS // nil until etcd has read EtcdTLS, or without
}

func (fl *IdentityFlags) flags(f *pflag.FlagSet) {
	f.StringVar(&fl.tokens, "tokens", "", "`FILE` with the hashes of valid tokens; see `graven token`")
	f.StringVar(&fl.jwt.Keys, "jwt-keys", "", "`FILE` with public keys (JSON Web Key Set) that verify JSON Web Tokens")
	f.StringVar(&fl.jwt.Issuer, "jwt-issuer", "", "required issuer (iss) of JSON Web Tokens")
	f.StringVar(&fl.jwt.Audience, "jwt-audience", "", "required audience (aud) of JSON Web Tokens")
	f.StringVar(&fl.jwt.RolesClaim, "jwt-roles-claim", "graven_roles", "claim with the client's roles")
	f.StringVar(&fl.jwt.GroupsClaim, "jwt-groups-claim", "graven_groups", "claim with the client's groups")
	f.StringVar(&fl.EtcdTLS.CA, "etcd-ca", "", "PEM `FILE` with the certificate authority of etcd")
	f.StringVar(&fl.EtcdTLS.Cert, "etcd-cert", "", "PEM `FILE` with the client certificate for etcd")
	f.StringVar(&fl.EtcdTLS.Key, "etcd-key", "", "PEM `FILE` with the private key of --etcd-cert")
	f.BoolVar(&fl.etcdInsecure, "etcd-insecure", false,
		"use etcd without a client certificate: anyone who can connect to etcd can read and change everything")
	f.StringSliceVar(&fl.hosts, "hosts", nil, "host names and addresses under which the server answers (default any, "+
		"but without authentication only localhost and IP addresses)")
	originsFlag(f, &fl.origins)
	f.IntVar(&fl.rate, "rate-limit", defaultRate, "requests a second that each client may send; 0 for no limit")
	insecureFlag(f, &fl.insecure)
}

// options returns the server's options. Without a certificate, tokens or JSON Web Tokens, clients are
// not authenticated.
func (fl *IdentityFlags) options(a *ui.App, log *slog.Logger) (server.Options, error) {
	o := server.Options{Logger: log, Version: a.Build.Version, Hosts: fl.hosts, Origins: fl.origins, RateLimit: fl.rate}
	if fl.rate < 0 {
		return o, fault.Invalidf("--rate-limit is %d: must be 0 or more", fl.rate)
	}
	if err := checkOrigins(fl.origins); err != nil {
		return o, err
	}
	who := &identity.Authenticator{}
	var err error
	if a.Files.Cert != "" {
		if who.TLS, err = a.TLS(false, log); err != nil {
			return o, err
		}
		if o.TLS, err = who.TLS.Server(tls.RequestClientCert); err != nil {
			return o, ui.TrimIdentityError(err)
		}
	}
	if fl.tokens != "" {
		if who.Tokens, err = identity.LoadTokens(fl.tokens, log); err != nil {
			return o, fault.WithHint(ui.TrimIdentityError(err), "create the file with `graven token new NAME --role ROLE --file %s`", words.Shell(fl.tokens))
		}
	}
	if fl.jwt.Keys != "" || fl.jwt.Issuer != "" || fl.jwt.Audience != "" {
		if fl.jwt.Keys == "" || fl.jwt.Issuer == "" || fl.jwt.Audience == "" {
			return o, fault.Invalidf("--jwt-keys, --jwt-issuer and --jwt-audience go together: set all three")
		}
		if who.JWTs, err = identity.LoadJWTs(fl.jwt, log); err != nil {
			return o, fmt.Errorf("--jwt-keys: %w", ui.TrimIdentityError(err))
		}
	}
	switch {
	case who.TLS == nil && who.Tokens == nil && who.JWTs == nil:
		return o, nil
	case a.Files.CA == "" && who.Tokens == nil && who.JWTs == nil:
		return o, fault.Invalidf("with TLS, clients must authenticate, but no method is configured: set --tls-ca, --tokens or --jwt-keys")
	}
	o.Identities = who
	return o, nil
}

// etcd returns the options for the connection to etcd.
func (fl *IdentityFlags) etcd(endpoints []string, log *slog.Logger) (store.DialOptions, error) {
	o := store.DialOptions{Logger: log}
	isOpen := func(endpoint string) bool { return !store.IsGuarded(endpoint) }
	if fl.EtcdTLS.Cert == "" && !fl.etcdInsecure && slices.ContainsFunc(endpoints, isOpen) {
		return o, fault.Invalidf("an etcd that needs no client certificate lets anyone who can connect to it read " +
			"and change everything: set --etcd-ca, --etcd-cert and --etcd-key, or accept that with --etcd-insecure")
	}
	if fl.EtcdTLS.Empty() {
		return o, nil
	}
	t, err := identity.Load(fl.EtcdTLS, log)
	if err != nil {
		return o, fault.WithHint(ui.TrimIdentityError(err), "check --etcd-ca, --etcd-cert and --etcd-key")
	}
	o.TLS, fl.etcdLoaded = t.Client, t
	return o, nil
}
