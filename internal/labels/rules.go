package labels

import "regexp"

// KeyPattern is the regular expression that a label's key matches.
const KeyPattern = `^[A-Za-z0-9][A-Za-z0-9._/-]{0,62}$`

// Rule says in words what IsKey and IsValue accept.
const Rule = "key and value must be up to 63 letters, digits, '.', '_' or '-' (in a key also '/'), " +
	"a key begins with a letter or digit"

// The rules of the API; read-only.
var (
	key   = regexp.MustCompile(KeyPattern)
	value = regexp.MustCompile(`^[A-Za-z0-9._-]{0,63}$`)
)

// IsKey reports whether a text can be a label's key.
func IsKey(text string) bool { return key.MatchString(text) }

// IsValue reports whether the API accepts a text as a label's value. Package store accepts more.
func IsValue(text string) bool { return value.MatchString(text) }
