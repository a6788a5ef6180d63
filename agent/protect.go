package agent

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"golang.org/x/net/netutil"

	"github.com/gravenio/graven/internal/network/localuser"
)

// protect limits the connections of a listener for HTTP. It adds TLS, or else refuses this machine's other users.
func (a *Agent) protect(ln net.Listener, maxConnections int, secured *tls.Config) net.Listener {
	if secured != nil {
		return tls.NewListener(netutil.LimitListener(ln, maxConnections), secured)
	}
	return netutil.LimitListener(localuser.Guard{Tell: localuser.TellHTTP, Logger: a.log}.Listener(ln), maxConnections)
}

// LocalOnly refuses requests whose Host is neither localhost nor an IP address. It prevents DNS
// rebinding: a web page that reads from this machine through its user's browser. A request
// without Host, as load balancers send by HTTP/1.0, does not come from a browser.
func LocalOnly(next http.Handler) http.Handler { return underNames(next, "localhost") }

// underOwnNames is LocalOnly, but also accepts the machine's name, and the names in the agent's addresses.
func (a *Agent) underOwnNames(next http.Handler) http.Handler {
	machine, _ := os.Hostname() // "" matches no name
	o, names := &a.opts, []string{"localhost"}
	for _, address := range []string{machine, o.Listen, o.Advertise, o.StoreListen, o.StoreAdvertise, o.MetricsListen} {
		if name := nameIn(address); isName(name) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return underNames(next, names...)
}

func underNames(next http.Handler, names ...string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if host := nameIn(r.Host); isName(host) && !slices.Contains(names, host) {
			text := fmt.Sprintf("Host %.100q is refused: use an IP address, or %s", r.Host, strings.Join(names, ", "))
			http.Error(w, text, http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func nameIn(address string) string { return strings.ToLower((&url.URL{Host: address}).Hostname()) }

// isName reports whether a host is a name for DNS. Only an address of IPv6 has a colon.
func isName(host string) bool {
	return host != "" && net.ParseIP(host) == nil && !strings.Contains(host, ":")
}
