package commands

import (
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

func TestScripts(t *testing.T) { e2e.RunScripts(t, nil) }
