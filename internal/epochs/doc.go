// Package epochs says what a log's epoch tells about the control plane that has granted it. Each cluster generation
// has its own range of epochs. The package has no state.
package epochs
