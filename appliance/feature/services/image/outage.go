package image

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"redhen/appliance/feature/services/objects"
	"redhen/appliance/i18n"
	"redhen/provision/sleep"
)

const (
	// defaultOutageDelay is the pause between two attempts during an outage. It doubles with each attempt
	// that has got no further than the earlier ones, up to maxOutageBackoff times its length.
	defaultOutageDelay = 10 * time.Second
	maxOutageBackoff   = 6
)

// outageWaiter repeats the steps of [Source.Save] during outages, and reports their progress.
type outageWaiter struct {
	delay    time.Duration
	progress func(Progress) // may be nil
	total    int64

	done     int64 // the bytes that the current attempt has stored or found in the store
	furthest int64 // the most of all attempts
}

// advance reports that n more bytes have arrived, which ends the waiting.
func (o *outageWaiter) advance(n int64) {
	o.done += n
	o.furthest = max(o.furthest, o.done)
	o.report(false)
}

func (o *outageWaiter) report(isWaiting bool) {
	if o.progress != nil {
		o.progress(Progress{DoneBytes: o.done, TotalBytes: o.total, IsWaiting: isWaiting})
	}
}

// repeat calls step until it succeeds, fails for another reason than an outage, or ctx is done. At the
// deadline of ctx, it returns the error of the outage.
func (o *outageWaiter) repeat(ctx context.Context, step func() error) error {
	for backoff := time.Duration(1); ; backoff = min(2*backoff, maxOutageBackoff) {
		before := o.furthest
		err := step()
		if !isOutage(err) {
			return err
		}
		if o.furthest > before {
			backoff = 1
		}
		o.report(true)
		waitErr := sleep.For(ctx, backoff*o.delay)
		if errors.Is(waitErr, context.Canceled) {
			return waitErr
		} else if waitErr != nil {
			return err
		}
	}
}

// isOutage reports whether an error means that the other houses or the registry cannot be reached. Both
// have answered before an image is saved, so neither has a wrong address.
func isOutage(err error) bool {
	if errors.Is(err, objects.ErrUnavailable) {
		return true
	}
	explained, ok := errors.AsType[*i18n.Error](err)
	if !ok || explained.Code() != "registry-unreachable" {
		return false
	}
	if errors.Is(err, errPlainHTTP) { // the guard refuses while it dials
		return false
	}
	if _, ok := errors.AsType[*net.OpError](err); ok { // includes failures of the DNS
		return true
	}
	if netErr, ok := errors.AsType[net.Error](err); ok && netErr.Timeout() {
		return true
	}
	return errors.Is(err, errStalled) || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}
