package main

import (
	"time"

	"github.com/gravenio/graven/cmd/graven/internal/cmdtest"
	"github.com/gravenio/graven/cmd/graven/internal/ui"
)

const (
	exitOK     = ui.ExitOK
	exitFailed = ui.ExitFailed
)

var (
	answerJSON = cmdtest.AnswerJSON
	squeezed   = cmdtest.Squeezed
	problem    = cmdtest.Problem
)

var at = time.Date(2026, 11, 3, 10, 0, 0, 0, time.UTC) // for the tests of snapshots
