//go:build !linux

package stall

// ackedBytes needs Linux. Other systems send every response in small writes.
func (osSocket) ackedBytes() uint64 { return 0 }
