package damagetext

import "strings"

const (
	beforeObject = "object "
	afterObject  = ", without which the volume can't be opened: "
)

// NotOpened returns the text for an object that the open needs.
func NotOpened(object string, why error) string {
	return beforeObject + object + afterObject + why.Error()
}

// ParseNotOpened reads a text of [NotOpened].
func ParseNotOpened(text string) (object, why string, ok bool) {
	return strings.Cut(strings.TrimPrefix(text, beforeObject), afterObject)
}

// PreventsOpen reports whether a text is from [NotOpened].
func PreventsOpen(text string) bool { return strings.Contains(text, afterObject) }
