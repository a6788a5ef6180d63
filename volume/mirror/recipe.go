package mirror

import (
	"context"
	"errors"

	"github.com/gravenio/graven/volume/copies"
)

// give stores the object in a copy. Its host may have the blocks already, in a replica of the log; then they don't cross the network again.
func (p *putting) give(ctx context.Context, c *copies.Client) error {
	if p.recipe != nil {
		if err := c.PutByRecipe(ctx, p.name.String(), p.recipe); !errors.Is(err, copies.ErrRecipe) {
			return err
		}
	}
	return c.Put(ctx, p.name.String(), p.b)
}
