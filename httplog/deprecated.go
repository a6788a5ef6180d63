// Package httplog keeps a released import path working until the next major version.
//
// Deprecated: The package is now internal to Graven, and has no public replacement.
package httplog

import (
	"log" //nolint:depguard // The released signature has this type.
	"log/slog"

	"github.com/gravenio/graven/internal/network/httplog"
)

// New calls [httplog.New].
func New(to *slog.Logger) *log.Logger {
	return httplog.New(to)
}
