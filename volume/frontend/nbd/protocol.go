package nbd

import "github.com/gravenio/graven/internal/network/nbdwire"

// The flags of a volume and of a snapshot.
const (
	exportFlags = nbdwire.FlagHasFlags | nbdwire.FlagSendFlush | nbdwire.FlagSendFUA | nbdwire.FlagSendTrim |
		nbdwire.FlagSendWriteZeroes | nbdwire.FlagCanMultiConn
	snapshotFlags = nbdwire.FlagHasFlags | nbdwire.FlagReadOnly | nbdwire.FlagCanMultiConn
)

// Code is an error number of the protocol.
type Code uint32

// The error numbers.
const (
	OK             Code = 0
	ErrPermission  Code = 1
	ErrIO          Code = 5
	ErrInvalid     Code = 22
	ErrNoSpace     Code = 28
	ErrUnsupported Code = 95
)

const (
	// MaxPayload is the maximum number of bytes of a READ or a WRITE.
	MaxPayload = 32 << 20

	minBlock  = 1
	bestBlock = 4096
)
