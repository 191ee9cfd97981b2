package p2p

import "time"

// TimeLowerBound returns the latest time that the signed address records of both this box and
// another box have reached. A clock that shows an earlier time is behind.
func (h *Host) TimeLowerBound() time.Time { return h.addrBook.TimeLowerBound() }
