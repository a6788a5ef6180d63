package kube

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
	"os"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/words"
)

const (
	account     = "/var/run/secrets/kubernetes.io/serviceaccount/"
	requestTime = 20 * time.Second
)

// Client sends requests. Its methods take the path of an object, or of a collection.
type Client struct {
	URL       string
	HTTP      *http.Client
	Token     func() (string, error)
	Namespace string // of this pod
}

// InPod finds the API as it is given to each pod with a service account.
func InPod() (*Client, error) {
	authority, noAuthority := os.ReadFile(account + "ca.crt")
	namespace, noNamespace := os.ReadFile(account + "namespace")
	if err := cmp.Or(noAuthority, noNamespace); err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	address := net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"))
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}
	return &Client{
		URL: "https://" + address, HTTP: &http.Client{Transport: transport},
		Namespace: strings.TrimSpace(string(namespace)),
		Token: func() (string, error) { // it is renewed
			token, err := os.ReadFile(account + "token")
			return strings.TrimSpace(string(token)), err
		},
	}, nil
}

// Own returns the path of a collection in the pod's namespace, or of an object in it. The API is "v1", or one with a
// group, such as "apps/v1".
func (c *Client) Own(api string, parts ...string) string {
	return Path(api, append([]string{"namespaces", c.Namespace}, parts...)...)
}

// Path is Own for what is in no namespace.
func Path(api string, parts ...string) string {
	prefix := "/apis/"
	if api == "v1" {
		prefix = "/api/"
	}
	return prefix + api + "/" + strings.Join(parts, "/")
}

// Get returns an object.
func Get[T any](ctx context.Context, c *Client, path string) (*T, error) {
	var object T
	if err := c.send(ctx, http.MethodGet, path, "", nil, &object); err != nil {
		return nil, err
	}
	return &object, nil
}

// Find is Get, but returns nil if there is no such object.
func Find[T any](ctx context.Context, c *Client, path string) (*T, error) {
	object, err := Get[T](ctx, c, path)
	return object, unless(http.StatusNotFound, err)
}

// List returns the objects of a collection. The path may have a query.
func List[T any](ctx context.Context, c *Client, path string) ([]T, error) {
	var list struct{ Items []T }
	err := c.send(ctx, http.MethodGet, path, "", nil, &list)
	return list.Items, err
}

// Create adds an object to a collection, unless that has one with its name.
func (c *Client) Create(ctx context.Context, collection string, object any) error {
	err := c.send(ctx, http.MethodPost, collection, "application/json", object, nil)
	if r, ok := errors.AsType[*refusal](err); ok && r.reason == "AlreadyExists" { // a conflict on a quota has 409, too
		return nil
	}
	return err
}

// Apply creates an object, or sets its fields. It removes those that only an earlier Apply has set.
func (c *Client) Apply(ctx context.Context, path string, object any) error {
	path += "?fieldManager=graven&force=true"
	return c.send(ctx, http.MethodPatch, path, "application/apply-patch+yaml", object, nil)
}

// Merge changes an object by a JSON merge patch.
func (c *Client) Merge(ctx context.Context, path string, patch any) error {
	return c.send(ctx, http.MethodPatch, path, "application/merge-patch+json", patch, nil)
}

// Amend is Merge, but also merges the items of lists such as a pod's containers, by their names.
func (c *Client) Amend(ctx context.Context, path string, patch any) error {
	return c.send(ctx, http.MethodPatch, path, "application/strategic-merge-patch+json", patch, nil)
}

// RequestToken returns a token of a pod's service account that is valid for a time, while the pod exists.
func (c *Client) RequestToken(ctx context.Context, pod *Pod, lasts time.Duration) (string, error) {
	request := Fields{"spec": Fields{
		"expirationSeconds": int64(lasts.Seconds()),
		"boundObjectRef":    Reference{API: "v1", Kind: "Pod", Name: pod.Metadata.Name, UID: pod.Metadata.UID},
	}}
	var answer struct{ Status struct{ Token string } }
	path := c.Own("v1", "serviceaccounts", pod.Spec.ServiceAccountName, "token")
	err := c.send(ctx, http.MethodPost, path, "", request, &answer)
	return answer.Status.Token, err
}

// Delete deletes an object that may not exist.
func (c *Client) Delete(ctx context.Context, path string) error {
	return unless(http.StatusNotFound, c.send(ctx, http.MethodDelete, path, "", nil, nil))
}

// refusal is an answer with the status of an error.
type refusal struct {
	status int
	reason string
	text   string
}

func (r *refusal) Error() string { return r.text }

// Refused returns the HTTP status with which Kubernetes has refused a request, or 0.
func Refused(err error) int {
	if r, ok := errors.AsType[*refusal](err); ok {
		return r.status
	}
	return 0
}

func unless(status int, err error) error {
	if Refused(err) == status {
		return nil
	}
	return err
}

func (c *Client) send(ctx context.Context, method, path, contentType string, body, answer any) error {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	token, err := c.Token()
	if err != nil {
		return err
	}
	var content []byte
	if body != nil {
		if content, err = json.Marshal(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, c.URL+path, bytes.NewReader(content))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	req.Header.Set("Content-Type", cmp.Or(contentType, "application/json"))
	rsp, err := c.HTTP.Do(req)
	if err != nil {
		return err
	}
	defer rsp.Body.Close()
	if rsp.StatusCode >= http.StatusMultipleChoices {
		var why struct{ Reason, Message string }
		_ = json.NewDecoder(io.LimitReader(rsp.Body, 1<<16)).Decode(&why) // a proxy sends no JSON
		text := fmt.Sprintf("Kubernetes answers %s %s with %s", method, req.URL.Path, rsp.Status)
		return &refusal{rsp.StatusCode, why.Reason, strings.TrimSuffix(text+": "+words.Clip(why.Message, 500), ": ")}
	}
	if answer == nil {
		_, err = io.Copy(io.Discard, rsp.Body) // so that the connection stays
		return err
	}
	return json.NewDecoder(rsp.Body).Decode(answer)
}
