package core

import (
	"testing"

	"github.com/gravenio/graven/test/testseed"
)

func TestMain(m *testing.M) {
	if err := testseed.ConfigureRapid(); err != nil {
		panic(err)
	}
	m.Run()
}
