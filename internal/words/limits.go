package words

import (
	"fmt"
	"strings"
)

// Limits describes the limits of a volume. Zero is no limit.
func Limits(iops, bytesPerSecond int64, burstSeconds float64) string {
	var parts []string
	if iops > 0 {
		parts = append(parts, fmt.Sprintf("%d IOPS", iops))
	}
	if bytesPerSecond > 0 {
		parts = append(parts, Size(bytesPerSecond)+"/s")
	}
	if len(parts) == 0 {
		return "none"
	}
	if burstSeconds > 0 {
		parts = append(parts, fmt.Sprintf("burst %g s", burstSeconds))
	}
	return strings.Join(parts, ", ")
}
