// Package ui has what all commands of graven share: the standard streams, the global flags and
// settings, the API client with its credentials, errors with hints, tables, and common flags.
//
// # What it promises
//
// Results go to standard output, as a table or as JSON. Notes, questions, progress and errors go to
// standard error. [ExitStatus] maps each error to one of three exit statuses.
//
// # What it assumes
//
// The program creates one [App] and passes it to the constructor of each command. It calls
// [App.Prepare] after the flags are parsed and before the command runs, and [App.Finish] afterwards.
// A constructor must therefore not read the App's flags.
//
// # Concurrency
//
// An App belongs to the goroutine that runs the command. Other goroutines may use it after
// [Credentials.TLS] has loaded the certificates.
package ui
