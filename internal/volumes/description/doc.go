// Package description defines what is kept beside a volume's objects, so that the volume can be adopted when etcd is lost.
//
// # What it promises
//
// The same record gives the same bytes, so a description is stored again only when it has changed. Decoding never panics, and ignores what later releases add.
//
// # What it assumes
//
// A description may be missing or out of date. The objects decide about size and snapshots; the description adds names, owners and settings.
//
// # Concurrency
//
// Functions may be called from any goroutine.
//
// # On media
//
// One line of JSON, see [Description]. In a folder or a bucket it is the object VOLUME/graven-volume, which gateways and commands write. It is written only after
// the volume's first head: a gateway refuses to create a disk whose store has any object. On a store disk, the agent keeps it for each copy, see package volume/copies.
//
// Beside it, the object VOLUME/graven-pulse is one line of JSON, too: see [Pulse].
package description
