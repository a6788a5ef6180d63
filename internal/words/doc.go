// Package words writes sizes, times, lists and names for messages, and reads sizes as users type
// them. Commands and libraries share it, so that all messages spell these alike.
package words
