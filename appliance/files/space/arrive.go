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

// Keep stores the bytes of r. No name leads to them yet: what Arrive does not name while ctx lasts, and within a week, may be removed.
func (f *FS) Keep(ctx context.Context, r io.Reader) (manifest.Content, error) {
	return f.upload(ctx, r, 0)
}

// Kept gives kept bytes back; ErrOwed when they are not here any more.
func (f *FS) Kept(ctx context.Context, c manifest.Content) io.ReadCloser {
	return &File{Reader: f.cfg.Store.Open(ctx, c)}
}

// Arrive gives kept bytes a name in a directory, which must exist: that of the path, or,
// when something else has it, one beside it, such as "image (2).jpg"; then Answer.Meant
// is the path. Where the same bytes have one of these names already, nothing is
// written, and Answer.Same is true.
func (f *FS) Arrive(ctx context.Context, p string, c manifest.Content, modTime time.Time) (Answer, error) {
	return f.arrive(ctx, p, c, modTime, nil)
}

func (f *FS) arrive(ctx context.Context, p string, c manifest.Content, modTime time.Time, props map[string][]byte) (Answer, error) {
	s, err := f.slot(ctx, p)
	if err != nil {
		return Answer{}, err
	}
	meant := s
	if s.entry != nil || s.other != nil {
		same, name, err := f.beside(ctx, s, c)
		if err != nil {
			return Answer{}, err
		}
		if same != nil {
			return Answer{Info: *same, Same: true}, nil
		}
		dir, _ := Split(s.path)
		s.name, s.path, s.entry, s.other = name, Join(dir, name), nil, nil
	}
	op := catalog.Op{Kind: catalog.Put, Dir: s.dir.Node, Name: s.name, Content: &c, ModTime: f.millis(modTime), Props: props}
	if early(modTime) {
		op.Props = withTime(props, op.ModTime, modTime)
	}
	a, err := f.write(ctx, s, op, 0)
	if err == nil && a.Beside {
		f.renumber(ctx, meant, &a)
	}
	if err == nil && !a.Beside && a.Info.Path != "" && a.Info.Path != meant.path {
		a.Meant = meant.path
	}
	return a, err
}

// renumber gives a file a plain name that was put beside another: both came in the same
// moment. Where that cannot be, it keeps the name that it has.
func (f *FS) renumber(ctx context.Context, s slot, a *Answer) {
	dir, _ := Split(s.path)
	if at, _ := Split(a.Info.Path); at != dir {
		return // its folder went elsewhere
	}
	for range 8 { // others may take the names that are free
		_, name, err := f.beside(ctx, s, manifest.Content{Size: -1})
		if err != nil {
			return
		}
		moved, err := f.Move(ctx, a.Info.Path, Join(dir, name), MoveOptions{})
		if err == nil && !moved.Beside {
			a.Info.Path, a.Info.Name, a.Beside = moved.Info.Path, moved.Info.Name, false
		}
		if !errors.Is(err, ErrExists) {
			return
		}
	}
}

// beside looks at what has a name, and at those numbered after it: it returns the file with
// the same bytes, or the first name that is free.
func (f *FS) beside(ctx context.Context, s slot, c manifest.Content) (same *Info, free string, err error) {
	dir, _ := Split(s.path)
	there, err := f.numbered(ctx, dir, s.name)
	if err != nil {
		return nil, "", err
	}
	if first := cmp.Or(s.entry, s.other); first != nil {
		there[folded(s.name)] = *first
	}
	for n := 1; ; n++ {
		name := Numbered(s.name, n)
		e, taken := there[folded(name)]
		if !taken && n > 1 {
			return nil, name, nil
		}
		if !taken || e.IsDir || e.Size != c.Size {
			continue
		}
		whole, err := f.stat(ctx, Join(dir, e.Name)) // a list has no contents
		if err != nil && !errors.Is(err, ErrNotFound) {
			return nil, "", err
		}
		if err == nil && whole.Content.Equal(c) {
			info := infoOf(Join(dir, e.Name), whole)
			return &info, "", nil
		}
	}
}

// numbered returns what stands in a directory with a name like one beside a name, by folded names.
func (f *FS) numbered(ctx context.Context, dir, name string) (map[string]catalog.Entry, error) {
	there := map[string]catalog.Entry{}
	start := folded(Numbered(name, 2))
	start = start[:strings.LastIndexByte(start, '(')+1]
	for from := start; ; {
		list, err := f.cfg.Store.List(ctx, dir[1:], from, page)
		if err != nil {
			return nil, fromStore(err)
		}
		for _, e := range list {
			name := folded(e.Name)
			if !strings.HasPrefix(name, start) {
				return there, nil
			}
			there[name] = e
		}
		if len(list) < page {
			return there, nil
		}
		from = list[len(list)-1].Name
	}
}

// folded is a name as the catalog compares it.
func folded(name string) string {
	return strings.Map(func(r rune) rune { return unicode.ToLower(unicode.ToUpper(r)) }, name)
}

// Numbered returns the n-th name beside a name: "image.jpg", "image (2).jpg", …
func Numbered(name string, n int) string {
	if n < 2 {
		return name
	}
	ext := path.Ext(name)
	if ext == name || len(ext) > 16 || strings.ContainsRune(ext, ' ') {
		ext = ""
	}
	mark := " (" + strconv.Itoa(n) + ")"
	return cut(strings.TrimSuffix(name, ext), maxName-len(mark)-len(ext)) + mark + ext
}

// ArriveFolder makes a directory and all above it, unless they are there; a file that has
// one of the names keeps it. It returns where the directory is.
func (f *FS) ArriveFolder(ctx context.Context, p string) (string, error) {
	return f.Folders().Arrive(ctx, p)
}

// folderIn is ArriveFolder of a name in a directory that is there.
func (f *FS) folderIn(ctx context.Context, dir, name string) (string, error) {
	for n := 1; ; n++ {
		at, err := f.folderAt(ctx, Join(dir, Numbered(name, n)))
		if !errors.Is(err, ErrExists) {
			return at, err
		}
	}
}

// folderAt makes a directory unless it is there; ErrExists when a file is.
func (f *FS) folderAt(ctx context.Context, p string) (string, error) {
	e, err := f.stat(ctx, p)
	if errors.Is(err, ErrNotFound) {
		var a Answer
		a, err = f.Mkdir(ctx, p, WriteOptions{})
		if same, ok := errors.AsType[*SameNameError](err); ok { // “photos” goes into “Photos”
			dir, _ := Split(p)
			return f.folderAt(ctx, Join(dir, same.Taken))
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

// Fit changes the names of a path as little as is needed for this box to keep them: other
// systems allow control characters, and names that are longer in bytes. What no
// name can come from stays, and is refused by Clean.
func Fit(p string) string {
	names := strings.Split(strings.ToValidUTF8(p, "�"), "/")
	for i, name := range names {
		name = norm.NFC.String(strings.Map(func(r rune) rune {
			if unicode.IsControl(r) {
				return -1
			}
			return r
		}, name))
		if len(name) > maxName {
			ext := path.Ext(name)
			if len(ext) > 16 {
				ext = ""
			}
			name = cut(strings.TrimSuffix(name, ext), maxName-len(ext)) + ext
		}
		names[i] = name
	}
	return strings.Join(names, "/")
}

// cut shortens s to at most n bytes, between two characters.
func cut(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}
