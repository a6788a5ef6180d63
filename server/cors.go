package server

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// anyOrigin in Options.Origins allows every site.
const anyOrigin = "*"

// CheckOrigin returns an error unless the text is valid in Options.Origins.
func CheckOrigin(text string) error {
	u, err := url.Parse(text)
	switch {
	case text == anyOrigin:
		return nil
	case err != nil, u.Scheme != "http" && u.Scheme != "https", u.Hostname() == "", strings.Contains(u.Host, anyOrigin),
		text != strings.ToLower(u.Scheme+"://"+u.Host):
		return fmt.Errorf("%.100q must be an origin in lower case, such as https://ui.example.com, without a path; or * for every site", text)
	case u.Scheme == "https" && u.Port() == "443", u.Scheme == "http" && u.Port() == "80", strings.HasSuffix(u.Host, ":"):
		return fmt.Errorf("%.100q must not name the default port, because browsers leave it out", text)
	}
	return nil
}

func (s *Server) allowsOrigin(origin string) bool {
	return origin != "" && (slices.Contains(s.o.Origins, origin) || slices.Contains(s.o.Origins, anyOrigin))
}

// isForeignPage reports whether a web page of another allowed site may read the answer. The client certificate of such a
// request must not count: Chromium sends it even when the page asks for no credentials, and then shows the answer.
func (s *Server) isForeignPage(r *http.Request) bool {
	origin := r.Header.Get("Origin")
	return s.allowsOrigin(origin) && origin != "https://"+r.Host
}

// shareWithOrigins lets web pages of the allowed origins read the answers (CORS), without credentials.
func (s *Server) shareWithOrigins(next http.Handler) http.Handler {
	if len(s.o.Origins) == 0 {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Add("Vary", "Origin")
		if origin := r.Header.Get("Origin"); s.allowsOrigin(origin) {
			h.Set("Access-Control-Allow-Origin", origin)
			h.Set("Access-Control-Expose-Headers", "Accept-Ranges, Content-Range, ETag, Graven-Revision, Location, Preference-Applied, Retry-After, WWW-Authenticate, X-Request-Id")
			if r.Method == http.MethodOptions {
				h.Set("Access-Control-Allow-Methods", "GET, HEAD, PUT, POST, PATCH, DELETE")
				h.Set("Access-Control-Allow-Headers", "Authorization, Content-Type, Idempotency-Key, If-Match, If-Modified-Since, "+
					"If-None-Match, If-Range, If-Unmodified-Since, Last-Event-ID, Prefer, Range, X-Request-Id")
				h.Set("Access-Control-Max-Age", "600")
			}
		}
		next.ServeHTTP(w, r)
	})
}
