package labels

import (
	"strings"

	"github.com/gravenio/graven/internal/fault"
	"github.com/gravenio/graven/internal/files/textfile"
)

// Node is the label of an agent that runs in a pod. It has the name of the pod's node.
const Node = "kubernetes-node"

// Parse parses arguments with one or several KEY=VALUE. Labels have no commas or spaces; the server checks the other characters.
func Parse(args []string) (map[string]string, error) {
	var labels map[string]string
	for _, arg := range args {
		for item := range strings.FieldsFuncSeq(arg, func(r rune) bool { return r == ',' || r == ';' }) {
			for _, label := range splitLabels(textfile.Word(item)) {
				k, v, err := parseLabel(label, arg)
				if err != nil {
					return nil, err
				}
				if old, twice := labels[k]; twice && old != v {
					return nil, fault.Invalidf("--label sets %s twice, to %q and %q", k, old, v)
				}
				if labels == nil {
					labels = map[string]string{}
				}
				labels[k] = v
			}
		}
	}
	return labels, nil
}

// splitLabels splits a text without commas before each word that begins another KEY=VALUE.
func splitLabels(text string) (all []string) {
	words := strings.Fields(text)
	for i, word := range words {
		begins := strings.Index(word, "=") > 0 || i+1 < len(words) && words[i+1][0] == '='
		if last := len(all) - 1; last >= 0 && (!begins || !strings.Contains(all[last], "=")) {
			all[last] += " " + word
		} else {
			all = append(all, word)
		}
	}
	return all
}

// parseLabel parses one label of an argument.
func parseLabel(label, arg string) (k, v string, err error) {
	k, v, ok := strings.Cut(label, "=")
	k, v = textfile.Word(k), textfile.Word(v)
	switch {
	case !ok || k == "":
		return "", "", fault.Invalidf("--label is %q: must be KEY=VALUE, or several with commas between them", arg)
	case strings.Contains(k, " "):
		return "", "", fault.Invalidf("--label is %q: a label has no spaces; write %s", label, strings.ReplaceAll(k+"="+v, " ", "-"))
	case strings.Contains(v, " "):
		return "", "", fault.Invalidf("--label %s is %q: a label has no spaces; write %s", k, v, strings.ReplaceAll(v, " ", "-"))
	}
	return k, v, nil
}
