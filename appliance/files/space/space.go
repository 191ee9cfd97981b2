// Package space is the one view of files that every door shares: list, open, put,
// move, remove, history, locks. A door only translates to it.
package space

import (
	"context"
	"io"
	"slices"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// NameReader reads what is where. Paths are those of Clean without the first slash: the root is "".
type NameReader interface {
	// Stat returns what has the path, catalog.ErrNotFound when nothing has.
	Stat(ctx context.Context, path string) (catalog.Entry, error)
	// List returns up to limit entries of a directory in the order of their names, beginning behind from.
	// Their contents have a size only.
	List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error)
	// LookupName returns what has a name in a directory, or one that counts as the same; nil when nothing has.
	LookupName(ctx context.Context, dir, name string) (*catalog.Entry, error)
	// Rules tells by which rules the space is kept.
	Rules(ctx context.Context) (catalog.FormatState, error)
	// Search returns up to limit entries whose names have all words of the text, in any order
	// and whatever the accents; more says that there may be others.
	Search(ctx context.Context, text string, limit int) (found []catalog.SearchResult, more bool, err error)
	// Locks returns the locks of the space.
	Locks(ctx context.Context) ([]catalog.Lock, error)
}

// HistoryReader reads what was before.
type HistoryReader interface {
	// Versions returns the kept versions of a file, the newest first.
	Versions(ctx context.Context, path string) ([]catalog.Version, error)
	// ListTrash returns up to limit things that were removed and can come back.
	ListTrash(ctx context.Context, from string, limit int) ([]catalog.TrashEntry, error)
}

// Finder reads across directories.
type Finder interface {
	// Find returns up to limit entries below a directory, the newest first; more says that there may be others.
	Find(ctx context.Context, path string, q catalog.Query, limit int) (found []catalog.SearchResult, more bool, err error)
	// Locate returns the entry whose node begins with some bytes, catalog.ErrNotFound when none does.
	Locate(ctx context.Context, prefix []byte) (catalog.SearchResult, error)
	// Size returns the bytes of a file, or of all files below a directory.
	Size(ctx context.Context, path string) (int64, error)
}

// Store is a space as this box has it: its own replica, or one elsewhere.
type Store interface {
	NameReader
	Finder
	HistoryReader
	// Upload stores the bytes of r durably, here or else in other houses, in bounded memory.
	Upload(ctx context.Context, r io.Reader) (manifest.Content, error)
	// Open reads a content, from here or from where its bytes are.
	Open(ctx context.Context, c manifest.Content) *manifest.Reader
	// StartsLocally reports whether the first bytes of a content are at this box.
	StartsLocally(c manifest.Content) bool
	// Write carries an operation out and answers when it is kept in insist houses,
	// or in as many as are in reach when insist is 0: then kept says in how many.
	Write(ctx context.Context, author ident.AccountID, op catalog.Op, minCopies int) (outcome catalog.Outcome, copies int, err error)
	// Changed returns a channel that is closed at the next change of the space.
	Changed() <-chan struct{}
}

// Usage is the room of a space, in bytes.
type Usage struct {
	// Used is what the files have, Available what may be added.
	Used, Available int64
	// Known is false when nobody has counted.
	Known bool
}

// Config is what a view needs.
type Config struct {
	// Store is the space. Required.
	Store Store
	// Account is who looks and writes. Required.
	Account ident.AccountID
	// ReadOnly refuses every write with ErrReadOnly.
	ReadOnly bool
	// OwnFilesOnly says that the Store lets the account change only what it wrote itself.
	OwnFilesOnly bool
	// CheckFreeSpace returns ErrFull when so many bytes cannot find room; nil means that it shows when they come.
	CheckFreeSpace func(ctx context.Context, size int64) error
	// Usage counts; nil means that it is not known.
	Usage func(ctx context.Context) (Usage, error)
	// RootTime is the date of the top folder.
	RootTime time.Time
	// Now is the clock; nil means time.Now.
	Now func() time.Time
}

