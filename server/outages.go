package server

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gravenio/graven/internal/labels"
	"github.com/gravenio/graven/openapi"
	"github.com/gravenio/graven/store"
)

const (
	// outageGap is the time between two daemons' going down from which they are taken to have different causes.
	outageGap = 10 * time.Minute
	// mostOutages is how many are told apart. The oldest one has all that went down before.
	mostOutages = 4
	// sameMoment is how far apart the leases of processes may expire that have ended together.
	sameMoment = time.Minute
)

// hosts counts the daemons of each host.
type hosts map[string]struct{ all, down int }

func hostLabel(d *store.Daemon) string { return cmp.Or(d.Labels["host"], d.DaemonID) }

func hostsOf(daemons []*store.Daemon) hosts {
	out := make(hosts, len(daemons))
	for _, d := range daemons {
		n := out[hostLabel(d)]
		if n.all++; d.State == store.DaemonDown {
			n.down++
		}
		out[hostLabel(d)] = n
	}
	return out
}

func (h hosts) isDown(host string) bool { return h[host].down == h[host].all }

func (h hosts) count() openapi.HostCounts {
	out := openapi.HostCounts{Total: len(h)}
	for host := range h {
		if h.isDown(host) {
			out.Down++
		}
	}
	return out
}

// outage is daemons that went down at about the same time.
type outage struct {
	daemons      []*store.Daemon // by ID
	hosts        []string        // of these, that have no daemon left
	since        time.Time
	cause, where string
	managed      bool // by `graven cluster`
}

// outagesOf returns the newest outage first. all is sorted by ID.
func outagesOf(all []*store.Daemon, managed bool) (out []*outage) {
	down := slices.DeleteFunc(slices.Clone(all), func(d *store.Daemon) bool { return d.State != store.DaemonDown })
	if len(down) == 0 {
		return nil
	}
	slices.SortFunc(down, func(a, b *store.Daemon) int { return wentDown(b).Compare(wentDown(a)) })
	for _, d := range down {
		if n := len(out); n == 0 || n < mostOutages && out[n-1].since.Sub(wentDown(d)) >= outageGap {
			out = append(out, &outage{managed: managed})
		}
		o := out[len(out)-1]
		o.daemons, o.since = append(o.daemons, d), wentDown(d)
	}
	for _, o := range out {
		slices.SortFunc(o.daemons, func(a, b *store.Daemon) int { return cmp.Compare(a.DaemonID, b.DaemonID) })
		o.describe(all)
	}
	return out
}

// noteMaintenance adds to an incident which of the outage's hosts are in maintenance.
func (o *outage) noteMaintenance(out *openapi.Incident) {
	var texts []string
	for _, d := range maintained(o.daemons) {
		texts = append(texts, d.Host+" is in maintenance until "+d.Until.UTC().Format("2006-01-02 15:04 MST"))
	}
	if len(texts) > 0 {
		slices.Sort(texts)
		out.Detail = some(slices.Compact(texts)) + prefixed("; ", out.Detail, "")
	}
	if o.isPlanned() {
		out.Where += ", in maintenance"
	}
}

// isPlanned reports whether all of its daemons are in maintenance.
func (o *outage) isPlanned() bool {
	return !slices.ContainsFunc(o.daemons, func(d *store.Daemon) bool { return d.MaintenanceUntil.IsZero() })
}

func wentDown(d *store.Daemon) time.Time { return cmp.Or(d.DownSince, d.LastSeen) }

func together(a, b time.Time) bool { return !a.IsZero() && a.Sub(b).Abs() < sameMoment }

// hasHost reports whether a name, with or without its domain, or an address is that of a host of the outage.
func (o *outage) hasHost(name string) bool {
	short, _, _ := strings.Cut(name, ".")
	return name != "" && slices.ContainsFunc(o.daemons, func(d *store.Daemon) bool {
		host := hostLabel(d)
		is := strings.EqualFold(host, name) || strings.EqualFold(host, short) || d.DaemonID == name || d.TCPAddr == name
		return is && slices.Contains(o.hosts, host)
	})
}

// struckAt reports whether a host of the outage fell silent at about this time.
func (o *outage) struckAt(t time.Time) bool {
	return slices.ContainsFunc(o.daemons, func(d *store.Daemon) bool {
		return !d.Stopped && together(t, wentDown(d)) && slices.Contains(o.hosts, hostLabel(d))
	})
}

// describe says what is down: hosts, unless one of them has a daemon left.
func (o *outage) describe(all []*store.Daemon) {
	of, whole, state := hostsOf(all), true, "stopped"
	var names []string
	for _, d := range o.daemons {
		host := hostLabel(d)
		if !of.isDown(host) {
			whole = false
		} else if !slices.Contains(o.hosts, host) {
			o.hosts = append(o.hosts, host)
		}
		if !d.Stopped {
			state = "down"
		}
		names = append(names, d.DaemonID+prefixed(" on ", hostUnlessID(d), ""))
	}
	if !whole || state == "stopped" { // a host whose agent was stopped may well be running
		o.cause, o.where = share(len(names), len(all), "daemon")+" "+state, some(names)
		return
	}
	slices.Sort(o.hosts)
	o.cause, o.where = share(len(o.hosts), len(of), "host")+" down", some(o.hosts)
	if domain := o.domain(all); domain != "" && len(o.hosts) > 1 {
		o.where = "all of " + domain + ": " + o.where
	}
}

func hostUnlessID(d *store.Daemon) string {
	if hostLabel(d) == d.DaemonID {
		return ""
	}
	return hostLabel(d)
}

// domain names the rack or the zone that has exactly these daemons, if there is one.
func (o *outage) domain(all []*store.Daemon) string {
	for _, label := range []string{"rack", "zone"} {
		value := o.daemons[0].Labels[label]
		if value != "" && slices.Equal(o.daemons, slices.DeleteFunc(slices.Clone(all), func(d *store.Daemon) bool { return d.Labels[label] != value })) {
			return fmt.Sprintf("%s %s", label, value)
		}
	}
	return ""
}

// steps says what to do about the outage. lost is a volume whose gateway went with it, or "".
func (o *outage) steps(severity openapi.Severity, lost string) steps {
	var hosts, nodes []string
	for _, d := range o.daemons {
		if node := d.Labels[labels.Node]; node != "" {
			nodes = append(nodes, node)
		} else {
			hosts = append(hosts, hostLabel(d))
		}
	}
	slices.Sort(hosts)
	slices.Sort(nodes)
	var out steps
	if hosts != nil {
		out = append(out, do("systemctl start graven-agent", "on "+some(slices.Compact(hosts))))
	}
	if nodes != nil {
		out = append(out, do("kubectl get pods -A -l app=graven-host -o wide",
			"shows the pod on "+some(nodes)+"; a node without one lacks its label"))
	}
	if lost != "" {
		out = append(out, do("graven volume takeover "+lost, "on another host, to start its guest there"))
	}
	if severity != critical && !o.isPlanned() { // else it is refused, or the host is to return
		remove := "graven daemon rm "
		if o.managed { // it takes a daemon's ID for the host, and also frees the host's seat in etcd
			remove = "graven cluster remove "
		}
		out = append(out, do(remove+o.daemons[0].DaemonID+" --lost", "only if it will never return"))
	}
	return out
}
