package composeupload

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"
	"syscall"

	"redhen/appliance/feature/services/compose"
	"redhen/appliance/feature/services/dataarchive"
	"redhen/appliance/feature/services/image"
	"redhen/appliance/i18n"
)

const (
	// exportedData is the archive in an export that holds the folder "data".
	exportedData = "data.tar"
	// maxImages limits the images in the archives of an upload.
	maxImages = 64
	// maxPathBytes is the longest path that Linux accepts.
	maxPathBytes = 4096
	// folderRecord is the key of a PAX record with [Upload.Folder]. An older box ignores it.
	folderRecord = "REDHEN.folder"
)

// Add receives a file with the given name. An archive is unpacked, and may hold a project's folder or
// images. A file replaces an earlier one of the same name. With an empty name, the content is an
// archive whose files are taken as they are. After an error, the upload may have a part of the files.
func (u *Upload) Add(ctx context.Context, name string, content io.Reader) error {
	if name != "" {
		name = path.Base(strings.ReplaceAll(name, `\`, "/"))
	}
	err := u.add(ctx, name, content)
	switch shown := fmt.Sprintf("%.100q", name); {
	case errors.Is(err, syscall.ENOSPC):
		return errNoRoom
	case errors.Is(err, dataarchive.ErrDamaged), errors.Is(err, io.ErrUnexpectedEOF):
		return &i18n.Error{Key: "compose.error.archive", Args: []any{"name", shown}, StableCode: "archive-damaged", Cause: err}
	}
	return err
}

func (u *Upload) add(ctx context.Context, name string, content io.Reader) error {
	format, content, err := dataarchive.Detect(content, name)
	if err != nil {
		return err
	}
	if format == dataarchive.Unsupported || format == dataarchive.SingleFile && name == "" {
		return dataarchive.ErrDamaged
	}
	if format == dataarchive.SingleFile {
		return u.addLooseFile(name, content)
	}
	list, err := u.unpack(ctx, format, content)
	switch {
	case err != nil:
		return err
	case name == "":
		return u.insertAll(list)
	case name == exportedData && !slices.ContainsFunc(list, func(e *entry) bool { return isComposeName(e.name) }):
		return u.insertBelow("data", list)
	case isImageArchive(list):
		return u.addImages(ctx, list)
	}
	list, folder := withoutTopFolders(list)
	u.Folder = cmp.Or(folder, u.Folder)
	if err := u.insertAll(list); err != nil {
		return err
	}
	return u.openInnerArchives(ctx, list)
}

func (u *Upload) addLooseFile(name string, content io.Reader) error {
	if name == "." || !fs.ValidPath(name) || len(name) > maxPathBytes {
		return errBadName(name)
	}
	e := newFolder(name)
	e.kind = tar.TypeReg
	e.isLoose = true
	if err := u.count(e); err != nil {
		return err
	}
	if err := u.store(e, content); err != nil {
		return err
	}
	return u.insertAll([]*entry{e})
}

// insertAll adds the entries. A new compose file replaces the earlier one, even under another name.
func (u *Upload) insertAll(list []*entry) error {
	if slices.ContainsFunc(list, func(e *entry) bool { return isComposeName(e.name) }) {
		for _, name := range compose.DefaultNames() {
			if old := u.entries[name]; old != nil && old.kind != tar.TypeDir {
				delete(u.entries, name)
			}
		}
	}
	for _, e := range list {
		if err := u.insert(e); err != nil {
			return err
		}
	}
	return nil
}

func (u *Upload) insertBelow(dir string, list []*entry) error {
	for _, e := range list {
		e.name = path.Join(dir, e.name)
	}
	return u.insertAll(list)
}

// unpack stores the contents of an archive, and returns its entries.
func (u *Upload) unpack(ctx context.Context, format dataarchive.Format, content io.Reader) (list []*entry, err error) {
	files := map[string]*entry{}
	add := func(h *tar.Header, content io.Reader) error {
		if folder := h.PAXRecords[folderRecord]; folder != "" {
			u.Folder = fmt.Sprintf("%.255s", folder)
		}
		e, err := u.receiveEntry(h, content, files)
		if e != nil {
			list = append(list, e)
		}
		return errors.Join(err, ctx.Err())
	}
	if format == dataarchive.Tar {
		err = dataarchive.ReadTar(content, add)
		return list, err
	}
	var packed entry // the table of contents is at the end
	if err := u.store(&packed, content); err != nil {
		return nil, err
	}
	err = dataarchive.ReadZip(u.content(&packed), packed.size, add)
	return list, err
}

// receiveEntry returns nil for a device or a FIFO. A hard link becomes a copy of one of the files.
func (u *Upload) receiveEntry(h *tar.Header, content io.Reader, files map[string]*entry) (*entry, error) {
	id := func(n int) int32 { return int32(min(max(n, unknown), math.MaxInt32)) }
	e := &entry{name: cleanName(h.Name), kind: h.Typeflag, modTime: h.ModTime, uid: id(h.Uid), gid: id(h.Gid), mode: unknown}
	if h.Mode >= 0 {
		e.mode = int32(h.Mode & 0o7777)
	}
	if h.Typeflag == tar.TypeSymlink {
		e.link = strings.Clone(h.Linkname)
	}
	if !fs.ValidPath(e.name) || max(len(e.name), len(e.link)) > maxPathBytes {
		return nil, errBadName(h.Name)
	} else if err := u.count(e); err != nil {
		return nil, err
	}
	switch h.Typeflag {
	case tar.TypeDir, tar.TypeSymlink:
		return e, nil
	case tar.TypeReg, tar.TypeGNUSparse:
		e.kind = tar.TypeReg
		files[e.name] = e
		return e, u.store(e, content)
	case tar.TypeLink:
		original := files[cleanName(h.Linkname)]
		if original == nil {
			return nil, errBadName(h.Name)
		}
		e.kind, e.offset, e.size = tar.TypeReg, original.offset, original.size
		return e, nil
	}
	return nil, nil
}

// cleanName removes leading slashes, as tar does. The result shares no memory with the header, which
// can be far larger.
func cleanName(name string) string { return strings.Clone(path.Clean(strings.TrimLeft(name, "/"))) }

func isImageArchive(list []*entry) bool {
	hasIndex := slices.ContainsFunc(list, func(e *entry) bool { return e.name == "oci-layout" || e.name == "manifest.json" })
	return hasIndex && !slices.ContainsFunc(list, func(e *entry) bool { return isComposeName(e.name) })
}

func (u *Upload) addImages(ctx context.Context, list []*entry) error {
	var files []image.ArchiveFile
	for _, e := range list {
		if e.kind == tar.TypeReg {
			files = append(files, image.ArchiveFile{Name: e.name, Content: u.content(e)})
		} else if e.kind == tar.TypeSymlink {
			files = append(files, image.ArchiveFile{Name: e.name, Link: e.link})
		}
	}
	images, err := image.ListImages(ctx, files)
	if len(u.Images)+len(images) > maxImages {
		return errTooLarge
	}
	u.Images = append(images, u.Images...)
	return err
}

// withoutTopFolders removes the folders around a project, if the archive has nothing else. It also
// returns the name of the innermost of them.
func withoutTopFolders(list []*entry) (_ []*entry, folder string) {
	var first *entry
	for _, e := range list {
		if isComposeName(path.Base(e.name)) && (first == nil || len(e.name) < len(first.name)) {
			first = e
		}
	}
	if first == nil || path.Dir(first.name) == "." {
		return list, ""
	}
	dir := path.Dir(first.name) + "/"
	isParent := func(e *entry) bool { return e.name == "." || strings.HasPrefix(dir, e.name+"/") }
	if slices.ContainsFunc(list, func(e *entry) bool { return !isParent(e) && !strings.HasPrefix(e.name, dir) }) {
		return list, ""
	}
	list = slices.DeleteFunc(list, isParent)
	for _, e := range list {
		e.name = strings.TrimPrefix(e.name, dir)
	}
	return list, path.Base(dir)
}

// openInnerArchives reads the image archives and the exported data next to a compose file.
func (u *Upload) openInnerArchives(ctx context.Context, list []*entry) error {
	dir := "."
	if names := u.ComposeFiles(); names != nil {
		dir = path.Dir(names[0])
	}
	data := path.Join(dir, "data")
	for _, e := range list {
		name, _ := nameBelow(e.name, dir)
		isData := name == exportedData && u.entries[data] == nil
		if e.kind != tar.TypeReg || !isData && !isImageName(name) {
			continue
		}
		inner, err := u.unpack(ctx, dataarchive.Tar, u.content(e))
		if err == nil && isData {
			err = u.insertBelow(data, inner)
		} else if err == nil && isImageArchive(inner) {
			err = u.addImages(ctx, inner)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isImageName reports whether a file in a project's folder may be an image archive.
func isImageName(name string) bool {
	name = strings.TrimPrefix(name, "images/")
	isTar := slices.ContainsFunc([]string{".tar", ".tar.gz", ".tgz", ".tar.zst"}, func(suffix string) bool { return strings.HasSuffix(name, suffix) })
	return isTar && !strings.Contains(name, "/") && name != exportedData && !strings.HasPrefix(name, "data ")
}
