// Package labels has the rules for labels, and reads labels as users type them: in flags, settings and
// StorageClasses.
package labels
