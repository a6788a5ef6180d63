package notify

import (
	"context"
	"fmt"
	"time"
)

// send delivers one message within a time. Its error has no secret.
func (d *Destination) send(ctx context.Context, m *message, from Origin, within time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	deliver := d.sendRequest
	if d.Kind == Mail {
		deliver = d.sendMail
	}
	switch err := deliver(ctx, m, from); {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return fmt.Errorf("%s does not answer within %v", d.Host(), within)
	default:
		return d.conceal(err)
	}
}
