package main

import (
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
