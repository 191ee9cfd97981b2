package space

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// What people send by a page arrives: its bytes first, then its name. It never takes the
// place of something else: two photos that are both called image.jpg are two photos.

// Stage stores the bytes of r. No name leads to them yet: what Arrive does not name while ctx lasts, and within a week, may be removed.
func (f *FS) Stage(ctx context.Context, r io.Reader) (manifest.Content, error) {
	return f.upload(ctx, r, 0)
}

// OpenStaged gives kept bytes back; ErrContentUnavailable when they are not here any more.
func (f *FS) OpenStaged(ctx context.Context, c manifest.Content) io.ReadCloser {
	return &File{Reader: f.cfg.Store.Open(ctx, c)}
}

// AddUnique gives kept bytes a name in a directory, which must exist: that of the path, or,
// when something else has it, one beside it, such as "image (2).jpg"; then WriteResult.RequestedPath
// is the path. Where the same bytes have one of these names already, nothing is
// written, and WriteResult.AlreadyExisted is true.
func (f *FS) AddUnique(ctx context.Context, p string, c manifest.Content, modTime time.Time) (WriteResult, error) {
	return f.addUnique(ctx, p, c, modTime, nil)
}

func (f *FS) addUnique(ctx context.Context, p string, c manifest.Content, modTime time.Time, props map[string][]byte) (WriteResult, error) {
	s, err := f.resolvePath(ctx, p)
	if err != nil {
		return WriteResult{}, err
	}
	requested := s
	if s.entry != nil || s.colliding != nil {
		same, name, err := f.findDuplicateOrFreeName(ctx, s, c)
		if err != nil {
			return WriteResult{}, err
		}
		if same != nil {
			return WriteResult{Info: *same, AlreadyExisted: true}, nil
		}
		dir, _ := Split(s.path)
		s.name, s.path, s.entry, s.colliding = name, Join(dir, name), nil, nil
	}
	op := catalog.Op{Kind: catalog.Put, Dir: s.parent.Node, Name: s.name, Content: &c, ModTime: f.catalogMillis(modTime), Props: props}
	if isBeforeEpoch(modTime) {
		op.Props = withModTimeProp(props, op.ModTime, modTime)
	}
	a, err := f.write(ctx, s, op, 0)
	if err == nil && a.IsConflictCopy {
		f.renumberConflictCopy(ctx, requested, &a)
	}
	if err == nil && !a.IsConflictCopy && a.Info.Path != "" && a.Info.Path != requested.path {
		a.RequestedPath = requested.path
	}
	return a, err
}

// renumberConflictCopy gives a file a plain name that was put beside another: both came in the same
// moment. Where that cannot be, it keeps the name that it has.
func (f *FS) renumberConflictCopy(ctx context.Context, s resolvedPath, a *WriteResult) {
	dir, _ := Split(s.path)
	if at, _ := Split(a.Info.Path); at != dir {
		return // its folder went elsewhere
	}
	for range 8 { // others may take the names that are free
		_, name, err := f.findDuplicateOrFreeName(ctx, s, manifest.Content{Size: -1})
		if err != nil {
			return
		}
		moved, err := f.Move(ctx, a.Info.Path, Join(dir, name), MoveOptions{})
		if err == nil && !moved.IsConflictCopy {
			a.Info.Path, a.Info.Name, a.IsConflictCopy = moved.Info.Path, moved.Info.Name, false
		}
		if !errors.Is(err, ErrExists) {
			return
		}
	}
}

// findDuplicateOrFreeName looks at what has a name, and at those numbered after it: it returns the file with
// the same bytes, or the first name that is free.
func (f *FS) findDuplicateOrFreeName(ctx context.Context, s resolvedPath, c manifest.Content) (same *Info, free string, err error) {
	dir, _ := Split(s.path)
	existing, err := f.listNumberedVariants(ctx, dir, s.name)
	if err != nil {
		return nil, "", err
	}
	if first := cmp.Or(s.entry, s.colliding); first != nil {
		existing[foldCase(s.name)] = *first
	}
	for n := 1; ; n++ {
		name := NumberedName(s.name, n)
		e, taken := existing[foldCase(name)]
		if !taken && n > 1 {
			return nil, name, nil
		}
		if !taken || e.IsDir || e.Size != c.Size {
			continue
		}
		fullEntry, err := f.stat(ctx, Join(dir, e.Name)) // a list has no contents
		if err != nil && !errors.Is(err, ErrNotFound) {
			return nil, "", err
		}
		if err == nil && fullEntry.Content.Equal(c) {
			info := infoFromEntry(Join(dir, e.Name), fullEntry)
			return &info, "", nil
		}
	}
}

