// Package volumeorder has the orders of a list of volumes, so that the API and the commands sort alike.
// It has no state.
package volumeorder
