// Package headroom says how much of a store gateways leave free, because garbage collection needs space to free space.
//
// # What it promises
//
// Gateways, the placement of copies and the commands that check whether an image fits all count with the same reserve.
//
// # What it assumes
//
// Nothing.
//
// # Concurrency
//
// It has no state.
package headroom
