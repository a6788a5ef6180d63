package manage

import "time"

// Quickly returns the options with a watch that ends after one look.
func (o AdoptOptions) Quickly() AdoptOptions {
	o.watch = time.Nanosecond
	return o
}