// FS is one account's view of one space. It may be used from many goroutines.
type FS struct {
	cfg        Config
	fetchSlots chan struct{} // one for each content that is being fetched
}

// New returns the account's view.
func New(cfg Config) *FS {
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	return &FS{cfg, make(chan struct{}, maxConcurrentFetches)}
}

// Info describes a file or directory.
type Info struct {
	// Path is clean, Name its last name, empty for the root. In an Answer the Path
	// is empty when the place is not known.
	Path, Name string
	// NodeID stays the same when the path changes.
	NodeID catalog.NodeID
	// Version names the content of a file.
	Version catalog.WriteID
	// Digest is that of a directory: it changes with anything below.
	Digest catalog.Digest
	// IsDir tells a directory; it has no Size.
	IsDir bool
	// Size is in bytes.
	Size int64
	// ModTime is when the content was made, as the author's program says.
	ModTime time.Time
	// Created is when the file or directory came here.
	Created time.Time
	// Author is who wrote this version.
	Author ident.AccountID
	// Props are the dead properties, by names of the doors.
	Props map[string][]byte
}

// ETag returns the version of a file or the digest of a directory, with the quotes of HTTP;
// empty where it is not known.
func (i Info) ETag() string {
	if i.Digest != (catalog.Digest{}) {
		return `"` + i.Digest.String() + `"`
	}
	if i.IsDir || i.Version == (catalog.WriteID{}) {
		return ""
	}
	return `"` + encodeVersionTag(i.Version) + `"`
}

func infoFromEntry(p string, e catalog.Entry) Info {
	_, name := Split(p)
	return Info{Path: p, Name: name, NodeID: e.Node, Version: e.Version, Digest: e.Digest, IsDir: e.IsDir, Size: e.Size,
		ModTime: clientModTime(e), Created: timeFromMillis(e.Created), Author: e.Author, Props: e.Props}
}

