// Package composeupload holds the files that a user uploads for an installation from a compose file:
// the compose file itself, the files and folders that it names, and image archives. Their contents lie
// in one temporary file, so no uploaded name or link ever reaches the box's file system. The package
// also packs those files on the user's machine.
package composeupload

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/feature/services/compose"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/i18n"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

const (
	// maxBytes limits an upload to the largest images and data that a program can have.
	maxBytes = circlestate.MaxProgramContainers*image.MaxStoredBytes + circlestate.MaxProgramDiskMiB<<20
	// maxEntries and maxNameBytes limit the memory of an upload to about 30 MiB.
	maxEntries   = 100_000
	maxNameBytes = 12 << 20
	// chunkBytes is how much is received between two checks for room.
	chunkBytes = 16 << 20
	// unknown is the owner or the mode of an entry whose source does not record it.
	unknown = -1
)

var (
	errTooLarge = i18n.Refusal("upload-too-large", "compose.error.too-large")
	errNoRoom   = i18n.Conflict("no-room", "compose.error.no-room")
)

// Upload is a set of uploaded files. It implements [compose.Files], and is not safe for concurrent use.
type Upload struct {
	// Images has the images of all archives, the newest upload first.
	Images []image.Named
	// Folder is the name that the project's folder has on the user's machine, or empty if it is unknown.
	Folder string

	spool   *os.File
	hasRoom func(bytes int64) bool
	size    int64
	entries map[string]*entry

	entryCount, nameBytes int // of everything that was received
}

// entry is a file, a folder or a symbolic link.
type entry struct {
	name, link     string
	offset, size   int64 // the size of a folder is that of all files in it
	modTime        time.Time
	uid, gid, mode int32
	kind           byte // tar.TypeReg, tar.TypeDir or tar.TypeSymlink
	isLoose        bool
}

// New returns an empty upload, which the caller must close. Its file in tempDir has no name, so a
// crash leaves nothing there. The function hasRoom reports whether tempDir can take more bytes.
func New(tempDir string, hasRoom func(bytes int64) bool) (*Upload, error) {
	spool, err := os.CreateTemp(tempDir, statedir.ImportSpoolPrefix+"*")
	if err != nil {
		return nil, err
	}
	if err := os.Remove(spool.Name()); err != nil {
		return nil, errors.Join(err, spool.Close())
	}
	return &Upload{spool: spool, hasRoom: hasRoom, entries: map[string]*entry{".": newFolder(".")}}, nil
}

func newFolder(name string) *entry {
	return &entry{name: name, kind: tar.TypeDir, modTime: time.Now(), uid: unknown, gid: unknown, mode: unknown}
}

// Close deletes the files.
func (u *Upload) Close() error { return u.spool.Close() }

// find returns the entry with a name, or the symbolic link that the name leads through, or nil.
func (u *Upload) find(name string) *entry {
	for i := range min(len(name), maxPathBytes) {
		if name[i] != '/' {
			continue
		}
		if parent := u.entries[name[:i]]; parent == nil || parent.kind == tar.TypeSymlink {
			return parent
		}
	}
	return u.entries[name]
}

// Stat implements [compose.Files]. A path through a link counts as a link, so that the data behind
// the link is not mistaken for a folder that has yet to be created.
func (u *Upload) Stat(name string) (compose.FileInfo, bool) {
	e := u.find(name)
	if e == nil {
		return compose.FileInfo{}, false
	}
	kind := map[byte]fs.FileMode{tar.TypeDir: fs.ModeDir, tar.TypeSymlink: fs.ModeSymlink}[e.kind]
	return compose.FileInfo{Mode: kind | fs.FileMode(max(e.mode, 0)).Perm(), Size: e.size, IsLoose: e.isLoose}, true
}

// ReadFile implements [compose.Files].
func (u *Upload) ReadFile(name string) ([]byte, error) {
	e := u.entries[name]
	if e == nil || e.kind != tar.TypeReg {
		return nil, fs.ErrNotExist
	}
	return io.ReadAll(u.content(e))
}

func (u *Upload) content(e *entry) *io.SectionReader {
	return io.NewSectionReader(u.spool, e.offset, e.size)
}

// ComposeFiles returns the names to load if the user names none. It is nil if the top folder has a
// file with a usual name, or if no file stands out.
func (u *Upload) ComposeFiles() []string {
	if compose.DefaultFiles(u, ".") != nil {
		return nil
	}
	var usual, yaml, loose []string
	for name, e := range u.entries {
		switch base := strings.ToLower(path.Base(name)); {
		case e.kind != tar.TypeReg:
		case isComposeName(base):
			usual = append(usual, name)
		case !strings.Contains(name, "/") && (strings.Contains(base, ".yml") || strings.Contains(base, ".yaml")):
			yaml = append(yaml, name)
		case e.isLoose && !strings.HasSuffix(base, "env"):
			loose = append(loose, name)
		}
	}
	named := slices.DeleteFunc(slices.Clone(yaml), func(name string) bool { return !strings.Contains(name, "compose") })
	switch {
	case len(named) == 1:
		return named
	case len(usual) == 1:
		return compose.DefaultFiles(u, path.Dir(usual[0]))
	case len(yaml) == 1:
		return yaml
	case len(yaml) == 0 && len(loose) == 1:
		return loose
	}
	return nil
}

