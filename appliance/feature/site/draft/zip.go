package draft

import (
	"archive/zip"
	"compress/flate"
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"sync"

	"redhen/appliance/feature/importer/sourcefs"
	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/storage/manifest"
)

// maxPacked bounds a ZIP, in bytes: an export has pages twice, a draft and records.
const maxPacked = 4*site.MaxBytes + 64<<20

// Zip is a ZIP or an .xdc file. It is kept on the disk while it is read, not in memory.
func Zip(r io.Reader) Source {
	return Source{func(ctx context.Context, to *space.FS) (*bundle, error) {
		kept, err := spool(ctx, to, r)
		if err != nil {
			return nil, err
		}
		entries, err := entriesOf(kept)
		if err != nil {
			return nil, err
		}
		return unpack(to, entries)
	}}
}

// spool keeps bytes under no name, for as long as ctx lasts.
func spool(ctx context.Context, to *space.FS, r io.Reader) (*io.SectionReader, error) {
	if space.Expected(r) > maxPacked {
		return nil, site.Fits(0, space.Expected(r))
	}
	c, err := to.Keep(ctx, space.Expect(io.LimitReader(r, maxPacked+1), space.Expected(r)))
	if err != nil {
		return nil, err
	}
	if c.Size > maxPacked {
		return nil, site.Fits(0, c.Size)
	}
	kept, closer := openKept(ctx, to, c)
	context.AfterFunc(ctx, func() { closer.Close() })
	return kept, nil
}

func openKept(ctx context.Context, fs *space.FS, c manifest.Content) (*io.SectionReader, io.Closer) {
	file := fs.Kept(ctx, c).(*space.File)
	return io.NewSectionReader(file, 0, c.Size), file
}

func entriesOf(r *io.SectionReader) ([]*zip.File, error) {
	entries, err := sourcefs.Entries(r, r.Size())
	head := make([]byte, 2)
	switch _, _ = r.ReadAt(head, 0); { // what has no head is no ZIP
	case errors.Is(err, sourcefs.ErrCrowded):
		return nil, site.Fits(site.MaxFiles+1, 0)
	case errors.Is(err, sourcefs.ErrBroken) && string(head) != "PK":
		return nil, refuse(catalog.ErrInvalid, "site-no-zip")
	case errors.Is(err, sourcefs.ErrBroken):
		return nil, refuse(catalog.ErrInvalid, "site-broken")
	}
	return entries, err
}

// unpacker lays the files of one ZIP.
type unpacker struct {
	bundle
	to *space.FS
	// asIs says that the files are an app's or were on a site before: pictures are not veiled.
	asIs bool
	one  sync.Mutex // held while a file is read: the ZIP has little of itself in memory
}

func unpack(to *space.FS, entries []*zip.File) (*bundle, error) {
	u := &unpacker{to: to}
	var all []file
	for _, e := range entries {
		name, err := cleanName(e.Name)
		if err != nil {
			return nil, err
		}
		if name == "" || strings.HasSuffix(e.Name, "/") || e.Mode().IsDir() || !u.admits(name) {
			continue
		}
		if err := readable(e); err != nil {
			return nil, err
		}
		put := func(ctx context.Context, p string) error { return u.put(ctx, e, p) }
		all = append(all, file{name, int64(min(e.UncompressedSize64, site.MaxBytes+1)), put})
	}
	if err := u.sort(all); err != nil {
		return nil, err
	}
	u.asIs = slices.ContainsFunc(u.pages.files, func(f file) bool { return f.name == "manifest.toml" }) || u.export
	return &u.bundle, nil
}

// cleanName returns a name of a ZIP or a dropped folder from its top.
func cleanName(name string) (string, error) {
	if strings.HasSuffix(name, "/") && !strings.Contains(name, "..") {
		return "", nil
	}
	if strings.HasPrefix(name, "/") || len(name) > 2 && name[1:3] == ":/" || slices.Contains(strings.Split(name, "/"), "..") {
		return "", refuse(space.ErrBadName, "site-outside", "name", shown(name))
	}
	if path.Base(name) == "Icon\r" { // a Mac's picture of the folder
		return "", nil
	}
	clean, err := space.Clean(name)
	if err != nil {
		return "", refuse(space.ErrBadName, "site-bad-name", "name", shown(name))
	}
	return clean[1:], nil
}

// shown is a stranger's name for a sentence.
func shown(name string) string {
	letters := []rune(space.Fit(strings.ToValidUTF8(name, "?")))
	if len(letters) > 100 {
		return string(letters[:100]) + "…"
	}
	return string(letters)
}

func readable(e *zip.File) error {
	switch {
	case e.Flags&1 != 0:
		return refuse(catalog.ErrInvalid, "site-locked")
	case !e.Mode().IsRegular():
		return refuse(catalog.ErrInvalid, "site-link", "name", shown(e.Name))
	case e.Method != zip.Store && e.Method != zip.Deflate:
		return refuse(catalog.ErrInvalid, "site-method", "name", shown(e.Name))
	}
	return nil
}

func (u *unpacker) put(ctx context.Context, e *zip.File, p string) error {
	c, err := u.keep(ctx, e)
	if _, corrupt := errors.AsType[flate.CorruptInputError](err); corrupt || errors.Is(err, zip.ErrFormat) ||
		errors.Is(err, zip.ErrChecksum) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, io.EOF) || errors.Is(err, sourcefs.ErrBroken) {
		return refuse(catalog.ErrInvalid, "site-broken")
	} else if err != nil {
		return err
	}
	return putKept(ctx, u.to, p, c, e.Modified)
}

// keep stores the bytes of a file. Package zip gives no more of them than its list has announced.
func (u *unpacker) keep(ctx context.Context, e *zip.File) (manifest.Content, error) {
	u.one.Lock()
	defer u.one.Unlock()
	r, err := e.Open()
	if err != nil {
		return manifest.Content{}, err
	}
	defer r.Close()
	c, err := u.to.Keep(ctx, space.Expect(r, int64(e.UncompressedSize64)))
	if err != nil || u.asIs || !fromCamera(e.Name) {
		return c, err
	}
	plain, closer := openKept(ctx, u.to, c)
	defer closer.Close()
	veiled, err := keepVeiled(ctx, u.to, plain)
	if errors.Is(err, errUnveiled) { // it was packed for a site, by somebody who chose it
		return c, nil
	}
	return veiled, err
}
