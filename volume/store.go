package volume

import (
	"log/slog"
	"sync"

	"github.com/gravenio/graven/volume/objects"
)

// storeClient sends requests to a volume's object store. It retries them while the store is
// unavailable, and tracks the store's health.
type storeClient struct {
	life    lifetime
	backend objects.Store
	copies  Copies // backend, if it keeps several copies; otherwise nil
	logger  *slog.Logger
	health  health

	noDirectIO sync.Once // logs that the store refuses direct I/O
}

func newStoreClient(life lifetime, o *Options) storeClient {
	copies, _ := o.Store.(Copies)
	return storeClient{life: life, backend: o.Store, copies: copies, logger: o.Logger}
}
