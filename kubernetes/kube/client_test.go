package kube

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestCreateTakesOnlyItsOwnConflictForSuccess(t *testing.T) {
	t.Parallel()
	for reason, exists := range map[string]bool{"AlreadyExists": true, "Conflict": false} {
		api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusConflict)
			fmt.Fprintf(w, `{"reason": %q}`, reason)
		}))
		c := Client{URL: api.URL, HTTP: api.Client(), Token: func() (string, error) { return "t", nil }}
		if err := c.Create(t.Context(), "/api/v1/pods", Fields{}); (err == nil) != exists {
			t.Errorf("%s: the result is %v", reason, err)
		}
		api.Close()
	}
}
