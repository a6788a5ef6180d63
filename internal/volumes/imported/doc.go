// Package imported says what the ID of a snapshot tells about imports: from which snapshot it was exported, or that it marks an unfinished import.
//
// # What it promises
//
// A snapshot keeps its identity through checked exports and imports, in any number of clusters. [Find] gives the same answer for a volume's own
// list of snapshots and for the control plane's copy of it.
//
// # What it assumes
//
// Other snapshots have random IDs of UUID version 4.
//
// # Concurrency
//
// The package has no state.
//
// # In an ID
//
// An import gives its snapshots UUID version 8, which is for private use. The first 6 bytes are random, so no volume gets the same ID twice.
// Bytes 7 and 9 to 15 are the identity. Byte 8 is:
//
//	80 to bf  imported without a check: the identity is not that of the original
//	c0        imported from a checked export
//	e0 to e3  the mark of an unfinished import; see [Kind]
//
// The mark is a snapshot because that is in the log before the import's first write, and stays with the volume's data
// when etcd is restored.
package imported
