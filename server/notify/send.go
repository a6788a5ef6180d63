package notify

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"
)

const (
	// connectTime is short, because another server may have a way to the destination.
	connectTime = 10 * time.Second
	// sendTime outlasts the pause that mail servers make before their greeting.
	sendTime = time.Minute
	// confirmTime is how long a mail server may take to confirm a mail that it has, by RFC 5321. A client that gives up
	// earlier sends a mail again that has arrived.
	confirmTime = 10 * time.Minute
)

// failure is an error of a delivery that says more than "try again".
type failure struct {
	error
	// retryAfter is the pause for which the destination has asked.
	retryAfter time.Duration
	// isRejected says that the destination has refused this message, and may take others.
	isRejected bool
	// isSuspect says that the answer may be about this message, but more often is about the destination.
	isSuspect bool
	// isOfContent says that a mail server has answered the mail's content with an error, even a temporary one.
	isOfContent bool
	// refused has the mailboxes that the mail server has refused, and reached those that have the mail.
	refused map[string]refusal
	reached []string
}

// refusal is a mail server's answer for one mailbox.
type refusal struct {
	text        string
	isPermanent bool
}

func failureOf(err error) failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return *f
	}
	return failure{error: err}
}

// send delivers one message. It must be sent within a time; only the confirmation of a mail may take longer. The error
// has no secret.
func (d *Destination) send(ctx context.Context, m *message, from Origin, within time.Duration) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	limit := time.AfterFunc(within, cancel)
	defer limit.Stop()

	var isSent atomic.Bool
	var err error
	if d.Kind == Mail {
		err = d.sendMail(ctx, m, from, func() {
			isSent.Store(true)
			limit.Reset(confirmTime)
		})
	} else {
		err = d.sendRequest(ctx, m, from)
	}

	f := failureOf(err)
	switch {
	case err == nil:
		return nil
	case ctx.Err() == nil || len(f.refused) > 0:
		f.error = d.conceal(err)
	case isSent.Load():
		f.error = fmt.Errorf("%s has got the mail, but has not confirmed it in time: it may still arrive", d.Host())
	default:
		f.error = fmt.Errorf("%s does not answer within %v", d.Host(), within)
	}
	return &f
}

func (d *Destination) connect(ctx context.Context, network, address string) (net.Conn, error) {
	if d.dial != nil {
		return d.dial(ctx, network, address)
	}
	return (&net.Dialer{Timeout: connectTime}).DialContext(ctx, network, address)
}
