// Package chunked lets a file arrive in numbered parts, as the apps send large ones. Each part goes straight into the
// store, so the other houses get the bytes while the phone still sends; the end only gives them a name.
//
// Parts belong to one box, and to its memory: where an app finds none, it begins anew.
package chunked

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/provision/ident"
	"redhen/raftnode/storage/manifest"
)

// Limits of what is remembered.
const (
	maxUploadsPerUser = 64      // of one person: the one that was begun first is forgotten
	maxPartsPerUpload = 100_000 // of one file: 1 TB in the smallest parts that an app sends
)

// Registry are those that are on their way to a box. They are safe for concurrent use.
type Registry struct {
	uploads *upload.Manager

	mu      sync.Mutex // guards of
	byOwner map[ident.AccountID][]*Upload
}

// New returns no files; their bytes go through uploads.
func New(uploads *upload.Manager) *Registry {
	return &Registry{uploads: uploads, byOwner: map[ident.AccountID][]*Upload{}}
}

// Find returns the file that an app calls id, space.ErrNotFound when there is none.
func (fs *Registry) Find(owner ident.AccountID, id string) (*Upload, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.findLocked(owner, id)
}

func (fs *Registry) findLocked(owner ident.AccountID, id string) (*Upload, error) {
	for _, f := range fs.byOwner[owner] {
		if f.clientID == id && f.isActive() {
			return f, nil
		}
	}
	return nil, space.ErrNotFound
}

// Begin begins a file, unless it is begun: then its parts stay.
func (fs *Registry) Begin(ctx context.Context, to *space.FS, id string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	owner := to.Account()
	if _, err := fs.findLocked(owner, id); err == nil {
		return nil
	}
	var active []*Upload
	for _, f := range fs.byOwner[owner] {
		if f.isActive() {
			active = append(active, f)
		}
	}
	if len(active) >= maxUploadsPerUser {
		go active[0].Discard() // ends when the store has noticed
		active = active[1:]
	}
	uploadCtx := context.WithoutCancel(ctx) // until the file is forgotten
	uploadID, _, err := fs.uploads.Begin(uploadCtx, upload.FileSpec{Owner: owner, Size: upload.UnknownSize, Key: id}, unnamedStore{to})
	if err != nil {
		return mapUploadError(err)
	}
	fs.byOwner[owner] = append(active, &Upload{uploads: fs.uploads, owner: owner, clientID: id, uploadID: uploadID, writeLock: make(chan struct{}, 1)})
	return nil
}

// unnamedStore is the store of a file that gets its name from End.
type unnamedStore struct{ *space.FS }

// CreateFile is not called for a file without a size.
func (unnamedStore) CreateFile(context.Context, manifest.Content) (space.WriteResult, error) {
	return space.WriteResult{}, space.ErrUploadPartsMismatch
}

// mapUploadError gives an error of package upload the meaning that the doors know.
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

// Body is the bytes of a part.
type Body struct {
	io.Reader
	// Interrupt makes a Read that waits return an error.
	Interrupt func()
}

// RequestBody returns that of a request.
func RequestBody(w http.ResponseWriter, r *http.Request) Body {
	return Body{r.Body, func() {
		_ = http.NewResponseController(w).SetReadDeadline(time.Unix(1, 0)) // where that cannot be, the read ends by itself
	}}
}
