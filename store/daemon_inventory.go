package store

import (
	"slices"

	"github.com/gravenio/graven/internal/words"
)

// A daemon may report up to MaxInventory replicas, each with a description of its damage. An etcd
// request is limited to 1.5 MiB, so the descriptions are shortened if there are many, and a large
// inventory is stored compressed.

// damageBytes limits the total length of all damage descriptions of a daemon.
const damageBytes = 256 << 10

// cutDamage shortens the damage descriptions of an inventory to damageBytes in total, all to the
// same length. The same report always gives the same record.
func cutDamage(replicas []ReplicaSummary) []ReplicaSummary {
	total, damaged := 0, 0
	for i := range replicas {
		if n := len(replicas[i].Damage); n > 0 {
			total, damaged = total+n, damaged+1
		}
	}
	if total <= damageBytes {
		return replicas
	}
	most := damageBytes / damaged
	replicas = slices.Clone(replicas)
	for i := range replicas {
		if text := &replicas[i].Damage; len(*text) > most {
			*text = words.Abridge(*text, most)
		}
	}
	return replicas
}
