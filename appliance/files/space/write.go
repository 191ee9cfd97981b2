package space

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// WriteOptions are what every write may ask for.
type WriteOptions struct {
	// MinCopies is the number of houses that must have it before it counts; else
	// ErrTooFewHouses, and nothing is done. 0 takes what is in reach.
	MinCopies int
	// IfMatch are ETags of which the file must have one, "*" means any; else
	// ErrPrecondition. Judged when the write is applied, not by what this box knows.
	IfMatch []string
}

// PutOptions are the wishes of a Put.
type PutOptions struct {
	WriteOptions
	// RejectNameCollision refuses a file whose name counts as the same as one that is taken here
	// (ErrNameCollision); else it is kept beside that, under another name.
	RejectNameCollision bool
	// IfNoneMatch are ETags that the file must not have; "*" means that nothing
	// may have the name yet.
	IfNoneMatch []string
	// ModTime is the file's own time; zero means now.
	ModTime time.Time
	// CreationTime is when the file was first made, as its program says; zero means that it does not say.
	CreationTime time.Time
	// Size is the announced length; a shorter body is ErrUploadTruncated. Zero or less: not announced.
	Size int64
	// Props replace the dead properties; none keep them.
	Props map[string][]byte
	// LastWriterWins makes it a record: of two changes that did not see each other the later counts,
	// and the other is an older version. At level 1 it is a file like any other.
	LastWriterWins bool
}

// MoveOptions are the wishes of a Move.
type MoveOptions struct {
	WriteOptions
	// Overwrite removes what has the new name; else ErrExists.
	Overwrite bool
}

// CopyOptions are the wishes of a Copy.
type CopyOptions struct {
	WriteOptions
	// Overwrite replaces what has the new name; else ErrExists.
	Overwrite bool
	// Shallow copies a directory without what is in it.
	Shallow bool

	srcFS *FS // nil within one space
}

// WriteResult tells what became of a write.
type WriteResult struct {
	// Info describes what was written, where it now is.
	Info Info
	// Copies is the number of houses that have it on disk; 1 means that it is on its way to others.
	Copies int
	// IsConflictCopy is true when it was kept beside what was meant, because someone else
	// changed that in the meantime: Info.Name is the name it was given.
	IsConflictCopy bool
	// Created is true when nothing had the path before.
	Created bool
	// RequestedPath is the path that Arrive was asked for, when something else has it.
	RequestedPath string
	// AlreadyExisted is true when Arrive found the same bytes there and wrote nothing.
	AlreadyExisted bool
}

// A slot is a place in the tree, and what stands there.
type resolvedPath struct {
	path, name string
	parent     catalog.Entry  // the directory
	entry      *catalog.Entry // nil: nothing is there
	colliding  *catalog.Entry // what has another name that counts as the same, nil if nothing has
}

// resolvePath finds the place of a path; the directory must exist.
func (f *FS) resolvePath(ctx context.Context, p string) (s resolvedPath, err error) {
	if f.cfg.ReadOnly {
		return s, ErrReadOnly
	}
	if s.path, err = Clean(p); err != nil {
		return s, err
	}
	if s.path == "/" {
		return s, ErrIsDirectory
	}
	parent, name := Split(s.path)
	s.name = name
	if s.parent, err = f.stat(ctx, parent); errors.Is(err, ErrNotFound) {
		return s, f.missingParentError(ctx, parent)
	}
	if err != nil {
		return s, err
	}
	if !s.parent.IsDir {
		return s, ErrNotDirectory
	}
	s.entry, s.colliding, err = f.lookupName(ctx, parent, name)
	if err == nil && s.entry == nil && isTooDeep(s.path) {
		err = ErrTooDeep
	}
	return s, err
}

// lookupName returns what has a name in a directory, or else what has one that counts as the same.
func (f *FS) lookupName(ctx context.Context, dir, name string) (exact, colliding *catalog.Entry, err error) {
	e, err := f.cfg.Store.LookupName(ctx, dir[1:], name)
	if e != nil && e.Name == name {
		return e, nil, nil
	}
	return nil, e, mapStoreError(err)
}

// missingParentError says why a directory does not exist: because one on the way has another name
// that counts as the same, or ErrNoParent.
func (f *FS) missingParentError(ctx context.Context, dir string) error {
	at := "/"
	for name := range strings.SplitSeq(dir[1:], "/") {
		exact, colliding, err := f.lookupName(ctx, at, name)
		if err == nil && colliding != nil {
			return &NameCollisionError{name, colliding.Name}
		}
		if err != nil || exact == nil {
			break
		}
		at = Join(at, name)
	}
	return ErrNoParent
}

