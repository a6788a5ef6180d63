package gateway

import (
	"github.com/gravenio/graven/volume/copies/spread"
	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/internal/move"
	"github.com/gravenio/graven/volume/internal/readcache"
	"github.com/gravenio/graven/volume/objects"
)

// cachedStore is a volume's stores, with the host's read cache. It implements readcache.Source.
type cachedStore struct {
	*move.Store
	cache *readcache.Cache
}

var _ readcache.Source = cachedStore{}

func (s cachedStore) ReadCache() *readcache.Cache { return s.cache }

// IsRemote is false for a folder, because all gateways share the page cache for its files.
func (s cachedStore) IsRemote(volume format.ID) bool {
	switch store := s.Current().Store.(type) {
	case *spread.Store:
		return store.IsRemote(volume)
	case *objects.S3:
		return true
	}
	return false
}

// openCache opens the read cache, if the gateway serves clients and has a folder for the cache.
func (g *Gateway) openCache() (closeCache func()) {
	if g.o.Mode != serve || g.o.server.o.ReadCache == "" {
		return func() {}
	}
	g.cache = readcache.Open(readcache.Options{Dir: g.o.server.o.ReadCache, Size: g.o.server.o.ReadCacheSize, Logger: g.Logger})
	return g.cache.Close
}

// volumeStore returns the store that the volume uses.
func (g *Gateway) volumeStore() objects.Store {
	if g.cache == nil {
		return g.store
	}
	return cachedStore{g.store, g.cache}
}
