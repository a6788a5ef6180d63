package nbdwire

import (
	"encoding/binary"
	"fmt"
	"io"
)

// Greeting is what a server sends first: both magic numbers, FlagFixedNewstyle and FlagNoZeroes.
const Greeting = "NBDMAGICIHAVEOPT\x00\x03"

// Greet sends a server's greeting, and reads the client's flags.
func Greet(w io.Writer, r io.Reader) (flags uint32, _ error) {
	if _, err := io.WriteString(w, Greeting); err != nil {
		return 0, err
	}
	if err := binary.Read(r, binary.BigEndian, &flags); err != nil {
		return 0, err
	}
	if flags&^(FlagFixedNewstyle|FlagNoZeroes) != 0 {
		return 0, fmt.Errorf("unknown client flags %#x", flags)
	}
	return flags, nil
}

// AppendData appends bytes, after their length.
func AppendData[T string | []byte](b []byte, data T) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(data))), data...)
}

// CutData splits what AppendData has appended from the rest. It reports whether the length fits.
func CutData(b []byte) (data, rest []byte, ok bool) {
	if len(b) < 4 || uint64(binary.BigEndian.Uint32(b)) > uint64(len(b)-4) {
		return nil, nil, false
	}
	n := binary.BigEndian.Uint32(b)
	return b[4:][:n], b[4:][n:], true
}

// AppendOption appends a client's option.
func AppendOption(b []byte, option uint32, data []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, MagicOption)
	return AppendData(binary.BigEndian.AppendUint32(b, option), data)
}

// AppendReply appends a server's reply to an option.
func AppendReply(b []byte, option, kind uint32, data []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, MagicOptionReply)
	b = binary.BigEndian.AppendUint32(b, option)
	return AppendData(binary.BigEndian.AppendUint32(b, kind), data)
}

// ReadOption reads a client's option.
func ReadOption(r io.Reader) (option uint32, data []byte, err error) {
	var head [16]byte
	data, err = read(r, MagicOption, head[:])
	return binary.BigEndian.Uint32(head[8:]), data, err
}

// ReadReply reads a server's next reply, which must be for this option.
func ReadReply(r io.Reader, option uint32) (kind uint32, data []byte, err error) {
	var head [20]byte
	if data, err = read(r, MagicOptionReply, head[:]); err != nil {
		return 0, nil, err
	}
	if binary.BigEndian.Uint32(head[8:]) != option {
		return 0, nil, fmt.Errorf("the NBD server answers option %d with %x", option, head)
	}
	return binary.BigEndian.Uint32(head[12:]), data, nil
}

// read fills a head that begins with a magic number and ends with a length, and returns the data.
func read(r io.Reader, magic uint64, head []byte) ([]byte, error) {
	if _, err := io.ReadFull(r, head); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[len(head)-4:])
	if binary.BigEndian.Uint64(head) != magic || n > MaxOption {
		return nil, fmt.Errorf("%x begins no message of NBD's negotiation with up to %d bytes", head, MaxOption)
	}
	data := make([]byte, n)
	_, err := io.ReadFull(r, data)
	return data, err
}
