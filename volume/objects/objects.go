package objects

import (
	"context"
	"errors"
)

// Errors of a Store; test with errors.Is. After any other error the request may be
// repeated: the store can't be reached, or refuses it.
var (
	ErrNotExist = errors.New("object does not exist")
	ErrShort    = errors.New("object is too short")
	// ErrUnreadable: the store works, but its medium can't read this part of the object.
	ErrUnreadable = errors.New("the medium can't read the object")
	// ErrRefused: the object is there, but this process can't read it, such as for lack of permission.
	ErrRefused = errors.New("the object can't be opened")
	ErrFull    = errors.New("the store is full")
	ErrForeign = errors.New("this is not the volume's store")
	ErrNoStore = errors.New("there is no store here")
	// ErrDenied: the S3 server does not accept the keys, or they don't permit the request.
	ErrDenied = errors.New("access is denied")
	// ErrArchived: the object is in a storage class from which it must be restored before it can be read.
	ErrArchived = errors.New("the object is archived")
	// ErrLeft: the store was one of several with the same objects, and is no longer. Ask the others, also new ones.
	ErrLeft = errors.New("this copy is no longer used")
)

// Store holds objects.
type Store interface {
	// Put stores an object durably.
	Put(ctx context.Context, name string, b []byte) error
	// Get fills p with the object's bytes from off on. The error is ErrShort if the object
	// ends before that, and ErrUnreadable or ErrRefused if only these bytes, or this object, can't be read.
	Get(ctx context.Context, name string, off int64, p []byte) error
	// Tail returns the last bytes of the object, up to most of them.
	Tail(ctx context.Context, name string, most int64) ([]byte, error)
	// Delete removes an object, if it exists.
	Delete(ctx context.Context, name string) error
	// List calls visit with the name and the size of each object whose name begins with the prefix, in any
	// order.
	List(ctx context.Context, prefix string, visit func(name string, size int64) error) error
	// Close releases what the store holds.
	Close() error
}

// Quick is a Store that may have objects at hand, such as in the system's cache.
type Quick interface {
	// GetNow is Get if that needs no waiting. Else it returns false, and p may have any content.
	GetNow(name string, off int64, p []byte) bool
}

// Fetcher is a Quick store that asks its disk for what is not at hand. So one goroutine can keep a disk busy.
type Fetcher interface {
	// Fetch is GetNow, and tells whether the disk has been asked.
	Fetch(name string, off int64, p []byte) Fetched
}

// Fetched is how far a read has come without waiting.
type Fetched int

// The outcomes of Fetch.
const (
	NotBegun Fetched = iota
	Begun            // the bytes are on their way into the system's cache, and Get waits for nothing else
	Done
)

// Fetch reads as far as a store can without waiting.
func Fetch(s Store, name string, off int64, p []byte) Fetched {
	if f, ok := s.(Fetcher); ok {
		return f.Fetch(name, off, p)
	}
	if q, ok := s.(Quick); ok && q.GetNow(name, off, p) {
		return Done
	}
	return NotBegun
}

// ByRecipe is a Store on hosts that may have a replica of the volume's log.
type ByRecipe interface {
	// PutByRecipe is Put of a segment, whose blocks the log still has. The recipe is one of package volume/format; a host that can't follow it gets the bytes.
	PutByRecipe(ctx context.Context, name string, b, recipe []byte) error
}

// Forgetful is a Store that may keep objects open, and can be told that one is damaged: it may have been put back since.
type Forgetful interface {
	Forget(name string)
}

// Joined is a Store that keeps the objects in others.
type Joined interface {
	Stores() []Store
}
