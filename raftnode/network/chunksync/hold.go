package chunksync

import (
	"errors"

	"redhen/provision/ident"
)

// ErrHeldBack means that a transfer must wait, because one of the two boxes has used up the traffic
// that its keeper allows.
var ErrHeldBack = errors.New("the transfer is held back by a traffic cap")

// holdCheck returns the function that tells whether a stream to a service of a box must stop.
func (x *Syncer) holdCheck(to ident.BoxID, service string, space ident.ShardID) func() error {
	isPush := service == putService || service == batchPushService
	canWait := x.cfg.IsHeldBack != nil && (isPush || service == backgroundFetchService)
	return func() error {
		if canWait && x.cfg.IsHeldBack(to, space, isPush) {
			return permanentError{ErrHeldBack}
		}
		return nil
	}
}
