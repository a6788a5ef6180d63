package servicecmd

import (
	"errors"
	"strconv"
	"strings"
)

// percent is the value of a flag, from 1 to 100. It may end with a percent sign.
type percent int

func (p *percent) Set(text string) error {
	n, err := strconv.Atoi(strings.TrimSpace(strings.TrimSuffix(strings.TrimSpace(text), "%")))
	if err != nil || n < 1 || n > 100 {
		return errors.New("must be a whole percentage from 1 to 100, such as 80")
	}
	*p = percent(n)
	return nil
}

func (p *percent) String() string { return strconv.Itoa(int(*p)) }

func (*percent) Type() string { return "percent" }
