package web

import (
	"embed"
	"net/http"
	"strings"
)

// A package can embed only its own files.
//go:generate cp ../docs/operate/troubleshooting.md static/troubleshooting.markdown
//go:generate go test -vet=off ../internal/volumes/spec -run TestDashboardOptions -update

//go:embed static
var static embed.FS

// policy is the content security policy: the page may load only its own files and the API,
// and no page may embed it in a frame. Its own frames start downloads.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self'; " +
	"frame-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// mediaType returns the media type of a file by its extension.
func mediaType(name string) string {
	switch _, ext, _ := strings.Cut(name, "."); ext {
	case "html":
		return "text/html; charset=utf-8"
	case "css":
		return "text/css; charset=utf-8"
	case "js":
		return "text/javascript; charset=utf-8"
	case "markdown":
		return "text/markdown; charset=utf-8"
	case "svg":
		return "image/svg+xml"
	}
	return ""
}

// page returns the file of the page at this path, or "".
func page(path string) string {
	switch path {
	case "/":
		return "index.html"
	case "/docs":
		return "docs.html"
	}
	return ""
}

// Handler serves the status page at /, the API's description at /docs, and their files at /ui/.
// notFound answers all other paths.
func Handler(notFound http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name := page(r.URL.Path)
		if name == "" && !strings.HasSuffix(r.URL.Path, ".html") {
			name = strings.TrimPrefix(r.URL.Path, "/ui/")
		}
		body, err := static.ReadFile("static/" + name)
		if err != nil {
			notFound.ServeHTTP(w, r)
			return
		}
		h := w.Header()
		h.Set("Content-Type", mediaType(name))
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		_, _ = w.Write(body) // An error means that the client has disconnected.
	})
}
