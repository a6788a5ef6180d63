package nbd

// Magic numbers.
const (
	magicServer      = 0x4e42444d41474943 // "NBDMAGIC"
	magicOption      = 0x49484156454f5054 // "IHAVEOPT"
	magicOptionReply = 0x3e889045565a9
	magicRequest     = 0x25609513
	magicReply       = 0x67446698
	magicChunk       = 0x668e33ef
)

// Flags of the handshake.
const (
	flagFixedNewstyle = 1
	flagNoZeroes      = 2
)

// Options that a client may send.
const (
	optExportName = 1
	optAbort      = 2
	optList       = 3
	optInfo       = 6
	optGo         = 7
	optStructured = 8
	optListMeta   = 9
	optSetMeta    = 10
	// optEcho is Graven's own. With it, a proxy tests whether large packets pass.
	optEcho = 0x47525602
)

// Replies to options.
const (
	repAck         = 1
	repServer      = 2
	repInfo        = 3
	repMetaContext = 4
	repIsError     = 1 << 31
	repErrUnsup    = 1<<31 + 1
	repErrPolicy   = 1<<31 + 2
	repErrInvalid  = 1<<31 + 3
	repErrUnknown  = 1<<31 + 6
	repErrTooBig   = 1<<31 + 9
)

// Kinds of information about an export.
const (
	infoExport    = 0
	infoName      = 1
	infoBlockSize = 3
)

// Flags of an export.
const (
	flagHasFlags        = 1 << 0
	flagReadOnly        = 1 << 1
	flagSendFlush       = 1 << 2
	flagSendFUA         = 1 << 3
	flagSendTrim        = 1 << 5
	flagSendWriteZeroes = 1 << 6
	flagCanMultiConn    = 1 << 8

	exportFlags   = flagHasFlags | flagSendFlush | flagSendFUA | flagSendTrim | flagSendWriteZeroes | flagCanMultiConn
	snapshotFlags = flagHasFlags | flagReadOnly | flagCanMultiConn
)

// Commands.
const (
	cmdRead        = 0
	cmdWrite       = 1
	cmdDisconnect  = 2
	cmdFlush       = 3
	cmdTrim        = 4
	cmdWriteZeroes = 6
	cmdBlockStatus = 7
)

// Flags of commands.
const (
	cmdFUA    = 1 << 0
	cmdNoHole = 1 << 1
	cmdOne    = 1 << 3
)

// Kinds and flags of chunks of structured replies, and states in base:allocation and qemu:dirty-bitmap.
const (
	chunkDone = 1

	chunkNone    = 0
	chunkData    = 1
	chunkHole    = 2
	chunkStatus  = 5
	chunkIsError = 1 << 15
	chunkError   = 1<<15 + 1

	stateHole = 1
	stateZero = 2

	stateDirty = 1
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

	maxName    = 4096 // bytes of an export's name
	maxOption  = 64 << 10
	minBlock   = 1
	bestBlock  = 4096
	headerSize = 28 // of a request
	replySize  = 16
	chunkSize  = 20 // of the head of a chunk
)
