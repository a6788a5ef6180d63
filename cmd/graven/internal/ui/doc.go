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
// The program creates one [App], calls [App.InitRoot], passes the App to the constructor of each
// command, and calls [App.Execute]. Flags are parsed only then, so a constructor must not read them.
//
// # Concurrency
//
// An App belongs to the goroutine that runs the command. Other goroutines may use it after
// [Credentials.TLS] has loaded the certificates.
package ui
