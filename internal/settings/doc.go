// Package settings reads settings from environment variables and from a YAML file.
//
// # What it promises
//
// Values are returned as they were written, each with where it came from, so that an error can name the line. A file as
// editors save it works like a clean one. An unknown key in a file is an error with the name that was probably meant.
//
// # What it assumes
//
// Each setting has a name with dashes, such as pool-size. The variable is GRAVEN_POOL_SIZE.
//
// # Concurrency
//
// All functions may be called concurrently.
//
// # On the wire
//
// A YAML document with one level: NAME: VALUE. A value may be a list, and that of label a map.
package settings
