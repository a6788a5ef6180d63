// Package clients tests the API as curl, the TypeScript client and the dashboard use it.
package clients
