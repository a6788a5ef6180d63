package settings

import (
	"errors"
	"strconv"
	"strings"
)

// ParseBool reads the value of a switch: what strconv.ParseBool takes, or yes, no, on and off.
func ParseBool(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "yes", "y", "on":
		return true, nil
	case "no", "n", "off":
		return false, nil
	}
	on, err := strconv.ParseBool(text)
	if err != nil {
		return false, errors.New("must be yes or no")
	}
	return on, nil
}
