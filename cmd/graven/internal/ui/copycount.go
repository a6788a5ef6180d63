package ui

import (
	"errors"
	"strconv"
	"strings"
)

// CopyCount is the value of a flag for the number of a volume's copies; 0 if the flag is not set.
type CopyCount int32

// Set implements pflag.Value.
func (c *CopyCount) Set(text string) error {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
	if err != nil || n < 2 || n > 3 {
		return errors.New("must be 2 or 3")
	}
	*c = CopyCount(n)
	return nil
}

func (c *CopyCount) String() string { return strconv.Itoa(int(*c)) }

// Type implements pflag.Value.
func (*CopyCount) Type() string { return "NUMBER" }
