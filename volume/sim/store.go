package sim

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/gravenio/graven/volume/format"
	"github.com/gravenio/graven/volume/objects"
)

// shelf is where the volumes of a world have their objects.
type shelf interface {
	// fence says that a volume's log is about to be opened in this epoch.
	fence(volume format.ID, epoch uint64)
	// connect returns the store for a gateway of the volume. If it is calm, no request fails.
	connect(volume format.ID, epoch uint64, calm bool) way
	// alone returns the store for a gateway that looks what is stored of the world's volume, and leaves it as it is. It is nil if nobody can say that now.
	alone(volume format.ID) objects.Store
	// content returns an object, or "" if it is lost.
	content(name string) string
	names(volume format.ID) []string
	// spoil damages one of the two copies of a checkpoint.
	spoil(copies []string)
	// weak is sent to at moments in which the crash of a gateway would be worst; nil if there are none.
	weak() <-chan struct{}
	// disaster has everything happen that may, while no gateway is there.
	disaster()
	// drop deletes all that a volume has.
	drop(volume format.ID)
	violated() string
	// story says what has happened to the store.
	story() string
}

// way is a gateway's connection to its store.
type way interface {
	objects.Store
	// kill says that the gateway was killed: it sends nothing more.
	kill()
	// settle waits until the store needs no gateway.
	settle()
}

// bucket is the modelled store. All gateways share it.
type bucket struct {
	*chance
	mu      sync.Mutex
	objects map[string]string
	written map[string][sha256.Size]byte // what any object ever had, by its name
	broken  string
}

func (b *bucket) put(name string, content []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if old, ok := b.written[name]; ok && old != sha256.Sum256(content) {
		b.broken = fmt.Sprintf("object %s was written twice, with other content", name)
	}
	b.objects[name], b.written[name] = string(content), sha256.Sum256(content)
}

func newBucket(c *chance) *bucket {
	return &bucket{chance: c, objects: map[string]string{}, written: map[string][sha256.Size]byte{}}
}

func (b *bucket) fence(format.ID, uint64) {}

func (b *bucket) connect(_ format.ID, _ uint64, calm bool) way {
	return &connection{bucket: b, calm: calm}
}

func (b *bucket) alone(format.ID) objects.Store { return &connection{bucket: b, keeps: true} }

func (b *bucket) content(name string) string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.objects[name]
}

func (b *bucket) names(volume format.ID) (all []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name := range b.objects {
		if strings.HasPrefix(name, volume.String()+"/") {
			all = append(all, name)
		}
	}
	return all
}

func (b *bucket) story() string { return "" }

func (b *bucket) weak() <-chan struct{} { return nil }

func (b *bucket) disaster() {}

func (b *bucket) spoil(copies []string) {
	one := copies[b.n(len(copies))]
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.oneIn(2) {
		delete(b.objects, one)
	} else {
		b.objects[one] = b.objects[one][:b.n(len(b.objects[one]))]
	}
}

func (b *bucket) drop(volume format.ID) {
	for _, name := range b.names(volume) {
		b.remove(name)
	}
}

func (b *bucket) violated() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.broken
}

// connection is one gateway's way to the store. It fails from time to time.
type connection struct {
	*bucket
	calm  bool // no request fails or is late
	keeps bool // nothing is deleted
	mu    sync.Mutex
	dead  bool // the gateway was killed
}

var errStore = errors.New("the store does not answer")

func (c *connection) kill() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.dead = true
}

func (c *connection) settle() {}

func (c *connection) killed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.dead
}

// Put implements objects.Store. What a gateway has sent may arrive although it was killed, or was told of an error.
func (c *connection) Put(_ context.Context, name string, b []byte) error {
	if c.killed() {
		return errStore
	}
	c.pause(5 * time.Millisecond)
	if c.killed() || !c.calm && c.oneIn(8) {
		if c.oneIn(2) {
			late := append([]byte(nil), b...)
			go func() {
				c.pause(3 * time.Second)
				c.put(name, late)
			}()
		}
		return errStore
	}
	c.put(name, b)
	return nil
}

func (c *connection) get(name string) (string, error) {
	if c.killed() || c.oneIn(20) {
		return "", errStore
	}
	c.pause(time.Millisecond)
	c.bucket.mu.Lock()
	defer c.bucket.mu.Unlock()
	content, ok := c.objects[name]
	if !ok {
		return "", objects.ErrNotExist
	}
	return content, nil
}

// Get implements objects.Store.
func (c *connection) Get(_ context.Context, name string, off int64, p []byte) error {
	content, err := c.get(name)
	if err == nil && copy(p, content[min(off, int64(len(content))):]) < len(p) {
		err = objects.ErrShort
	}
	return err
}

// Tail implements objects.Store.
func (c *connection) Tail(_ context.Context, name string, most int64) ([]byte, error) {
	content, err := c.get(name)
	return []byte(content[max(0, int64(len(content))-most):]), err
}

// Delete implements objects.Store. A request may arrive late, as that of a Put.
func (c *connection) Delete(_ context.Context, name string) error {
	if c.killed() || c.keeps {
		return errStore
	}
	c.pause(5 * time.Millisecond)
	if c.killed() || !c.calm && c.oneIn(8) {
		if c.oneIn(2) {
			go func() {
				c.pause(3 * time.Second)
				c.remove(name)
			}()
		}
		return errStore
	}
	c.remove(name)
	return nil
}

func (b *bucket) remove(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.objects, name)
}

// List implements objects.Store.
func (c *connection) List(_ context.Context, prefix string, visit func(name string, size int64) error) error {
	c.pause(100 * time.Millisecond)
	c.bucket.mu.Lock()
	defer c.bucket.mu.Unlock()
	for name, content := range c.objects {
		if strings.HasPrefix(name, prefix) {
			if err := visit(name, int64(len(content))); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close implements objects.Store.
func (c *connection) Close() error { return nil }
