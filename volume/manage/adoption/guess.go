package adoption

import (
	"fmt"
	"time"

	"github.com/gravenio/graven/volume/format"
)

// Guess says why it is uncertain whether the volume was deleted, and how the user decides; "" if it
// is certain.
func (v *Volume) Guess() string {
	switch {
	case !v.pruned:
		return ""
	case v.Deleted:
		return fmt.Sprintf("volume %s is taken for deleted, because it has only the objects that its clones need, and its data goes with the last clone. "+
			"To keep the volume, adopt it as %.8[1]s=NAME", v.ID)
	}
	return fmt.Sprintf("volume %s is taken for damaged, but may have been deleted: it has only the objects that its clones need. "+
		"If it was deleted, adopt the clones with --deleted %.8s", v.Name, v.ID)
}

// MarkDeleted records the user's word that an origin was deleted. Call it before Plan.
func (c *Catalog) MarkDeleted(volume string) error {
	v, err := c.find(volume)
	switch {
	case err != nil:
		return err
	case !v.Deleted && !v.pruned:
		return fmt.Errorf("volume %s shows no sign of a deletion: adopt it, and then delete it with `graven volume rm`", v.Title())
	}
	v.Deleted, v.pruned = true, false
	return nil
}

// guesses returns what the adoption of a volume assumes.
func (p *planner) guesses(v *Volume) (all []string) {
	if text := v.Guess(); text != "" {
		all = append(all, text)
	}
	if !v.Known && !v.Deleted && v.about.VolumeID == "" {
		all = append(all, fmt.Sprintf("volume %.8s has no description: it gets the name %s, you as its owner, and blocks of %d bytes. `graven volume set` changes the block size",
			v.ID, p.nameOf(v), format.BlockSize))
	}
	return all
}

// checkNamesakes returns an error if another volume in the store would get the same name, unless
// the user has picked this one. A guest would otherwise start from either disk.
func (p *planner) checkNamesakes(v *Volume) error {
	if _, picked := p.picks[v]; picked {
		return nil
	}
	for _, other := range p.volumes {
		if other != v && other.Name == v.Name && other.isOpen() && p.nameOf(other) == p.nameOf(v) {
			return fmt.Errorf("%s and %s both have that name: give one of them another, as in %.8s=NAME", v.summary(), other.summary(), v.ID)
		}
	}
	return nil
}

// summary helps a user to tell volumes apart.
func (v *Volume) summary() string {
	if v.Time.IsZero() {
		return fmt.Sprintf("%.8s (%d bytes stored)", v.ID, v.Bytes)
	}
	return fmt.Sprintf("%.8s (%d bytes stored, last checkpoint %s)", v.ID, v.Bytes, v.Time.Format(time.RFC3339))
}
