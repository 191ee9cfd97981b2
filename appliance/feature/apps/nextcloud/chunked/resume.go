package chunked

import (
	"context"
	"encoding"
	"encoding/json"
	"net/http"
	"slices"

	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
)

// savedParts is the metadata that a chunked upload stores in its checkpoint.
type savedParts struct {
	Parts     []Part            `json:"parts"`
	StoredEnd checksummedOffset `json:"stored"`
	SHA1State []byte            `json:"sha1,omitempty"` // the state of the hash at StoredEnd
	Declared  http.Header       `json:"declared,omitempty"`
}

// restoreUploads registers the uploads that were unfinished when the box stopped.
func (r *Registry) restoreUploads() {
	all := r.uploadManager.TakeRestored()
	slices.SortFunc(all, func(a, b upload.RestoredUpload) int { return a.SavedAt.Compare(b.SavedAt) })
	for _, restored := range all {
		if restored.File != fileSpec(restored.File.Owner, restored.File.DisambiguationKey) {
			continue // a browser's upload
		}
		u := r.newUpload(restored.File, restored.ID)
		var saved savedParts
		if json.Unmarshal(restored.Metadata, &saved) != nil {
			u.Discard()
			continue
		}
		u.completeParts, u.storedEnd, u.lastContact = saved.Parts, saved.StoredEnd, restored.SavedAt
		u.declare(saved.Declared, nil)
		if u.storedSHA1.(encoding.BinaryUnmarshaler).UnmarshalBinary(saved.SHA1State) != nil {
			u.storedSHA1 = nil
		}
		r.uploadsByOwner[u.owner] = append(r.uploadsByOwner[u.owner], u)
	}
}

// Resume names the space that stores the upload's bytes after a restart of the box. It must be
// called before [Upload.Put] and [Upload.Finish]. It has no effect if the upload has a space.
func (u *Upload) Resume(ctx context.Context, to *space.FS) error {
	_, _, err := u.uploadManager.Begin(context.WithoutCancel(ctx), fileSpec(u.owner, u.clientUploadID), contentOnlyStore{to})
	return mapUploadError(err)
}

// commitPart makes a received part durable and then adds it to the list of parts. The caller must
// hold the write lock.
func (u *Upload) commitPart(ctx context.Context, p Part) error {
	parts := append(u.Parts(), p)
	if err := u.saveCheckpoint(ctx, parts); err != nil {
		return err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	u.completeParts = parts
	return nil
}

// saveCheckpoint makes the stored bytes durable, together with the list of their parts. No other
// request may be storing a part.
func (u *Upload) saveCheckpoint(ctx context.Context, parts []Part) error {
	u.mu.Lock()
	saved := savedParts{Parts: parts, StoredEnd: u.storedEnd, Declared: u.declared}
	u.mu.Unlock()
	if u.storedSHA1 != nil {
		saved.SHA1State, _ = u.storedSHA1.(encoding.BinaryMarshaler).MarshalBinary() // never fails
	}
	metadata, err := json.Marshal(saved)
	if err != nil {
		return err
	}
	return mapUploadError(u.uploadManager.Checkpoint(ctx, u.owner, u.uploadID, metadata))
}
