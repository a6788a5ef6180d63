package control

import (
	"net/http"
	"testing"

	"github.com/gravenio/graven/openapi"
)

// Clients wait only seconds for a gateway whose certificate has just been renewed.
func TestRefusedCredentialsAreTriedAgainSoon(t *testing.T) {
	t.Parallel()
	for _, p := range []openapi.Problem{{Status: http.StatusUnauthorized}, {Status: http.StatusTooManyRequests}} {
		if got := retryAfter(&openapi.ProblemError{Problem: p}); got != troubleEvery {
			t.Errorf("after status %d, the gateway waits for %v", p.Status, got)
		}
	}
}
