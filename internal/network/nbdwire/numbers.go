package nbdwire

// Magic numbers.
const (
	MagicServer      = 0x4e42444d41474943 // "NBDMAGIC"
	MagicOption      = 0x49484156454f5054 // "IHAVEOPT"
	MagicOptionReply = 0x3e889045565a9
	MagicRequest     = 0x25609513
	MagicReply       = 0x67446698
	MagicChunk       = 0x668e33ef
)

// Flags of the handshake.
const (
	FlagFixedNewstyle = 1
	FlagNoZeroes      = 2
)

// Options that a client may send.
const (
	OptExportName = 1
	OptAbort      = 2
	OptList       = 3
	OptStartTLS   = 5
	OptInfo       = 6
	OptGo         = 7
	OptStructured = 8
	OptListMeta   = 9
	OptSetMeta    = 10
)

// Graven's own options.
const (
	OptHost  = 0x47525601 // names the client's host
	OptEcho  = 0x47525602 // tests whether large packets pass
	OptRelay = 0x47525603 // names the client for which one proxy connects to another
	// OptMapping has a volume's name as INFO does, and then the ID of the mapping for which the connection is.
	OptMapping = 0x47525604
)

// Replies to options.
const (
	RepAck            = 1
	RepServer         = 2
	RepInfo           = 3
	RepMetaContext    = 4
	RepIsError        = 1 << 31
	RepErrUnsup       = 1<<31 + 1
	RepErrPolicy      = 1<<31 + 2
	RepErrInvalid     = 1<<31 + 3
	RepErrTLSRequired = 1<<31 + 5
	RepErrUnknown     = 1<<31 + 6
	RepErrTooBig      = 1<<31 + 9
	RepErrUnmapped    = 1<<31 + OptMapping // Graven's own: that mapping has ended
)

// Kinds of information about an export.
const (
	InfoExport    = 0
	InfoName      = 1
	InfoBlockSize = 3
)

// Flags of an export.
const (
	FlagHasFlags        = 1 << 0
	FlagReadOnly        = 1 << 1
	FlagSendFlush       = 1 << 2
	FlagSendFUA         = 1 << 3
	FlagSendTrim        = 1 << 5
	FlagSendWriteZeroes = 1 << 6
	FlagCanMultiConn    = 1 << 8
)

// Commands.
const (
	CmdRead        = 0
	CmdWrite       = 1
	CmdDisconnect  = 2
	CmdFlush       = 3
	CmdTrim        = 4
	CmdWriteZeroes = 6
	CmdBlockStatus = 7
)

// Flags of commands.
const (
	CmdFUA    = 1 << 0
	CmdNoHole = 1 << 1
	CmdOne    = 1 << 3
)

// Kinds and flags of chunks of structured replies, and states in base:allocation and qemu:dirty-bitmap.
const (
	ChunkDone = 1

	ChunkNone    = 0
	ChunkData    = 1
	ChunkHole    = 2
	ChunkStatus  = 5
	ChunkIsError = 1 << 15
	ChunkError   = 1<<15 + 1

	StateHole = 1
	StateZero = 2

	StateDirty = 1
)

// Sizes, in bytes.
const (
	MaxOption    = 64 << 10 // of the data of an option, or of a reply to it
	MaxString    = 4096     // of an export's name, or of a message
	ExportSize   = 10       // of the answer to EXPORT_NAME
	ExportZeroes = 124      // that follow it, unless the client has declined them
	RequestSize  = 28
	ReplySize    = 16
	ChunkSize    = 20 // of the head of a chunk
)
