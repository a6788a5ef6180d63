// Package labels reads the labels of daemons as users type them: in flags, settings and StorageClasses.
package labels
