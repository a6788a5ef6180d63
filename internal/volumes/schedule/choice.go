package schedule

import (
	"slices"
	"strings"
)

// Choice selects volumes by their group or their owner. The zero value selects none.
type Choice string

// AllVolumes selects each volume.
const AllVolumes Choice = "all"

const groupPrefix, ownerPrefix = "group:", "owner:"

// OfGroup selects the volumes that policies take together under a name.
func OfGroup(name string) Choice { return Choice(groupPrefix + name) }

// OfOwner selects the volumes of a client, or of a group of clients.
func OfOwner(name string) Choice { return Choice(ownerPrefix + name) }

// IsOfGroup reports whether the choice is a result of [OfGroup].
func (c Choice) IsOfGroup() bool { return strings.HasPrefix(string(c), groupPrefix) }

// IsOfOwner reports whether the choice is a result of [OfOwner].
func (c Choice) IsOfOwner() bool { return strings.HasPrefix(string(c), ownerPrefix) }

// IsValid reports whether the text is one of these choices.
func (c Choice) IsValid() bool {
	kind, name, _ := strings.Cut(string(c), ":")
	return c == AllVolumes || (name != "" && (kind+":" == groupPrefix || kind+":" == ownerPrefix))
}

// Includes reports whether a volume is selected.
func (c Choice) Includes(together, owner string, groups []string) bool {
	isOwner := func(name string) bool { return c == OfOwner(name) }
	return c.IsValid() &&
		(c == AllVolumes || c == OfGroup(together) || isOwner(owner) || slices.ContainsFunc(groups, isOwner))
}
