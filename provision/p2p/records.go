package p2p

import "redhen/provision/ident"

// Records returns what this box and those that it knows have signed of their addresses.
func (h *Host) Records() [][]byte {
	records, _ := h.book.Unsent(nil)
	return records
}

// KeepRecords takes the records of boxes that are about to be members from any hand, and has them on
// disk when it returns: a box that changes its circle must find them after its restart.
func (h *Host) KeepRecords(records [][]byte, want func(ident.BoxID) bool) error {
	for _, raw := range records[:min(len(records), 2*MaxMembers)] {
		box, fresh, err := h.book.Put(raw, want)
		if err != nil {
			return err
		}
		if fresh {
			h.newWay(box)
		}
	}
	poke(h.republish)
	return h.book.Save()
}
