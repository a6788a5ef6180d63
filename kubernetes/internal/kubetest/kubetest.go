package kubetest

import (
	"encoding/json"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/gravenio/graven/kubernetes/kube"
)

// API is a server, with a client for the namespace graven.
type API struct {
	*kube.Client
	tb testing.TB

	mu      sync.Mutex
	objects map[string]kube.Fields // by resource and name, such as pods/a
}

// New returns an API without objects, which ends with the test.
func New(tb testing.TB) *API {
	a := &API{tb: tb, objects: map[string]kube.Fields{}}
	server := httptest.NewServer(a)
	tb.Cleanup(server.Close)
	token := func() (string, error) { return "", nil }
	a.Client = &kube.Client{URL: server.URL, HTTP: server.Client(), Token: token, Namespace: "graven"}
	return a
}

// Set creates an object such as pods/a, and merges a text in YAML into it.
func (a *API) Set(key, text string) {
	a.tb.Helper()
	var patch kube.Fields
	if err := yaml.Unmarshal([]byte(text), &patch); err != nil {
		a.tb.Fatal(err)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.objects[key] = merge(merge(a.objects[key], patch), kube.Fields{"metadata": kube.Fields{"name": path.Base(key)}})
}

// Remove deletes an object.
func (a *API) Remove(key string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.objects, key)
}

// Field returns an object's field by the names that lead to it, or nil.
func (a *API) Field(key string, names ...string) any {
	a.mu.Lock()
	defer a.mu.Unlock()
	var value any = a.objects[key]
	for _, name := range names {
		fields, _ := value.(kube.Fields)
		value = fields[name]
	}
	return value
}

func merge(object, patch kube.Fields) kube.Fields {
	merged := kube.Fields{}
	maps.Copy(merged, object)
	for name, value := range patch {
		if fields, ok := value.(kube.Fields); ok {
			former, _ := merged[name].(kube.Fields)
			value = merge(former, fields)
		}
		merged[name] = value
	}
	return merged
}

func keyOf(urlPath string) string {
	_, key, _ := strings.Cut(strings.Replace(urlPath, "/v2/", "/v1/", 1), "/v1/")
	return strings.TrimPrefix(key, "namespaces/graven/")
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var body kube.Fields
	_ = json.NewDecoder(r.Body).Decode(&body) // most requests have none
	key := keyOf(r.URL.Path)
	if r.Method == http.MethodPost {
		m, _ := body["metadata"].(kube.Fields)
		name, _ := m["name"].(string)
		key += "/" + name
	}
	object, exists := a.objects[key]
	switch isApply := r.URL.Query().Has("fieldManager"); {
	case !strings.Contains(key, "/"):
		var items []kube.Fields
		for _, other := range slices.Sorted(maps.Keys(a.objects)) {
			if path.Dir(other) == key {
				items = append(items, a.objects[other])
			}
		}
		object = kube.Fields{"items": items}
	case r.Method == http.MethodPost && exists:
		w.WriteHeader(http.StatusConflict)
		object = kube.Fields{"reason": "AlreadyExists"}
	case r.Method == http.MethodPost, isApply:
		a.objects[key] = body
	case !exists:
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodPatch:
		a.objects[key] = merge(object, body)
	case r.Method == http.MethodDelete:
		delete(a.objects, key)
	}
	_ = json.NewEncoder(w).Encode(object) // the client notices
}
