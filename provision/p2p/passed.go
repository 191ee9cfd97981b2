package p2p

import "time"

// Passed returns the latest time that both this box and another have signed: a clock that shows less is behind.
func (h *Host) Passed() time.Time { return h.book.Passed() }
