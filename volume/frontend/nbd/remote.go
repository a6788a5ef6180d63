package nbd

import (
	"sync"

	"github.com/gravenio/graven/volume/internal/fastread"
)

// maxRemote is how many reads share a round trip. They all wait for the slowest of them.
const maxRemote = 8

// remoteReads are small reads that have arrived together, and whose blocks are on another host.
type remoteReads []*request

// finish does and answers the reads, and leaves none. An error ends the connection.
func (b *remoteReads) finish(c *conn) {
	all := *b
	*b = nil
	batch := make([]fastread.Read, len(all))
	for i, r := range all {
		batch[i] = fastread.Read{Off: r.off, P: r.data}
	}
	if c.allowed.Err() == nil {
		fastread.Try(c.allowed, c.quick, batch, fastread.Means{Trip: true})
	}
	var alone sync.WaitGroup
	defer alone.Wait()
	for i, r := range all {
		if batch[i].State == fastread.Done {
			c.endFor(c.answer(r, OK, true))
			r.release()
		} else {
			alone.Go(func() { c.finishRead(r) })
		}
	}
	c.endFor(c.unlessGone(c.out.flush()))
}
