package ui

import (
	"os"
	"testing"
)

func TestVariablesOfLibraries(t *testing.T) {
	t.Setenv("SSL_CERT_FILE", "/a b\r\n")
	t.Setenv("no_proxy", `"127.0.0.1"`)
	CleanVariables()
	if got := os.Getenv("SSL_CERT_FILE") + "|" + os.Getenv("no_proxy"); got != "/a b|127.0.0.1" {
		t.Errorf("they are %q", got)
	}
}
