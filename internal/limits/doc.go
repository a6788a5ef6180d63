// Package limits has the bounds and defaults of a new volume, for flags, StorageClasses and the library.
package limits
