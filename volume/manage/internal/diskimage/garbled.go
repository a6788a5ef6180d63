package diskimage

import (
	"bytes"
	"fmt"
	"regexp"
	"unicode/utf8"
)

// Package volume/manage/internal/rbddiff describes exports.
const (
	exportMagic   = "rbd diff v1\n"
	exportTrailer = "graven check v1"
	trailerSize   = 52
)

const cleanTransfer = "keep login scripts, terminals (`ssh -t`) and other output out of the stream, and transfer it again"

// exportHeader is how an export begins, also after a terminal or PowerShell has recoded it; read-only.
var exportHeader = regexp.MustCompile(`rbd diff v1\r?\n[fts]|r\x00b\x00d\x00 \x00d\x00i\x00f\x00f\x00`)

func damagedExport() Kind {
	return Kind{What: "an export whose beginning is damaged", Remedy: "use another copy of the file, or " + cleanTransfer}
}

// garbled recognizes an export with a damaged signature, and any image after other output. Both
// would pass for raw disks.
func garbled(begin []byte, size int64) (Kind, bool) {
	if claim, _ := Claim(begin); claim > 0 { // its files may be exports
		return Kind{}, false
	}
	after := func(what string, n int) (Kind, bool) {
		return Kind{What: fmt.Sprintf("%s after %d other bytes, %.60q", what, n, begin[:n]), Remedy: cleanTransfer}, true
	}
	text := textLength(begin)
	if at := exportHeader.FindIndex(begin); at != nil && at[0] > 0 && (at[0] <= text || at[0]%Sector != 0) {
		return after("an export", at[0])
	}
	first := begin[:min(len(begin), 2*len(exportMagic))]
	if bytes.Contains(first, []byte(exportMagic[:6])) || bytes.Contains(first, []byte(exportMagic[6:])) {
		return damagedExport(), true
	}
	if text == len(begin) {
		return Kind{}, false
	}
	n := 0
	for line := range bytes.Lines(begin[:text]) {
		if n += len(line); n < minOutput || !bytes.HasSuffix(line, []byte("\n")) || size%Sector == 0 {
			continue
		}
		if kind, ok := bySignature(begin[n:]); ok {
			return after(kind.What, n)
		}
		if (size-int64(n))%Sector == 0 {
			return after("a raw image", n)
		}
	}
	return Kind{}, false
}

// minOutput is the shortest text that is unlikely to be a disk's own beginning.
const minOutput = 3

// textLength returns how many bytes at the beginning a terminal could have shown.
func textLength(b []byte) int {
	n := bytes.IndexFunc(b, func(r rune) bool { return r == utf8.RuneError || r < '\a' || r > '\r' && r < ' ' && r != '\x1b' })
	if n < 0 {
		return len(b)
	}
	return n
}
