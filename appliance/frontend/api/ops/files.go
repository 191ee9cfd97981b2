package ops

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"log/slog"
	"net/http"
	"strconv"

	"redhen/appliance/account/audit"
	"redhen/appliance/circle"
	"redhen/appliance/feature/buckets/bucket"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/files/budget"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/download"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Files lists spaces and exports their files.
type Files struct {
	Circle  *circle.Circle
	Spaces  SpaceProvider
	Buckets bucket.Buckets
	Export  export.Source
	Logger  *slog.Logger
	Audit   *audit.Log
}

// Operations returns the operations of this family.
func (s Files) Operations() []Operation {
	ofSpace, ofAccount := opener[export.Tree]{"Space", s.spaceTree}, opener[export.Tree]{"Login", s.accountTree}
	return []Operation{
		bind(api.ListSpaces, s.listSpaces),
		bind(api.ListSpaceFiles, opened(ofSpace, func(ctx context.Context, t export.Tree, in api.SpaceFileRequest) ([]api.FileEntry, error) {
			return ListFiles(ctx, t, in.FileQuery)
		})),
		bindRaw(api.ReadSpaceFile, opened(ofSpace, func(ctx context.Context, t export.Tree, in api.SpaceFileRequest) (http.Handler, error) {
			return s.readFile(ctx, t, in.FileQuery)
		})),
		bind(api.ListAccountFiles, opened(ofAccount, func(ctx context.Context, t export.Tree, in api.AccountFileRequest) ([]api.FileEntry, error) {
			return ListFiles(ctx, t, in.FileQuery)
		})),
		bindRaw(api.ReadAccountFile, opened(ofAccount, func(ctx context.Context, t export.Tree, in api.AccountFileRequest) (http.Handler, error) {
			return s.readFile(ctx, t, in.FileQuery)
		})),
	}
}

// SpaceProvider gives access to spaces. Its methods return [space.ErrNotFound] for an unknown name.
type SpaceProvider interface {
	// AllSpaces returns all spaces, sorted by name.
	AllSpaces() ([]circlestate.Space, error)
	// OwnerView returns the owner's view of a space.
	OwnerView(name string) (*space.FS, error)
	// Space returns an account's view of a space to which it has access.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// openSpace returns the caller's view of a space. At the machine, that is the owner's view.
func openSpace(ctx context.Context, p SpaceProvider, by api.Caller, name string) (*space.FS, error) {
	if by.IsAtMachine() {
		return p.OwnerView(name)
	}
	return p.Space(ctx, by.Account, name)
}

func (s Files) listSpaces(_ context.Context, by api.Caller, _ api.None) ([]api.Space, error) {
	all, err := s.Spaces.AllSpaces()
	if err != nil {
		return nil, err
	}
	owners, err := loginNamesByID(s.Circle)
	list := []api.Space{}
	for _, sp := range all {
		right := sp.PermissionOf(by.Account)
		canOpen := sp.DeletedAt == 0 && (right == circlestate.PermissionManage || right > circlestate.PermissionNone && sp.Site == nil)
		if sp.Bucket == nil && (by.IsAtMachine() || canOpen) {
			list = append(list, api.Space{Name: sp.Name, Title: sp.Title, OwnerLogin: owners[sp.OwnerID], CopyCount: sp.WantedCopies(), IsSite: sp.Site != nil})
		}
	}
	return list, err
}

// spaceTree returns the tree of a bucket or a space.
func (s Files) spaceTree(ctx context.Context, by api.Caller, name string) (export.Tree, error) {
	buckets, _ := s.Buckets.All() // reading the space as files reports the same error
	for _, b := range buckets {
		if b.Name == name && (by.IsAtMachine() || b.DeletedAt.IsZero() && b.PermissionOf(by.Account) != circlestate.PermissionNone) {
			auditRead(s.Audit, by, name)
			return s.Export.Bucket(b), nil
		}
	}
	fs, err := openSpace(ctx, s.Spaces, by, name)
	if err != nil {
		return nil, err
	}
	auditRead(s.Audit, by, name)
	tree := s.Export.Space(fs, name)
	if !by.IsAtMachine() {
		tree.OmitOthersHidden(by.Account)
	}
	return tree, nil
}

// accountTree returns the tree of all data of a user.
func (s Files) accountTree(_ context.Context, by api.Caller, login string) (export.Tree, error) {
	if !by.IsAtMachine() { // a removed account may have had the caller's login name
		return s.Export.Everything(by.Translator, by.Account), nil
	}
	user, err := s.Circle.AccountIncludingRemoved(login)
	auditFor(s.Audit, by, user.ID).RecordCommand(err, user.ID, audit.FilesRead, "")
	return s.Export.Everything(by.Translator, user.ID), err
}

// ListFiles lists one page of a folder of a tree.
func ListFiles(ctx context.Context, tree export.Tree, q api.FileQuery) ([]api.FileEntry, error) {
	entries, err := budget.HoldCharged(ctx, func() ([]export.Entry, error) {
		return tree.List(contextForFileReads(ctx, q), cmp.Or(q.Path, "/"), q.After)
	})
	list := []api.FileEntry{}
	for _, e := range entries {
		list = append(list, api.FileEntry{
			Path: e.Path, Name: e.Name, IsDir: e.IsDir, Size: e.Size, ModTime: e.ModTime,
			VersionID: e.VersionID, HasMore: e.HasMore, HasSidecar: e.HasSidecar, SaveAs: e.SaveAs,
		})
	}
	return list, err
}

// readFile opens a file, and returns the handler that sends and closes it.
func (s Files) readFile(ctx context.Context, tree export.Tree, q api.FileQuery) (http.Handler, error) {
	f, size, err := tree.Open(contextForFileReads(ctx, q), q.Path, q.IsSidecar)
	if err != nil {
		return nil, err
	}
	body := bufio.NewReader(f)
	if _, err := body.Peek(1); err != nil && err != io.EOF { // fail early, while an error response is still possible
		f.Close()
		return nil, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		defer f.Close()
		preventDisplay(w.Header())
		w.Header().Set("Content-Type", "application/octet-stream")
		if size < 0 {
			if _, err := io.Copy(w, body); err != nil {
				panic(http.ErrAbortHandler)
			}
			return
		}
		w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
		if _, err := download.Copy(w, body, size); err != nil && ctx.Err() == nil {
			s.Logger.Warn("API download interrupted", "err", err)
		}
	}), nil
}

// preventDisplay keeps a browser from displaying or running content that a user has uploaded, which
// would otherwise share the origin of the box's pages.
func preventDisplay(h http.Header) {
	h.Set("Content-Disposition", "attachment")
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
}

func contextForFileReads(ctx context.Context, q api.FileQuery) context.Context {
	if q.FailsFast {
		return raftnode.WithFailFast(ctx)
	}
	return ctx
}
