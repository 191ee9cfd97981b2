package p2p

import "time"

// TimeLowerBound returns a lower bound for the current time, taken from the timestamps in signed
// address records. It is the latest time that the records of both this box and at least one other
// box have reached. A clock that shows an earlier time is behind.
func (h *Host) TimeLowerBound() time.Time { return h.addrBook.TimeLowerBound() }
