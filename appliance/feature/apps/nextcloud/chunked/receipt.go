package chunked

import (
	"slices"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// Receipt records the file that an upload produced, so that the box can answer again if the
// response to the final request was lost. Receipts are kept only in memory.
type Receipt struct {
	// UploadID is the ID that the app chose.
	UploadID string
	// RequestHash identifies the final request. Some apps use the same UploadID for every version
	// of a file.
	RequestHash [32]byte
	Result      space.WriteResult
}

// AddReceipt records a finished upload. Only the owner's latest receipts are kept.
func (r *Registry) AddReceipt(owner ident.AccountID, receipt Receipt) {
	r.mu.Lock()
	defer r.mu.Unlock()
	receipt.Result.Info.Props = nil
	all := append(r.receiptsByOwner[owner], receipt)
	r.receiptsByOwner[owner] = all[max(0, len(all)-maxUploadsPerUser):]
}

// FindReceipt returns the receipt of an upload, unless its ID has been used again since.
func (r *Registry) FindReceipt(owner ident.AccountID, id string) (Receipt, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := r.receiptsByOwner[owner]
	if i := slices.IndexFunc(all, func(x Receipt) bool { return x.UploadID == id }); i >= 0 {
		return all[i], true
	}
	return Receipt{}, false
}