// checkNoCollision refuses a place whose name is taken by another that counts as the same.
func (s resolvedPath) checkNoCollision() error {
	if s.colliding != nil {
		return &NameCollisionError{s.name, s.colliding.Name}
	}
	return nil
}

// resolveExisting finds the place of a path where something stands.
func (f *FS) resolveExisting(ctx context.Context, p string) (resolvedPath, error) {
	s, err := f.resolvePath(ctx, p)
	if errors.Is(err, ErrNoParent) || errors.Is(err, ErrNameCollision) {
		return s, ErrNotFound
	}
	if err == nil && s.entry == nil {
		err = ErrNotFound
	}
	return s, err
}

// resolveExistingOrRoot is existing, for what can also be done to the root.
func (f *FS) resolveExistingOrRoot(ctx context.Context, p string) (resolvedPath, error) {
	if p, err := Clean(p); err != nil || p != "/" {
		return f.resolveExisting(ctx, p)
	}
	if f.cfg.ReadOnly {
		return resolvedPath{}, ErrReadOnly
	}
	e, err := f.stat(ctx, "/")
	return resolvedPath{path: "/", entry: &e}, err
}

// Put stores what r gives as the new content of a file, which need not exist, in
// a directory, which must. The version that the path has when Put begins is the one
// the author is taken to have seen: if someone else writes while the bytes arrive, both are kept.
func (f *FS) Put(ctx context.Context, p string, r io.Reader, opt PutOptions) (WriteResult, error) {
	return f.put(ctx, p, opt, func() (manifest.Content, error) {
		if err := f.CheckFreeSpace(ctx, max(opt.Size, SizeHint(r))); err != nil {
			return manifest.Content{}, err
		}
		return f.upload(ctx, r, opt.Size)
	})
}

// PutStaged is Put for bytes that Keep has stored.
func (f *FS) PutStaged(ctx context.Context, p string, c manifest.Content, opt PutOptions) (WriteResult, error) {
	return f.put(ctx, p, opt, func() (manifest.Content, error) { return c, nil })
}

// put asks for the content when nothing that is known here speaks against it.
func (f *FS) put(ctx context.Context, p string, opt PutOptions, content func() (manifest.Content, error)) (WriteResult, error) {
	s, err := f.resolvePath(ctx, p)
	if err != nil {
		return WriteResult{}, err
	}
	if err := s.checkNoCollision(); err != nil && opt.RejectNameCollision {
		return WriteResult{}, err
	}
	op := catalog.Op{Kind: catalog.Put, Dir: s.parent.Node, Name: s.name, Props: opt.Props, ModTime: f.catalogMillis(opt.ModTime), LastWriterWins: opt.LastWriterWins}
	if s.entry != nil {
		if s.entry.IsDir {
			return WriteResult{}, ErrIsDirectory
		}
		if !f.CanModify(s.entry.Author) {
			return WriteResult{}, ErrNotAuthor
		}
		op.Node, op.BaseWrite = s.entry.Node, s.entry.Version
	}
	if times := opt.timeProps(op.ModTime); len(times) > 0 {
		if len(op.Props) == 0 && s.entry != nil {
			op.Props, op.ChangedProps = s.entry.Props, slices.Sorted(maps.Keys(times))
		}
		op.Props = mergeProps(op.Props, times)
	}
	if err := f.setPreconditions(ctx, s, opt, &op); err != nil {
		return WriteResult{}, err
	}
	c, err := content()
	if err != nil {
		return WriteResult{}, err
	}
	op.Content = &c
	return f.write(ctx, s, op, opt.MinCopies)
}

// catalogMillis returns the time in milliseconds, now for a zero one.
func (f *FS) catalogMillis(t time.Time) int64 {
	if t.IsZero() {
		t = f.cfg.Now()
	}
	return max(t.UnixMilli(), 1) // the catalog has no time before 1970
}

// setPreconditions turns the preconditions of a put into the one that the catalog judges.
func (f *FS) setPreconditions(ctx context.Context, s resolvedPath, opt PutOptions, op *catalog.Op) error {
	var tag string
	if s.entry != nil {
		tag = infoFromEntry(s.path, *s.entry).ETag()
	}
	for _, t := range opt.IfNoneMatch {
		if s.entry != nil && (t == "*" || t == tag) {
			return ErrPrecondition
		}
		op.If.Absent = op.If.Absent || t == "*"
	}
	if len(opt.IfMatch) == 0 {
		return nil
	}
	if s.entry == nil {
		return ErrPrecondition
	}
	want, err := f.chooseIfMatchVersion(ctx, s, tag, opt.IfMatch)
	if err != nil {
		return err
	}
	op.If.Match, op.BaseWrite = &want, want
	return nil
}

