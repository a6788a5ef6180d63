// Package ops11 has the server's half of openapi/ops11, which generates it.
package ops11
