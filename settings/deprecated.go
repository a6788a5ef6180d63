// Package settings keeps a released import path working until the next major version.
//
// Deprecated: The package is now internal to Graven, and has no public replacement.
package settings

import "github.com/gravenio/graven/internal/settings"

// Value is [settings.Value].
type Value = settings.Value

// Prefix is [settings.Prefix].
const Prefix = settings.Prefix

// EnvironmentFile calls [settings.EnvironmentFile].
func EnvironmentFile(b []byte) (environ []string) {
	return settings.EnvironmentFile(b)
}

// Nearest calls [settings.Nearest].
func Nearest(name string, known []string) string {
	return settings.Nearest(name, known)
}

// Parse calls [settings.Parse].
func Parse(b []byte, path string, known []string) (map[string]Value, error) {
	return settings.Parse(b, path, known)
}

// ReadFile calls [settings.ReadFile].
func ReadFile(path string, known []string) (map[string]Value, error) {
	return settings.ReadFile(path, known)
}

// Variable calls [settings.Variable].
func Variable(setting string) string {
	return settings.Variable(setting)
}

// Variables calls [settings.Variables].
func Variables(environ []string) map[string]Value {
	return settings.Variables(environ)
}
