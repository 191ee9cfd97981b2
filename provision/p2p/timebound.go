package p2p

import "time"

// TimeLowerBound returns the latest time that both this box and another have signed: a clock that shows less is behind.
func (h *Host) TimeLowerBound() time.Time { return h.addrBook.TimeLowerBound() }
