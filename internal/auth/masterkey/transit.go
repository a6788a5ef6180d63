package masterkey

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/smallfile"
	"github.com/gravenio/graven/internal/files/textfile"
	"github.com/gravenio/graven/internal/words"
)

const (
	// transitTimeout leaves an API server the time for two requests before its client gives up.
	transitTimeout = 3 * time.Second
	maxAnswer      = 1 << 20 // bytes
)

// Transit is the transit engine of OpenBao or Vault.
type Transit struct {
	mount     *url.URL
	tokenFile string
	client    *http.Client
}

// NewTransit checks the settings, and does not connect. address is that of the service, or of the engine's mount,
// such as https://vault:8200/v1/transit. The token is read for each request. Without caFile, the system's
// authorities count.
func NewTransit(address, tokenFile, caFile string) (*Transit, error) {
	u, err := url.Parse(strings.TrimSpace(address))
	if err != nil || u.Host == "" || u.User != nil || u.Scheme != "https" && u.Scheme != "http" {
		return nil, fault.Invalidf("--transit must be a URL without a user, such as https://vault:8200/v1/transit")
	}
	if host := u.Hostname(); u.Scheme == "http" && host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return nil, fault.Invalidf("--transit is %s: must begin with https://, because keys are sent there", u)
	}
	mount := strings.Trim(strings.TrimPrefix(u.Path+"/", "/v1/"), "/")
	u.Path = "/v1/" + cmp.Or(mount, "transit")
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if caFile != "" {
		text, err := smallfile.Read(caFile, smallfile.MaxText)
		if err != nil {
			return nil, fault.Invalidf("--transit-ca: %s", err)
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fault.Invalidf("--transit-ca is %s: must have a certificate in PEM", caFile)
		}
	}
	return &Transit{u, tokenFile, &http.Client{
		Timeout:   transitTimeout,
		Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true},
		// A redirection would take the token and the keys to an address that no setting names.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// texts is the body of a request, and the data of an answer.
type texts struct {
	Plaintext  []byte `json:"plaintext,omitempty"`
	Ciphertext string `json:"ciphertext,omitempty"`
}

func (t *Transit) wrap(ctx context.Context, name, volumeID string, keys []byte) (string, error) {
	got, err := t.call(ctx, "encrypt", name, texts{Plaintext: append([]byte(volumeID+"\n"), keys...)})
	if err != nil {
		return "", err
	}
	// A token that may only encrypt would make volumes that no gateway can open.
	_, err = t.unwrap(ctx, name, volumeID, got.Ciphertext)
	return got.Ciphertext, err
}

func (t *Transit) unwrap(ctx context.Context, name, volumeID, sealed string) ([]byte, error) {
	got, err := t.call(ctx, "decrypt", name, texts{Ciphertext: sealed})
	if err != nil {
		return nil, err
	}
	keys, ok := bytes.CutPrefix(got.Plaintext, []byte(volumeID+"\n"))
	if !ok {
		return nil, errMismatch(name)
	}
	return keys, nil
}

func (t *Transit) call(ctx context.Context, operation, name string, in texts) (texts, error) {
	failed := func(kind error, why string) (texts, error) { //nolint:unparam // the results of call
		why = words.Clip(strings.Join(strings.Fields(why), " "), 200)
		err := fmt.Errorf("the key service at %s does not %s with master key %s: %s", t.mount, operation, name, why)
		return texts{}, fault.Mark(err, kind)
	}
	body, _ := json.Marshal(in) // plain types
	rsp, err := t.send(ctx, http.MethodPost, t.mount.JoinPath(operation, strings.TrimPrefix(name, TransitPrefix)), body)
	if err != nil {
		return failed(ErrUnavailable, err.Error())
	}
	defer rsp.Body.Close()
	var answer struct {
		Data   texts
		Errors []string
	}
	err = json.NewDecoder(io.LimitReader(rsp.Body, maxAnswer)).Decode(&answer)
	switch why := cmp.Or(strings.Join(answer.Errors, "; "), rsp.Status); {
	case rsp.StatusCode == http.StatusBadRequest, rsp.StatusCode == http.StatusNotFound:
		return failed(ErrUnusable, why)
	case rsp.StatusCode == http.StatusForbidden: // the token may be about to be renewed
		return failed(ErrUnavailable, why+"; check the key's name, the token and its policy")
	case rsp.StatusCode != http.StatusOK:
		return failed(ErrUnavailable, why)
	case err != nil:
		return failed(ErrUnavailable, "its answer is incomplete, or not that of a transit engine")
	}
	return answer.Data, nil
}

// VersionOf returns which version of a key in the transit engine has wrapped data keys, such as vault:v2:. The service
// retires each version on its own.
func VersionOf(sealed string) string { return sealed[:strings.LastIndexByte(sealed, ':')+1] }

// TokenLife returns for how long the token stays valid, and for how long it was issued. Both are zero if the token
// never expires, or if the service does not tell: a token may lack that right, and other requests show an outage.
func (t *Transit) TokenLife(ctx context.Context) (left, lifetime time.Duration) {
	rsp, err := t.send(ctx, http.MethodGet, t.mount.ResolveReference(&url.URL{Path: "/v1/auth/token/lookup-self"}), nil)
	if err != nil {
		return 0, 0
	}
	defer rsp.Body.Close()
	var answer struct {
		Data struct {
			TTL         int64 `json:"ttl"`
			CreationTTL int64 `json:"creation_ttl"`
		}
	}
	if rsp.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(rsp.Body, maxAnswer)).Decode(&answer) != nil {
		return 0, 0
	}
	return time.Duration(answer.Data.TTL) * time.Second, time.Duration(answer.Data.CreationTTL) * time.Second
}

func (t *Transit) send(ctx context.Context, method string, to *url.URL, body []byte) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, method, to.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	r.Header.Set("X-Vault-Request", "true")
	if t.tokenFile != "" { // or else a local proxy adds the token
		token, err := smallfile.Read(t.tokenFile, smallfile.MaxText)
		if err != nil {
			return nil, fmt.Errorf("--transit-token-file: %w", err)
		}
		word, err := textfile.DecodeWord(token)
		if err != nil {
			return nil, fmt.Errorf("--transit-token-file: %s: %w", t.tokenFile, err)
		}
		r.Header.Set("X-Vault-Token", word)
	}
	rsp, err := t.client.Do(r)
	return rsp, cmp.Or(errors.Unwrap(err), err) // without the URL
}
