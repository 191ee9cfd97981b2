package p2p

import "redhen/provision/ident"

// AddrRecords returns what this box and those that it knows have signed of their addresses.
func (h *Host) AddrRecords() [][]byte {
	records, _ := h.addrBook.UnsentRecords(nil)
	return records
}

// ImportAddrRecords takes the records of boxes that are about to be members from any hand, and has them on
// disk when it returns: a box that changes its circle must find them after its restart.
func (h *Host) ImportAddrRecords(records [][]byte, want func(ident.BoxID) bool) error {
	for _, raw := range records[:min(len(records), 2*MaxMembers)] {
		box, isNew, err := h.addrBook.Put(raw, want)
		if err != nil {
			return err
		}
		if isNew {
			h.notifyNewRoute(box)
		}
	}
	trySignal(h.republishSignal)
	return h.addrBook.Save()
}
