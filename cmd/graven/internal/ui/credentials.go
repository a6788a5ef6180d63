package ui

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/gravenio/graven/apiclient"
	"github.com/gravenio/graven/internal/auth/identity"
	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/settings"
	"github.com/gravenio/graven/internal/words"
)

// Credentials are the certificate and the token by which this process authenticates.
type Credentials struct {
	Files     identity.Files
	tokenFile string
	Loaded    *identity.TLS // from Files; nil until TLS is called

	noProxy bool // see App.chooseWay
}

// tokenVariable holds a token itself. There is no such flag, because all users of a machine
// can see command lines.
const tokenVariable = settings.Prefix + "_TOKEN"

func (c *Credentials) flags(f *pflag.FlagSet) {
	f.StringVar(&c.Files.CA, "tls-ca", "", "PEM `FILE` with the certificate authorities to trust (default the system's)")
	f.StringVar(&c.Files.Cert, "tls-cert", "", "PEM `FILE` with this process's certificate")
	f.StringVar(&c.Files.Key, "tls-key", "", "PEM `FILE` with the private key of --tls-cert")
	f.StringVar(&c.tokenFile, "token-file", "", "`FILE` with a token for the API (default the variable "+tokenVariable+")")
}

// TLS reads the files, once. It returns nil if no file is named and TLS is not needed.
func (c *Credentials) TLS(needed bool, log *slog.Logger) (*identity.TLS, error) {
	if c.Loaded != nil || c.Files.Empty() && !needed {
		return c.Loaded, nil
	}
	t, err := identity.LoadClient(c.Files, log)
	if err != nil {
		return nil, fault.WithHint(TrimIdentityError(err), "%s", FileHint(err, "check --tls-ca, --tls-cert and --tls-key; `graven ca issue` makes a certificate"))
	}
	c.Loaded = t
	return t, nil
}

// Token returns the token. The API client calls it for each request, so that a new token in the
// file is used at once.
func (c *Credentials) Token() (string, error) {
	if c.tokenFile == "" {
		text := textfile.Word(os.Getenv(tokenVariable))
		if text != "" && !isToken(text) {
			return "", fmt.Errorf("%s must contain one token and nothing else", tokenVariable)
		}
		return text, nil
	}
	b, err := smallfile.Read(c.tokenFile, smallfile.MaxText)
	if err != nil {
		return "", fmt.Errorf("--token-file: %w", err)
	}
	text, err := textfile.DecodeWord(b)
	if err != nil {
		return "", fmt.Errorf("--token-file: %s: %w", c.tokenFile, err)
	}
	if !isToken(text) {
		return "", fmt.Errorf("--token-file: %s must contain one token and nothing else", c.tokenFile)
	}
	return text, nil
}

// isToken reports whether the text can be sent in a header: it is printable and has no
// spaces.
func isToken(text string) bool {
	return text != "" && strings.IndexFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) < 0
}

// APIOptions returns the credentials and the TLS settings for requests to the API.
func (c *Credentials) APIOptions(endpoints []string, log *slog.Logger) (apiclient.Options, error) {
	o := apiclient.Options{NoProxy: c.noProxy}
	needed := slices.ContainsFunc(endpoints, func(e string) bool { return strings.HasPrefix(e, "https://") })
	t, err := c.TLS(needed, log)
	if err != nil {
		return o, err
	}
	if t != nil {
		o.DialTLS, o.CurrentTLS = t.DialContext, t.CurrentClient // a transport dials itself behind a proxy, and sets the host
	}
	token, err := c.Token()
	if err != nil || token == "" {
		return o, err
	}
	for _, e := range endpoints {
		if u, err := url.Parse(e); err != nil || u.Scheme != "https" && !Loopback(u.Hostname()) {
			return o, fault.Invalidf("--api: %s would send the token unencrypted: use https://", e)
		}
	}
	o.Token = c.Token
	return o, nil
}

// FileHint returns the hint for a file that can't be read: how to grant access if permission was
// denied, and otherwise the given hint.
func FileHint(err error, other string) string {
	if file, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, fs.ErrPermission) {
		path := words.Shell(file.Path)
		return "run the command as a user who may read the file, or let a service read it: `chgrp graven " + path + " && chmod 640 " + path + "`"
	}
	return other
}

// TrimIdentityError removes the name of package identity from an error's text.
func TrimIdentityError(err error) error {
	if text, ok := strings.CutPrefix(err.Error(), "identity: "); ok {
		return errors.New(text)
	}
	return err
}

// Loopback reports whether only this machine can connect to the host. "" means all
// addresses.
func Loopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
