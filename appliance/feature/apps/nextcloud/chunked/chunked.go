// Package chunked receives a file in numbered parts, which is how the Nextcloud apps upload large
// files. Each part goes straight into the store, so the other houses replicate the bytes while the
// phone is still sending. Finishing the upload only creates the file entry that refers to the
// stored bytes.
//
// Acknowledged parts survive a restart, but only the box that received them knows them. At another
// box, the app has to start the upload again.
package chunked

import (
	"context"
	"crypto/sha1"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Limits on the upload state that is kept in memory.
const (
	maxUploadsPerUser = 64      // beyond it, the oldest upload is discarded
	maxPartsPerUpload = 100_000 // 1 TB with the smallest parts that an app sends
	maxPartNameBytes  = 64
)

// Registry tracks the chunked uploads that are in progress at a box. It is safe for concurrent use.
type Registry struct {
	uploadManager *upload.Manager

	mu              sync.Mutex // guards the fields below
	uploadsByOwner  map[ident.AccountID][]*Upload
	receiptsByOwner map[ident.AccountID][]Receipt
}

// New returns a Registry whose uploads store their bytes through uploads. It contains the chunked
// uploads that the manager has restored.
func New(uploads *upload.Manager) *Registry {
	r := &Registry{uploadManager: uploads, uploadsByOwner: map[ident.AccountID][]*Upload{}, receiptsByOwner: map[ident.AccountID][]Receipt{}}
	r.restoreUploads()
	return r
}

// fileSpec identifies a chunked upload to the upload manager.
func fileSpec(owner ident.AccountID, id string) upload.FileSpec {
	return upload.FileSpec{Owner: owner, Size: upload.UnknownSize, DisambiguationKey: id}
}

func (r *Registry) newUpload(f upload.FileSpec, uploadID string) *Upload {
	return &Upload{uploadManager: r.uploadManager, owner: f.Owner, clientUploadID: f.DisambiguationKey, uploadID: uploadID, writeLock: make(chan struct{}, 1),
		storedSHA1: sha1.New(), declared: http.Header{}}
}

// Find returns the owner's upload with the given client ID, or [space.ErrNotFound] if there is
// none.
func (r *Registry) Find(owner ident.AccountID, id string) (*Upload, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.findLocked(owner, id)
}

func (r *Registry) findLocked(owner ident.AccountID, id string) (*Upload, error) {
	for _, f := range r.uploadsByOwner[owner] {
		if f.clientUploadID == id && f.isActive() {
			return f, nil
		}
	}
	return nil, space.ErrNotFound
}

// Begin starts an upload into the given space. If the upload already exists, it keeps its parts.
// h is the header of the request, which may declare the length and checksum of the file.
func (r *Registry) Begin(ctx context.Context, to *space.FS, id string, h http.Header) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	owner := to.Account()
	if u, err := r.findLocked(owner, id); err == nil {
		u.declare(h, nil)
		return nil
	}
	var active []*Upload
	for _, f := range r.uploadsByOwner[owner] {
		if f.isActive() {
			active = append(active, f)
		}
	}
	if len(active) >= maxUploadsPerUser {
		go active[0].Discard() // in a goroutine, because Discard waits for the store to stop
		active = active[1:]
	}
	uploadCtx := context.WithoutCancel(ctx) // lasts until the upload is discarded
	uploadID, _, err := r.uploadManager.Begin(uploadCtx, fileSpec(owner, id), contentOnlyStore{to})
	if err != nil {
		return mapUploadError(err)
	}
	u := r.newUpload(fileSpec(owner, id), uploadID)
	u.declare(h, nil)
	r.uploadsByOwner[owner] = append(active, u)
	r.receiptsByOwner[owner] = slices.DeleteFunc(r.receiptsByOwner[owner], func(x Receipt) bool { return x.UploadID == id })
	// rclone sends its first part again after a restart, but does not create the folder again.
	return u.saveCheckpoint(ctx, nil)
}

// contentOnlyStore is the upload.Store of a chunked upload. It only stores the bytes. The file is
// created later by Upload.Finish, when its path is known.
type contentOnlyStore struct{ *space.FS }

// CreateFile is never called, because a chunked upload has no declared size and so never completes
// by itself.
func (contentOnlyStore) CreateFile(context.Context, manifest.Content) (space.WriteResult, error) {
	return space.WriteResult{}, space.ErrUploadPartsMismatch
}

// mapUploadError converts an error of package upload into the error of package space that the
// frontends understand.
func mapUploadError(err error) error {
	switch {
	case errors.Is(err, upload.ErrUnknownUpload):
		return space.ErrNotFound
	case errors.Is(err, upload.ErrBusy):
		return space.ErrTooManyUploads
	case errors.Is(err, upload.ErrWrongOffset):
		return space.ErrUploadPartsMismatch
	}
	return err
}

// PartBody is the content of a part.
type PartBody struct {
	io.Reader
	// Header is the header of the request, which may describe the part or the whole file.
	Header http.Header
	// InterruptRead makes a blocked Read return an error.
	InterruptRead func()
}

// RequestBody returns the body of an HTTP request as a Body.
func RequestBody(w http.ResponseWriter, r *http.Request) PartBody {
	return PartBody{r.Body, r.Header, func() {
		_ = http.NewResponseController(w).SetReadDeadline(time.Unix(1, 0)) // if deadlines are unsupported, the blocked Read is left to end by itself
	}}
}
