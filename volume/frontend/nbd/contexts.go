package nbd

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/gravenio/graven/internal/network/nbdwire"
)

// A context is something that a client can ask of parts of an export. All have base:allocation. A snapshot has one more for each that is
// older, named and answered as QEMU's server does it for its dirty bitmaps: backup tools know these.

const (
	contextName    = "base:allocation"
	changesContext = "qemu:dirty-bitmap:" // and the older snapshot's name
	maxContexts    = 16                   // that a client can choose
	contextID      = 1                    // of the first that a client has chosen
)

// allContexts returns the names of the contexts that an export has.
func (e *export) allContexts() []string {
	var names []string
	if e.mapper != nil {
		names = append(names, contextName)
	}
	if e.snapshot != nil {
		for _, older := range newest(e.snapshot.Older()) {
			names = append(names, changesContext+older)
		}
	}
	return names
}

// metaContext answers LIST_META_CONTEXT and SET_META_CONTEXT.
func (c *conn) metaContext(option uint32, data []byte) error {
	if option == nbdwire.OptSetMeta {
		c.contexts = nil // also if this request is refused
	}
	name, queries, ok := parseQueries(data)
	switch {
	case !ok:
		return c.reply(option, nbdwire.RepErrInvalid, []byte("the option's lengths don't fit"))
	case !c.structured:
		return c.reply(option, nbdwire.RepErrInvalid, []byte("structured replies have to be negotiated first"))
	}
	e, err := c.find(name)
	if err != nil {
		return c.refuse(option, err)
	}
	if option == nbdwire.OptListMeta {
		return c.sendContexts(option, listed(e.allContexts(), queries))
	}
	chosen := selected(e.allContexts(), queries)
	if len(chosen) > maxContexts {
		return c.reply(option, nbdwire.RepErrTooBig,
			fmt.Appendf(nil, "%d contexts are too many; choose at most %d", len(chosen), maxContexts))
	}
	c.contexts, c.contextsOf = chosen, e.name
	return c.sendContexts(option, chosen)
}

// selected returns the contexts that are asked for by name.
func selected(names, queries []string) []string {
	asked := map[string]bool{}
	for _, q := range queries {
		asked[q] = true
	}
	return slices.DeleteFunc(names, func(name string) bool { return !asked[name] })
}

// listed is selected for a list, where a query can also mean several contexts, and none means all.
func listed(names, queries []string) []string {
	if len(queries) == 0 {
		return names
	}
	for _, several := range []string{"base:", "qemu:", changesContext} {
		if !slices.Contains(queries, several) {
			continue
		}
		for _, name := range names {
			if strings.HasPrefix(name, several) {
				queries = append(queries, name)
			}
		}
	}
	return selected(names, queries)
}

// sendContexts sends the names of contexts, and their IDs if they were chosen.
func (c *conn) sendContexts(option uint32, names []string) error {
	var b []byte
	for i, name := range names {
		id := uint32(0)
		if option == nbdwire.OptSetMeta {
			id = contextID + uint32(i)
		}
		b = nbdwire.AppendReply(b, option, nbdwire.RepMetaContext,
			append(binary.BigEndian.AppendUint32(nil, id), name...))
	}
	_, err := c.net.Write(nbdwire.AppendReply(b, option, nbdwire.RepAck, nil))
	return err
}

// parseQueries returns the export's name and the queries in the data of an option for contexts.
func parseQueries(data []byte) (name []byte, queries []string, ok bool) {
	text := func() (b []byte) {
		b, data, ok = nbdwire.CutData(data)
		return b
	}
	if name = text(); !ok || len(data) < 4 {
		return nil, nil, false
	}
	n := binary.BigEndian.Uint32(data)
	data = data[4:]
	for ; n > 0; n-- {
		q := text()
		if !ok {
			return nil, nil, false
		}
		queries = append(queries, string(q))
	}
	return name, queries, len(data) == 0
}
