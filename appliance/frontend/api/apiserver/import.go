package apiserver

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"

	"redhen/appliance/feature/importer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
)

// maxImportReportBytes is the maximum size of an import report, in bytes.
const maxImportReportBytes = 64 << 20

// importStoreCache holds one [importer.SpaceStore] per space. Concurrent photo import requests
// share it, so that they count their bytes against the same amount of free storage.
type importStoreCache struct {
	mu     sync.Mutex // guards stores
	stores map[importStoreKey]*importer.SpaceStore
}

type importStoreKey struct {
	spaceName string
	owner     ident.AccountID
}

func (s *server) registerImportRoutes(mux *http.ServeMux) {
	cache := &importStoreCache{stores: map[importStoreKey]*importer.SpaceStore{}}
	handle := func(pattern string, handler func(*http.Request, *space.FS, *importer.SpaceStore) (any, error)) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			var out any
			fs, err := s.SpaceProvider.OwnerView(r.PathValue("space"))
			if err == nil {
				out, err = handler(r, fs, cache.storeFor(r.PathValue("space"), fs))
			}
			if errors.Is(err, space.ErrFull) {
				err = &api.Error{Code: api.CodeDiskFull, Message: space.ExplainError(err).String()}
			}
			s.writeResponse(w, out, err)
		})
	}
	handle("GET /v1/spaces/{space}/room", s.handleImportTarget)
	handle("GET /v1/spaces/{space}/photos", handleListPhotos)
	handle("PUT /v1/spaces/{space}/photos", s.handlePutPhoto)
	handle("PUT /v1/spaces/{space}/notes", s.handleAddPhotoMetadata)
	handle("GET /v1/spaces/{space}/fingerprint", func(r *http.Request, _ *space.FS, f *importer.SpaceStore) (any, error) {
		return f.Fingerprint(r.Context(), r.FormValue("path"))
	})
	handle("GET /v1/spaces/{space}/imports", handleListImports)
	handle("PUT /v1/spaces/{space}/imports/{id}", handleWriteImportReport)
	handle("DELETE /v1/spaces/{space}/imports/{id}", func(r *http.Request, _ *space.FS, f *importer.SpaceStore) (any, error) {
		return f.UndoImport(r.Context(), importer.ID(r.PathValue("id")), nil)
	})
}

// storeFor returns the import store for the named space and creates it on first use.
func (c *importStoreCache) storeFor(name string, fs *space.FS) *importer.SpaceStore {
	c.mu.Lock()
	defer c.mu.Unlock()
	key := importStoreKey{name, fs.Account()}
	if c.stores[key] == nil {
		c.stores[key] = importer.NewSpaceStore(fs)
	}
	return c.stores[key]
}

func (s *server) handleImportTarget(r *http.Request, fs *space.FS, f *importer.SpaceStore) (_ any, err error) {
	d := api.ImportTargetInfo{CanHide: s.checkVisibility(photometa.Hidden) == nil}
	if s.LanguagePrefs != nil {
		if w := s.LanguagePrefs.PreferredTranslator(r.Context(), fs.Account()); w != nil {
			d.Language = w.Lang()
		}
	}
	d.FreeBytes, err = f.FreeSpace(r.Context())
	return d, err
}

func handleListPhotos(r *http.Request, _ *space.FS, f *importer.SpaceStore) (any, error) {
	list := []importer.ExistingFile{}
	err := f.WalkExisting(r.Context(), func(h importer.ExistingFile) { list = append(list, h) })
	return list, err
}

func (s *server) handlePutPhoto(r *http.Request, _ *space.FS, f *importer.SpaceStore) (any, error) {
	var a importer.IncomingFile
	err := json.Unmarshal([]byte(r.URL.Query().Get("arrival")), &a)
	if err != nil || a.Size != r.ContentLength || a.Size <= 0 || !a.ModTime.IsZero() && !space.IsValidFileTime(a.ModTime) {
		return nil, badImportRequestError()
	}
	if err := s.checkVisibility(a.Visibility); err != nil {
		return nil, err
	}
	return nil, f.Put(r.Context(), a, r.Body)
}

func (s *server) handleAddPhotoMetadata(r *http.Request, _ *space.FS, f *importer.SpaceStore) (any, error) {
	var a importer.IncomingFile
	if json.NewDecoder(io.LimitReader(r.Body, api.MaxRequestBodyBytes)).Decode(&a) != nil {
		return nil, badImportRequestError()
	}
	if err := s.checkVisibility(a.Visibility); err != nil {
		return nil, err
	}
	return nil, f.AddMissingMetadata(r.Context(), a)
}

// checkVisibility returns an error if v is invalid, or if a box would show a hidden photo.
func (s *server) checkVisibility(v photometa.Visibility) error {
	switch {
	case v > photometa.Hidden:
		return badImportRequestError()
	case v == photometa.Hidden && s.BoxInfo().CircleFormatLevel < photometa.VisibilityMinFormatLevel:
		return space.ErrBoxOutdated
	}
	return nil
}

// badImportRequestError returns the error for an unreadable or invalid description of an imported
// file.
func badImportRequestError() error {
	return &api.Error{Code: api.CodeBadRequest, Message: "This box could not read the request. Nothing was changed. Use the same version of redhen as the box."}
}

func handleListImports(r *http.Request, _ *space.FS, f *importer.SpaceStore) (any, error) {
	all, err := f.ListImports(r.Context())
	list := []api.PastImport{}
	for _, i := range all {
		list = append(list, api.PastImport{ID: i.ID, ReportPath: i.ReportFile.Path})
	}
	return list, err
}

func handleWriteImportReport(r *http.Request, _ *space.FS, f *importer.SpaceStore) (any, error) {
	text, err := io.ReadAll(http.MaxBytesReader(nil, r.Body, maxImportReportBytes))
	if err != nil {
		return nil, space.ErrUploadTruncated
	}
	id := importer.ID(r.PathValue("id"))
	reportPath, err := f.WriteReport(r.Context(), id, r.URL.Query().Get("name"), string(text))
	return api.PastImport{ID: id, ReportPath: reportPath}, err
}
