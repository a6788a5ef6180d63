package ui

import "fmt"

// Build is the result of `graven version`.
type Build struct {
	Version string `json:"version"`
	Commit  string `json:"commit"`
	Date    string `json:"date"`
	Go      string `json:"go"`
	OS      string `json:"os"`
	Arch    string `json:"arch"`
}

func (b Build) String() string {
	return fmt.Sprintf("graven %s (commit %s of %s, %s %s/%s)", b.Version, b.Commit, b.Date, b.Go, b.OS, b.Arch)
}