func timeFromMillis(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// Usage returns the room of the space.
func (f *FS) Usage(ctx context.Context) (Usage, error) {
	if f.cfg.Usage == nil {
		return Usage{}, nil
	}
	return f.cfg.Usage(ctx)
}

// RootTime returns the date of the top folder.
func (f *FS) RootTime() time.Time { return f.cfg.RootTime }

// Account returns whose view it is.
func (f *FS) Account() ident.AccountID { return f.cfg.Account }

// Changed returns a channel that is closed at the next change of the space.
func (f *FS) Changed() <-chan struct{} { return f.cfg.Store.Changed() }

// Stat returns what has the path, ErrNotFound when nothing has.
func (f *FS) Stat(ctx context.Context, p string) (Info, error) {
	p, err := Clean(p)
	if err != nil {
		return Info{}, err
	}
	e, err := f.stat(ctx, p)
	if err != nil {
		return Info{}, err
	}
	info := infoFromEntry(p, e)
	if p == "/" && info.ModTime.IsZero() {
		info.ModTime, info.Created = f.cfg.RootTime, f.cfg.RootTime
	}
	return info, nil
}

func (f *FS) stat(ctx context.Context, p string) (catalog.Entry, error) {
	e, err := f.cfg.Store.Stat(ctx, p[1:])
	return e, mapStoreError(err)
}

// List returns everything in a directory, in the order of the names whatever their case.
func (f *FS) List(ctx context.Context, p string) ([]Info, error) {
	p, err := Clean(p)
	if err != nil {
		return nil, err
	}
	entries, err := f.readAllEntries(ctx, p)
	if err != nil {
		return nil, mapStoreError(err)
	}
	all := slices.Grow([]Info(nil), len(entries))
	for _, e := range entries {
		all = append(all, infoFromEntry(Join(p, e.Name), e))
	}
	return all, nil
}

// listPageSize is how many entries are read at once.
const listPageSize = 1000

// forEachEntry calls fn with every entry of a directory.
func (f *FS) forEachEntry(ctx context.Context, p string, fn func(catalog.Entry) error) error {
	all, err := f.readAllEntries(ctx, p)
	if err != nil {
		return mapStoreError(err)
	}
	for _, e := range all {
		if err := fn(e); err != nil {
			return err
		}
	}
	return nil
}

// readAllEntries reads a directory page by page, and again if names were converted meanwhile: a program
// would take one that passed from a later page to an earlier one for removed.
func (f *FS) readAllEntries(ctx context.Context, p string) (all []catalog.Entry, err error) {
	rules, err := f.cfg.Store.Rules(ctx)
	for from := ""; err == nil; err = ctx.Err() {
		more, err := f.cfg.Store.List(ctx, p[1:], from, listPageSize)
		if all == nil {
			all = more
		} else {
			all = append(all, more...)
		}
		if err != nil || len(all) < listPageSize {
			return all, err
		}
		now, err := f.cfg.Store.Rules(ctx)
		switch {
		case err != nil:
			return nil, err
		case now.ConvertedNames != rules.ConvertedNames:
			all, from, rules = nil, "", now
		case len(more) < listPageSize:
			return all, nil
		default:
			from = more[len(more)-1].Name
		}
	}
	return nil, err
}

// Search returns up to limit files and directories whose names have all words of the text;
// more says that there may be others.
func (f *FS) Search(ctx context.Context, text string, limit int) (list []Info, more bool, err error) {
	found, more, err := f.cfg.Store.Search(ctx, text, limit)
	if err != nil {
		return nil, false, mapStoreError(err)
	}
	infos := make([]Info, len(found))
	for i, x := range found {
		infos[i] = infoFromFound(x)
	}
	return infos, more, nil
}

// File is one open version of a file. Its bytes do not change while it is open.
type File struct {
	*manifest.Reader
	info    Info
	isLocal func() bool
}

var _ io.ReadSeekCloser = (*File)(nil)

// IsLocal reports whether its first bytes are at this box: to look at them costs little.
func (f *File) IsLocal() bool { return f.isLocal() }

// Info describes the version that is open.
func (f *File) Info() Info { return f.info }

// Read reads on; ErrContentUnavailable when the bytes are at no box in reach.
func (f *File) Read(b []byte) (int, error) {
	n, err := f.Reader.Read(b)
	return n, mapStoreError(err)
}

// ReadAt reads at an offset, as Read.
func (f *File) ReadAt(b []byte, off int64) (int, error) {
	n, err := f.Reader.ReadAt(b, off)
	return n, mapStoreError(err)
}

// Open opens the newest version of a file. Bytes are fetched as they are read, as
// long as ctx lasts.
func (f *FS) Open(ctx context.Context, p string) (*File, error) {
	p, err := Clean(p)
	if err != nil {
		return nil, err
	}
	e, err := f.stat(ctx, p)
	if err != nil {
		return nil, err
	}
	if e.IsDir {
		return nil, ErrIsDirectory
	}
	return f.newFile(ctx, e.Content, infoFromEntry(p, e)), nil
}

// OpenVersion opens a kept version of a file, ErrNotFound when it is not kept any more.
func (f *FS) OpenVersion(ctx context.Context, p string, version catalog.WriteID) (*File, error) {
	p, err := Clean(p)
	if err != nil {
		return nil, err
	}
	versions, err := f.cfg.Store.Versions(ctx, p[1:])
	if err != nil {
		return nil, mapStoreError(err)
	}
	i := slices.IndexFunc(versions, func(v catalog.Version) bool { return v.ID == version })
	if i < 0 {
		return nil, ErrNotFound
	}
	return f.newFile(ctx, versions[i].Content, infoFromVersion(p, versions[i])), nil
}

func (f *FS) newFile(ctx context.Context, c manifest.Content, info Info) *File {
	return &File{f.cfg.Store.Open(ctx, c), info, func() bool { return f.cfg.Store.StartsLocally(c) }}
}
