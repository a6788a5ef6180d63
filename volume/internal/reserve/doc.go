// Package reserve says how much room objects have to leave in a store.
//
// To free space takes some: for the pages and the table of a checkpoint, and for what is merged. So segments, which would take the last room of a
// store, leave a reserve, and merged objects leave half of it. A gateway keeps to that by what it knows of the free space. Several gateways write
// to one store disk, so the disk itself keeps the last quarter of the reserve for checkpoints.
//
// Rebuilds, moves and jobs stop earlier, at the fill limit, so that guests can go on writing; see [Class].
//
// The package has no state, and does no I/O.
package reserve
