package clustercmd

import (
	"regexp"
	"strings"

	"github.com/gravenio/graven/openapi"
)

// knownNames maps the IDs in the API's events to the names that users know.
type knownNames map[string]string

// maxNames bounds knownNames, since logs come and go during a long watch.
const maxNames = 1 << 18

const uuidText = `[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`

var (
	uuidPattern = regexp.MustCompile(uuidText)
	volumeLog   = regexp.MustCompile(`\blog v-(` + uuidText + `)`)
	taskPattern = regexp.MustCompile(`^task ([a-z]+(?:-[a-z]+)*)(?:-` + uuidText + `)+`)
)

// learn remembers the names in an event.
func (n knownNames) learn(e *openapi.Event) {
	if len(n) > maxNames {
		clear(n)
	}
	set := func(id, name string) {
		if id != "" && name != "" {
			n[id] = name
		}
	}
	if l := e.Log; l != nil {
		set(l.LogID, l.Name)
		for _, r := range l.Replicas {
			set(r.ReplicaID, "on "+r.DaemonID)
		}
	}
	if v := e.Volume; v != nil {
		set(v.VolumeID, v.Name)
	}
	if j := e.Journal; j != nil {
		set(j.LogID, j.LogName)
	}
	if o := e.Operator; o != nil {
		set(o.LogID, o.LogName)
	}
}

// in replaces the IDs in a line by names, as far as they are known. A task is called by its kind:
// the line also has its log and daemon.
func (n knownNames) in(line string) string {
	line = taskPattern.ReplaceAllString(line, "task $1")
	line = volumeLog.ReplaceAllStringFunc(line, func(text string) string {
		if name := n[strings.TrimPrefix(text, "log v-")]; name != "" {
			return "log of volume " + name
		}
		return text
	})
	return uuidPattern.ReplaceAllStringFunc(line, func(id string) string {
		if name := n[id]; name != "" {
			return name
		}
		return id
	})
}
