package server

import (
	"strings"
	"time"

	"github.com/gravenio/graven/store"
)

// narrowing is the parameters search and troubled of a list. The zero value wants all items.
type narrowing struct {
	search string // in lower case
	// With troubled, these have the IDs that have an alarm.
	troubled               *bool
	daemons, logs, volumes map[string]bool
}

func (s *Server) narrowing(search *string, troubled *bool) narrowing {
	n := narrowing{search: strings.ToLower(strings.TrimSpace(deref(search))), troubled: troubled}
	if troubled == nil {
		return n
	}
	n.daemons, n.logs, n.volumes = map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, a := range s.survey(time.Now()).found {
		n.volumes[a.VolumeID] = true
		if a.LogID == "" {
			n.daemons[a.DaemonID] = true
		} else {
			n.logs[a.LogID] = true
		}
	}
	return n
}

func (n narrowing) is(troubled bool) bool { return n.troubled == nil || *n.troubled == troubled }

func (n narrowing) volume(id, name string) bool {
	return n.is(n.volumes[id]) && strings.Contains(name, n.search)
}

func (n narrowing) log(l *store.Log) bool {
	if l.Volume != "" && n.search != l.Name { // the ID in its name would match many searches
		return n.is(n.logs[l.LogID]) && strings.Contains(l.Volume, n.search)
	}
	return n.is(n.logs[l.LogID]) && strings.Contains(l.Name, n.search)
}

func (n narrowing) daemon(d *store.Daemon) bool {
	if !n.is(n.daemons[d.DaemonID]) {
		return false
	}
	found := strings.Contains(d.DaemonID, n.search)
	for _, value := range d.Labels {
		found = found || strings.Contains(strings.ToLower(value), n.search)
	}
	return found
}