// chooseIfMatchVersion chooses the version that the catalog is to compare: the newest here if it
// is asked for; else one that this box has not heard of yet. One that it knows to be
// old is refused before any byte is sent.
func (f *FS) chooseIfMatchVersion(ctx context.Context, s resolvedPath, tag string, requested []string) (catalog.WriteID, error) {
	if slices.Contains(requested, "*") || slices.Contains(requested, tag) {
		return s.entry.Version, nil
	}
	versions, err := f.cfg.Store.Versions(ctx, s.path[1:])
	if err != nil {
		return catalog.WriteID{}, mapStoreError(err)
	}
	for _, t := range requested {
		id, err := parseETag(t)
		known := slices.ContainsFunc(versions, func(v catalog.Version) bool { return v.ID == id })
		if err == nil && !known {
			return id, nil
		}
	}
	return catalog.WriteID{}, ErrPrecondition
}

// upload stores the bytes, and tells a body that broke off from a disk that is full.
func (f *FS) upload(ctx context.Context, r io.Reader, size int64) (manifest.Content, error) {
	body := &errorRecordingReader{r: r}
	c, err := f.cfg.Store.Upload(ctx, WithSizeHint(body, max(size, SizeHint(r))))
	switch {
	case body.err != nil:
		return c, fmt.Errorf("%w: %w", ErrUploadTruncated, body.err)
	case err != nil:
		return c, mapStoreError(err)
	case size > 0 && c.Size != size:
		return c, fmt.Errorf("%w: %d of %d bytes", ErrUploadTruncated, c.Size, size)
	}
	return c, nil
}

// A errorRecordingReader remembers the error that ended it.
type errorRecordingReader struct {
	r   io.Reader
	err error
}

// Read reads and remembers.
func (w *errorRecordingReader) Read(b []byte) (int, error) {
	n, err := w.r.Read(b)
	if err != nil && err != io.EOF {
		w.err = err
	}
	return n, err
}

// Mkdir makes a directory; ErrExists when something has the name.
func (f *FS) Mkdir(ctx context.Context, p string, opt WriteOptions) (WriteResult, error) {
	s, err := f.resolvePath(ctx, p)
	if err != nil {
		return WriteResult{}, err
	}
	if s.entry != nil {
		return WriteResult{}, ErrExists
	}
	if err := s.checkNoCollision(); err != nil {
		return WriteResult{}, err
	}
	return f.mkdir(ctx, s, nil, opt)
}

func (f *FS) mkdir(ctx context.Context, s resolvedPath, props map[string][]byte, opt WriteOptions) (WriteResult, error) {
	op := catalog.Op{Kind: catalog.Mkdir, Dir: s.parent.Node, Name: s.name, ModTime: f.catalogMillis(time.Time{}), Props: props}
	return f.write(ctx, s, op, opt.MinCopies)
}

// Remove removes a file, or a directory with everything in it. It can come back
// for 30 days (Removed, Undo).
func (f *FS) Remove(ctx context.Context, p string, opt WriteOptions) (WriteResult, error) {
	s, err := f.resolveExisting(ctx, p)
	if err != nil {
		return WriteResult{}, err
	}
	op := catalog.Op{Kind: catalog.Remove, Dir: s.parent.Node, Name: s.name, Node: s.entry.Node, BaseWrite: s.entry.Version}
	if len(opt.IfMatch) > 0 {
		want, err := f.chooseIfMatchVersion(ctx, s, infoFromEntry(s.path, *s.entry).ETag(), opt.IfMatch)
		if err != nil {
			return WriteResult{}, err
		}
		op.If.Match, op.BaseWrite = &want, want
		if !slices.Contains(opt.IfMatch, "*") {
			op.If.Digest = s.entry.Digest
		}
	}
	return f.writeAndRebindLocks(ctx, s, op, opt.MinCopies, s.path)
}

// write carries the operation out and tells what became of it.
func (f *FS) write(ctx context.Context, s resolvedPath, op catalog.Op, minCopies int) (WriteResult, error) {
	out, copies, err := f.cfg.Store.Write(ctx, f.cfg.Account, op, minCopies)
	if err != nil {
		return WriteResult{}, mapStoreError(err)
	}
	if err := outcomeError(op, out); err != nil {
		return WriteResult{}, err
	}
	return f.newWriteResult(ctx, s, op, out, copies), nil
}
