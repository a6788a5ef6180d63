// Package poolcmd has `graven pool`, which formats, inspects and repairs pools, and `graven
// store`, which prepares store disks and lists the volumes in a store.
//
// `graven pool` needs no cluster, and refuses a pool that an agent has locked. Only `pool format`
// and `pool remove` write to a pool.
package poolcmd
