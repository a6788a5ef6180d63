package image

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// rawWriter writes a raw disk image.
type rawWriter struct {
	out    io.Writer
	file   *os.File // out, if holes can be left in it; else nil
	size   uint64
	at     uint64 // bytes that were written or skipped as holes
	zeroes []byte
}

// NewRawWriter begins the raw image of a disk. It leaves holes in a new file.
func NewRawWriter(out io.Writer, size uint64) PartWriter {
	return &rawWriter{out: out, file: withHoles(out), size: size}
}

// withHoles returns out if it is a file that is written at its end, where skipped ranges read as
// zeroes. Otherwise it returns nil.
func withHoles(out io.Writer) *os.File {
	f, ok := out.(*os.File)
	if !ok {
		return nil
	}
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	flags, err := unix.FcntlInt(f.Fd(), unix.F_GETFL, 0)
	at, serr := f.Seek(0, io.SeekCurrent)
	if err != nil || serr != nil || flags&unix.O_APPEND != 0 || at != info.Size() {
		return nil
	}
	return f
}

// Data implements PartWriter.
func (w *rawWriter) Data(off uint64, p []byte) error {
	if err := w.skipTo(off); err != nil {
		return err
	}
	n, err := w.out.Write(p)
	w.at += uint64(n)
	return err
}

// Zero implements PartWriter.
func (w *rawWriter) Zero(off, n uint64) error { return w.skipTo(off + n) }

// End implements PartWriter.
func (w *rawWriter) End() error {
	if err := w.skipTo(w.size); err != nil || w.file == nil {
		return err
	}
	end, err := w.file.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	return w.file.Truncate(end)
}

func (w *rawWriter) skipTo(off uint64) error {
	if w.file != nil {
		_, err := w.file.Seek(int64(off-w.at), io.SeekCurrent)
		w.at = off
		return err
	}
	if w.zeroes == nil {
		w.zeroes = make([]byte, readStep)
	}
	for w.at < off {
		n, err := w.out.Write(w.zeroes[:min(off-w.at, readStep)])
		if w.at += uint64(n); err != nil {
			return err
		}
	}
	return nil
}