// listNumberedVariants returns what stands in a directory with a name like one beside a name, by folded names.
func (f *FS) listNumberedVariants(ctx context.Context, dir, name string) (map[string]catalog.Entry, error) {
	existing := map[string]catalog.Entry{}
	start := foldCase(NumberedName(name, 2))
	start = start[:strings.LastIndexByte(start, '(')+1]
	for from := start; ; {
		list, err := f.cfg.Store.List(ctx, dir[1:], from, listPageSize)
		if err != nil {
			return nil, mapStoreError(err)
		}
		for _, e := range list {
			name := foldCase(e.Name)
			if !strings.HasPrefix(name, start) {
				return existing, nil
			}
			existing[name] = e
		}
		if len(list) < listPageSize {
			return existing, nil
		}
		from = list[len(list)-1].Name
	}
}

// foldCase is a name as the catalog compares it.
func foldCase(name string) string {
	return strings.Map(func(r rune) rune { return unicode.ToLower(unicode.ToUpper(r)) }, name)
}

// NumberedName returns the n-th name beside a name: "image.jpg", "image (2).jpg", …
func NumberedName(name string, n int) string {
	if n < 2 {
		return name
	}
	ext := path.Ext(name)
	if ext == name || len(ext) > 16 || strings.ContainsRune(ext, ' ') {
		ext = ""
	}
	suffix := " (" + strconv.Itoa(n) + ")"
	return truncateUTF8(strings.TrimSuffix(name, ext), maxNameBytes-len(suffix)-len(ext)) + suffix + ext
}

// EnsureFolder makes a directory and all above it, unless they are there; a file that has
// one of the names keeps it. It returns where the directory is.
func (f *FS) EnsureFolder(ctx context.Context, p string) (string, error) {
	return f.NewFolderCreator().EnsureFolder(ctx, p)
}

// ensureSubfolder is EnsureFolder of a name in a directory that is there.
func (f *FS) ensureSubfolder(ctx context.Context, dir, name string) (string, error) {
	for n := 1; ; n++ {
		at, err := f.mkdirIfMissing(ctx, Join(dir, NumberedName(name, n)))
		if !errors.Is(err, ErrExists) {
			return at, err
		}
	}
}

// mkdirIfMissing makes a directory unless it is there; ErrExists when a file is.
func (f *FS) mkdirIfMissing(ctx context.Context, p string) (string, error) {
	e, err := f.stat(ctx, p)
	if errors.Is(err, ErrNotFound) {
		var a WriteResult
		a, err = f.Mkdir(ctx, p, WriteOptions{})
		if same, ok := errors.AsType[*NameCollisionError](err); ok { // “photos” goes into “Photos”
			dir, _ := Split(p)
			return f.mkdirIfMissing(ctx, Join(dir, same.ExistingName))
		}
		if !errors.Is(err, ErrExists) {
			return a.Info.Path, err
		}
		e, err = f.stat(ctx, p) // it was made in this moment
	}
	if err == nil && !e.IsDir {
		err = ErrExists
	}
	return p, err
}

// SanitizePath changes the names of a path as little as is needed for this box to keep them: other
// systems allow control characters, and names that are longer in bytes. What no
// name can come from stays, and is refused by Clean.
func SanitizePath(p string) string {
	names := strings.Split(strings.ToValidUTF8(p, "�"), "/")
	for i, name := range names {
		name = norm.NFC.String(strings.Map(func(r rune) rune {
			if unicode.IsControl(r) {
				return -1
			}
			return r
		}, name))
		if len(name) > maxNameBytes {
			ext := path.Ext(name)
			if len(ext) > 16 {
				ext = ""
			}
			name = truncateUTF8(strings.TrimSuffix(name, ext), maxNameBytes-len(ext)) + ext
		}
		names[i] = name
	}
	return strings.Join(names, "/")
}

// truncateUTF8 shortens s to at most n bytes, between two characters.
func truncateUTF8(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}
