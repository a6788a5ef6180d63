package main

import "github.com/gravenio/graven/cmd/graven/internal/ui"

const (
	exitOK     = ui.ExitOK
	exitFailed = ui.ExitFailed
)
