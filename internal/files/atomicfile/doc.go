// Package atomicfile replaces files, so that readers see the old or the new contents, also after a
// crash, and so that whoever could use the old file can use the new file.
//
// The new file has the owner, group, mode, access list and SELinux label of the old file. If that is
// not possible, the replacement fails and changes nothing. A symbolic link stays, and its target is
// replaced. Further hard links keep the old contents. File and folder are synced.
//
// The caller needs the right to read and write the folder. Concurrent calls are safe, and the last one
// wins; a caller that changes what it has read holds [Lock].
package atomicfile
