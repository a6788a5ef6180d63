package main

import (
	"fmt"
	"strings"

	"github.com/gravenio/graven/openapi"
)

// journalText is an entry as a line.
func journalText(j *openapi.JournalEntry) string {
	return "journal " + journalSubject(j) + " " + string(j.Kind) + ": " + journalDetail(j)
}

// journalSubject names the volume, the log or the daemon that an entry is about.
func journalSubject(j *openapi.JournalEntry) string {
	switch {
	case j.Volume != "":
		return "volume " + j.Volume
	case j.LogName != "":
		return "log " + j.LogName
	case j.DaemonID != "":
		return "daemon " + j.DaemonID
	case len(j.Daemons) > 0:
		return "daemons"
	case len(j.Volumes) > 0:
		return "volumes"
	case len(j.Logs) > 0:
		return "logs"
	}
	return "cluster"
}

func journalDetail(j *openapi.JournalEntry) string {
	text := j.Detail
	for _, g := range j.GivenUp {
		text += fmt.Sprintf("; gave up replica %s: %s", g.ReplicaID, g.Detail)
	}
	if who := journalWho(j); who != "" {
		text += " (" + who + ")"
	}
	return text
}

// journalWho returns the client that caused the entry, as far as it is known.
func journalWho(j *openapi.JournalEntry) string {
	var parts []string
	if j.Who != "" {
		parts = append(parts, "by "+j.Who)
	}
	if j.From != "" {
		parts = append(parts, "from "+j.From)
	}
	return strings.Join(parts, " ")
}
