package agent

import (
	"net/http"

	"github.com/gravenio/graven/internal/auth/identity"
)

// checkHolder returns an error if the certificate for which a grant was issued is revoked.
func (a *Agent) checkHolder(holder string) error {
	if a.opts.Revocations == nil {
		return nil
	}
	return a.opts.Revocations.CheckHolder(holder)
}

// endIfRevoked ends the session when the certificate for which its grant was issued is revoked.
func (t *target) endIfRevoked(holder string) {
	if list := t.a.opts.Revocations; list != nil {
		t.unwatch = list.OnRevoked(holder, func(why error) { t.end.tell(grantError(why)) })
	}
}

// refuseRevoked checks each request, because a connection can last for days.
func (a *Agent) refuseRevoked(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
			if err := a.checkHolder(identity.HolderOf(r.TLS.PeerCertificates[0])); err != nil {
				w.Header().Set("Connection", "close")
				http.Error(w, err.Error(), http.StatusForbidden)
				return
			}
		}
		next.ServeHTTP(w, r)
	})
}
