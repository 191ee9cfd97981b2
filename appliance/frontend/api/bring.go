package api

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"

	"redhen/appliance/feature/importer"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// CodeFull is the code of the error that a photo would take the last room.
const CodeFull = "full"

// maxReport bounds the report of an import, in bytes.
const maxReport = 64 << 20

// Destination is what a program must know that brings photos into a space.
type Destination struct {
	Room int64 `json:"room"` // bytes
	// Language is the one that the owner chose; empty when they chose none.
	Language string `json:"language,omitempty"`
}

// Import is one that can be undone.
type Import struct {
	ID     importer.ID `json:"id"`
	Report string      `json:"report"` // its path
}

// destinations are the spaces that photos are brought into: requests side by side count room together.
type destinations struct {
	mu   sync.Mutex // guards open
	open map[destination]*importer.Files
}

type destination struct {
	name  string
	owner ident.AccountID
}

func (s *server) bringRoutes(mux *http.ServeMux) {
	all := &destinations{open: map[destination]*importer.Files{}}
	handle := func(pattern string, answer func(*http.Request, *space.FS, *importer.Files) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			var out any
			fs, err := s.Spaces.OwnersView(r.PathValue("space"))
			if err == nil {
				out, err = answer(r, fs, all.of(r.PathValue("space"), fs))
			}
			if errors.Is(err, space.ErrFull) {
				err = &Error{CodeFull, space.Explain(err).String()}
			}
			s.answer(w, out, err)
		})
	}
	handle("GET /v1/spaces/{space}/room", s.destination)
	handle("GET /v1/spaces/{space}/photos", held)
	handle("PUT /v1/spaces/{space}/photos", arrive)
	handle("PUT /v1/spaces/{space}/notes", complete)
	handle("GET /v1/spaces/{space}/fingerprint", func(r *http.Request, _ *space.FS, f *importer.Files) (any, error) {
		return f.Fingerprint(r.Context(), r.FormValue("path"))
	})
	handle("GET /v1/spaces/{space}/imports", imports)
	handle("PUT /v1/spaces/{space}/imports/{id}", keepReport)
	handle("DELETE /v1/spaces/{space}/imports/{id}", func(r *http.Request, _ *space.FS, f *importer.Files) (any, error) {
		return f.Undo(r.Context(), importer.ID(r.PathValue("id")), nil)
	})
}

func (d *destinations) of(name string, fs *space.FS) *importer.Files {
	d.mu.Lock()
	defer d.mu.Unlock()
	key := destination{name, fs.Account()}
	if d.open[key] == nil {
		d.open[key] = importer.Into(fs)
	}
	return d.open[key]
}

func (s *server) destination(r *http.Request, fs *space.FS, f *importer.Files) (_ any, err error) {
	var d Destination
	if s.Tongues != nil {
		if w := s.Tongues.Of(r.Context(), fs.Account()); w != nil {
			d.Language = w.Lang()
		}
	}
	d.Room, err = f.Room(r.Context())
	return d, err
}

func held(r *http.Request, _ *space.FS, f *importer.Files) (any, error) {
	list := []importer.Held{}
	err := f.Held(r.Context(), func(h importer.Held) { list = append(list, h) })
	return list, err
}

func arrive(r *http.Request, _ *space.FS, f *importer.Files) (any, error) {
	var a importer.Arrival
	err := json.Unmarshal([]byte(r.URL.Query().Get("arrival")), &a)
	if err != nil || a.Size != r.ContentLength || a.Size <= 0 || !a.ModTime.IsZero() && !space.CanKeep(a.ModTime) {
		return nil, badArrival()
	}
	return nil, f.Put(r.Context(), a, r.Body)
}

func complete(r *http.Request, _ *space.FS, f *importer.Files) (any, error) {
	var a importer.Arrival
	if json.NewDecoder(io.LimitReader(r.Body, maxBody)).Decode(&a) != nil {
		return nil, badArrival()
	}
	return nil, f.Complete(r.Context(), a)
}

func badArrival() error {
	return &Error{CodeBadRequest, "This box could not read the request. Nothing was changed. Use a redhen of the same version as the box."}
}

func imports(r *http.Request, _ *space.FS, f *importer.Files) (any, error) {
	all, err := f.Imports(r.Context())
	list := []Import{}
	for _, i := range all {
		list = append(list, Import{i.ID, i.Report.Path})
	}
	return list, err
}

func keepReport(r *http.Request, _ *space.FS, f *importer.Files) (any, error) {
	text, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxReport))
	if err != nil {
		return nil, space.ErrCut
	}
	id := importer.ID(r.PathValue("id"))
	at, err := f.Report(r.Context(), id, r.URL.Query().Get("name"), string(text))
	return Import{id, at}, err
}
