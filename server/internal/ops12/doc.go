// Package ops12 has the server's half of openapi/ops12, which generates it.
package ops12
