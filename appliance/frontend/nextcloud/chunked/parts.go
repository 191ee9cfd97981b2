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
	maxFiles = 64      // of one person: the one that was begun first is forgotten
	maxParts = 100_000 // of one file: 1 TB in the smallest parts that an app sends
)

// Files are those that are on their way to a box. They are safe for concurrent use.
type Files struct {
	uploads *upload.Uploads

	mu sync.Mutex // guards of
	of map[ident.AccountID][]*File
}

// New returns no files; their bytes go through uploads.
func New(uploads *upload.Uploads) *Files {
	return &Files{uploads: uploads, of: map[ident.AccountID][]*File{}}
}

// Find returns the file that an app calls id, space.ErrNotFound when there is none.
func (fs *Files) Find(owner ident.AccountID, id string) (*File, error) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	return fs.find(owner, id)
}

func (fs *Files) find(owner ident.AccountID, id string) (*File, error) {
	for _, f := range fs.of[owner] {
		if f.id == id && f.alive() {
			return f, nil
		}
	}
	return nil, space.ErrNotFound
}

// Begin begins a file, unless it is begun: then its parts stay.
func (fs *Files) Begin(ctx context.Context, to *space.FS, id string) error {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	owner := to.Account()
	if _, err := fs.find(owner, id); err == nil {
		return nil
	}
	var open []*File
	for _, f := range fs.of[owner] {
		if f.alive() {
			open = append(open, f)
		}
	}
	if len(open) >= maxFiles {
		go open[0].Forget() // ends when the store has noticed
		open = open[1:]
	}
	life := context.WithoutCancel(ctx) // until the file is forgotten
	bytes, _, err := fs.uploads.Begin(life, upload.File{Owner: owner, Size: upload.Endless, Key: id}, nameless{to})
	if err != nil {
		return known(err)
	}
	fs.of[owner] = append(open, &File{uploads: fs.uploads, owner: owner, id: id, bytes: bytes, turn: make(chan struct{}, 1)})
	return nil
}

// nameless is the store of a file that gets its name from End.
type nameless struct{ *space.FS }

// Name is not called for a file without a size.
func (nameless) Name(context.Context, manifest.Content) (space.Answer, error) {
	return space.Answer{}, space.ErrParts
}

// known gives an error of package upload the meaning that the doors know.
func known(err error) error {
	switch {
	case errors.Is(err, upload.ErrUnknown):
		return space.ErrNotFound
	case errors.Is(err, upload.ErrBusy):
		return space.ErrBusy
	case errors.Is(err, upload.ErrElsewhere):
		return space.ErrParts
	}
	return err
}

// Body is the bytes of a part.
type Body struct {
	io.Reader
	// Break makes a Read that waits return an error.
	Break func()
}

// BodyOf returns that of a request.
func BodyOf(w http.ResponseWriter, r *http.Request) Body {
	return Body{r.Body, func() {
		_ = http.NewResponseController(w).SetReadDeadline(time.Unix(1, 0)) // where that cannot be, the read ends by itself
	}}
}