func isComposeName(name string) bool { return slices.Contains(compose.DefaultNames(), name) }

// store appends a content to the temporary file, and sets the offset and the size of its entry.
func (u *Upload) store(e *entry, content io.Reader) error {
	e.offset = u.size
	for {
		isNewChunk := u.size%chunkBytes == 0
		if u.size >= maxBytes {
			return errTooLarge
		} else if isNewChunk && !u.hasRoom(chunkBytes) {
			return errNoRoom
		}
		n, err := io.CopyN(io.NewOffsetWriter(u.spool, u.size), content, chunkBytes-u.size%chunkBytes)
		u.size += n
		e.size = u.size - e.offset
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// count charges an entry to the limits of the upload.
func (u *Upload) count(e *entry) error {
	u.entryCount++
	u.nameBytes += len(e.name) + len(e.link)
	if u.entryCount > maxEntries || u.nameBytes > maxNameBytes {
		return errTooLarge
	}
	return nil
}

func errBadName(name string) error {
	return i18n.Refusal("archive-path", "compose.error.path", "name", fmt.Sprintf("%.100q", name))
}

// insert adds an entry and its missing parents, or replaces one of the same name.
func (u *Upload) insert(e *entry) error {
	growth := e.size
	if old := u.entries[e.name]; old != nil {
		if (old.kind == tar.TypeDir) != (e.kind == tar.TypeDir) {
			return errBadName(e.name)
		} else if e.kind == tar.TypeDir {
			e.size = old.size
		}
		growth = e.size - old.size
	}
	for dir := e.name; dir != "."; {
		dir = path.Dir(dir)
		if u.entries[dir] == nil {
			u.entries[dir] = newFolder(dir)
			if err := u.count(u.entries[dir]); err != nil {
				return err
			}
		} else if u.entries[dir].kind != tar.TypeDir {
			return errBadName(e.name)
		}
		u.entries[dir].size += growth
	}
	u.entries[e.name] = e
	return nil
}

// HasData reports whether anything was uploaded for a data folder. An empty folder is left to be
// filled from the image.
func (u *Upload) HasData(f compose.Folder) bool {
	root := u.entries[f.Upload]
	if root == nil || root.kind != tar.TypeDir {
		return root != nil
	}
	for name := range u.entries {
		if _, ok := nameBelow(name, f.Upload); ok {
			return true
		}
	}
	return false
}

// nameBelow returns a name relative to a folder, and reports whether it lies inside that folder.
func nameBelow(name, dir string) (string, bool) {
	if dir == "." {
		return name, name != "."
	}
	return strings.CutPrefix(name, dir+"/")
}

// WriteData writes a tar archive with a top-level directory for each folder, for which [Upload.HasData]
// must be true. An owner or a mode that the upload does not record is -1.
func (u *Upload) WriteData(w io.Writer, folders []compose.Folder) error {
	out := tar.NewWriter(w)
	names := slices.Sorted(maps.Keys(u.entries))
	for _, f := range folders {
		root := u.entries[f.Upload]
		top := root
		if root.kind != tar.TypeDir {
			top = newFolder(f.Name)
		}
		if err := u.writeEntry(out, f.Name, top); err != nil {
			return err
		}
		for _, name := range names {
			rest, isInside := nameBelow(name, f.Upload)
			if name == f.Upload && root != top {
				rest, isInside = path.Base(name), true
			}
			if !isInside {
				continue
			}
			if err := u.writeEntry(out, f.Name+"/"+rest, u.entries[name]); err != nil {
				return err
			}
		}
	}
	return out.Close()
}

func (u *Upload) writeEntry(out *tar.Writer, name string, e *entry) error {
	h := &tar.Header{
		Format:   tar.FormatGNU, // it can store negative numbers
		Typeflag: e.kind,
		Name:     name,
		Linkname: e.link,
		Mode:     int64(e.mode),
		Uid:      int(e.uid),
		Gid:      int(e.gid),
		ModTime:  e.modTime,
	}
	if e.kind != tar.TypeReg {
		return out.WriteHeader(h)
	}
	h.Size = e.size
	if err := out.WriteHeader(h); err != nil {
		return err
	}
	_, err := io.Copy(out, u.content(e))
	return err
}
