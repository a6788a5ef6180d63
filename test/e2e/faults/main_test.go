package faults

import (
	"testing"

	"github.com/gravenio/graven/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m, nil) }
