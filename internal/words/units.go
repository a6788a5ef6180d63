package words

import (
	"regexp"
	"strconv"
)

var byteCounts = regexp.MustCompile(`\b(?:(\d+) to )?(\d+) bytes\b`)

// InUnits rewrites the numbers of bytes in a sentence, such as "from 1048576 to 2097152 bytes", with units.
func InUnits(text string) string {
	return byteCounts.ReplaceAllStringFunc(text, func(found string) string {
		m := byteCounts.FindStringSubmatch(found)
		from, _ := strconv.ParseInt(m[1], 10, 64)
		switch to, err := strconv.ParseInt(m[2], 10, 64); {
		case err != nil, to < 1024, Size(from) == Size(to):
			return found
		case m[1] == "":
			return Size(to)
		default:
			return Size(from) + " to " + Size(to)
		}
	})
}
