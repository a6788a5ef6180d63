package ui

import (
	"maps"
	"slices"

	"github.com/gravenio/graven/openapi"
)

// LabelName is the name of the flag for labels.
const LabelName = "label"

// LabelSelectors returns labels as KEY=VALUE; nil if there are none, so that the request has no label.
func LabelSelectors(labels openapi.Labels) (all []string) {
	for _, k := range slices.Sorted(maps.Keys(labels)) {
		all = append(all, k+"="+labels[k])
	}
	return all
}
