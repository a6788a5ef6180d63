// Package limits has the bounds and defaults of volumes and their hosts, for flags, StorageClasses and the library.
package limits
