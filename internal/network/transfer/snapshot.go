package transfer

// SnapshotPrefix begins the name of the snapshot that an API server keeps during a download.
const SnapshotPrefix = "download:"
