package p2p

import (
	"redhen/provision/ident"
	"redhen/provision/p2p/p2papi"
	"redhen/provision/sleep"
)

// AddrRecords returns the signed address records of this box and of all boxes in its address book.
func (h *Host) AddrRecords() [][]byte {
	records, _ := h.addrBook.UnsentRecords(nil)
	return records
}

// ImportAddrRecords stores the signed address records of boxes that are about to become members.
// The records may come from any source, and want selects the boxes to accept. The records are on
// disk when the method returns: when two circles merge, a box that moves to the other circle must
// be able to find that circle's members even after a restart.
func (h *Host) ImportAddrRecords(records [][]byte, want func(ident.BoxID) bool) error {
	for _, raw := range records[:min(len(records), 2*p2papi.MaxMembers)] {
		box, isNew, err := h.addrBook.Put(raw, want)
		if err != nil {
			return err
		}
		if isNew {
			h.notifyNewRoute(box)
		}
	}
	sleep.Wake(h.republishAddrsSignal)
	return h.addrBook.Save()
}
