package filesui

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/download/zipstream"
	"redhen/appliance/frontend/export"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/raftnode"
	"redhen/raftnode/storage/chunk"
)

// handleZipDownload sends a folder with all its contents as one ZIP archive.
func (r *pageRequest) handleZipDownload() error {
	p, err := r.resolvePath()
	if err != nil {
		return err
	}
	info, err := p.fs.Stat(r.R.Context(), p.path)
	if err != nil {
		return err
	}
	name := info.Name
	if name == "" {
		name = p.rootFolderName()
	}
	return p.streamZip(name, []space.Info{info})
}

// streamZip streams files and folders as the archive NAME.zip, and holds only a few chunks in
// memory. Files that cannot be read are listed in a text file at the end of the archive, and the
// other files are still sent.
func (p pathRequest) streamZip(name string, infos []space.Info) error {
	tree := p.cfg.Export.Space(p.fs, p.spaceName)
	tree.AlbumTitle = "" // the archive's name says it, and most photos then need no sidecar
	tree.OmitsHidden = p.album != nil && !p.album.IsSharedFolder
	return p.sendZip(name, func(ctx context.Context, z *zipArchiver) {
		if len(infos) == 1 && infos[0].Path == "/" {
			z.addTree(ctx, tree, z.out.Root())
			return
		}
		entries, err := tree.Entries(ctx, infos)
		z.tree = tree
		z.recordMissing("*"+photometa.SidecarSuffix, err)
		z.addAll(ctx, entries, z.out.Root())
		z.addReports(ctx, z.out.Root())
	})
}

// sendZip streams the archive NAME.zip while fill adds the files.
func (r *pageRequest) sendZip(name string, fill func(context.Context, *zipArchiver)) error {
	r.W.Header().Set("Content-Type", "application/zip")
	r.W.Header().Set("Content-Disposition", attachmentDisposition(name+".zip"))
	if r.R.Method == http.MethodHead {
		return nil
	}
	z := &zipArchiver{pageRequest: r, out: zipstream.New(r.W)}
	if fill(raftnode.WithFailFast(r.R.Context()), z); r.R.Context().Err() != nil || z.writeErr != nil || z.out.Close() != nil {
		panic(http.ErrAbortHandler) // an aborted connection is clearer than a truncated archive
	}
	return nil
}

// These constants limit the check that a file is readable, which runs before the file's first byte
// is sent. The check allows a file with a missing chunk to be left out of the ZIP archive cleanly.
const (
	zipReadAheadBytes = 8 << 20         // bytes at the start of a file that the check keeps, to avoid reading them twice
	zipVerifyTimeout  = 5 * time.Second // limit for checking the part beyond the buffer; the client gets no data meanwhile
)

// zipArchiver is the state of a ZIP archive that is being sent.
type zipArchiver struct {
	*pageRequest
	tree                 export.Tree
	out                  *zipstream.Writer
	retrier              zipstream.Retrier
	buf                  []byte         // buffered bytes of the current file
	tooDeepFolders       []export.Entry // folders whose paths are too long for any computer to extract
	skippedEntryMessages []string       // one message for each entry that was left out
	isEverything         bool           // whether to fill renamedEntryMessages and to apply maxExportEntries
	listedCount          int
	renamedEntryMessages []string // one message for each entry that could not keep its name
	writeErr             error    // error from writing to the connection
}

// addTree adds the contents of a whole tree to a folder of the archive.
func (z *zipArchiver) addTree(ctx context.Context, tree export.Tree, into *zipstream.Folder) {
	z.tree = tree
	z.addAll(ctx, z.listFolder(ctx, "/"), into)
	z.addReports(ctx, into)
}

// addReports adds the folders that were too deep, and the lists of missing and renamed entries.
func (z *zipArchiver) addReports(ctx context.Context, into *zipstream.Folder) {
	z.addTooDeepFolders(ctx)
	z.addTextFile(into, z.Translate("zip.missing.file"), z.Translate("zip.missing.text"), z.skippedEntryMessages)
	z.addTextFile(into, z.Translate("zip.renamed.file"), z.Translate("zip.renamed.text"), z.renamedEntryMessages)
	z.tooDeepFolders, z.skippedEntryMessages, z.renamedEntryMessages = nil, nil, nil
}

// addAll adds files with their sidecars, and folders with their contents, to the archive.
func (z *zipArchiver) addAll(ctx context.Context, entries []export.Entry, into *zipstream.Folder) {
	for _, e := range entries {
		into.Reserve(cmp.Or(e.SaveAs, e.Name))
	}
	for _, e := range entries {
		switch {
		case z.writeErr != nil || ctx.Err() != nil:
			return
		case !e.IsDir:
			name := z.reserveName(e, into)
			if err := z.addFile(ctx, e, name, false, into); err != nil {
				z.recordMissing(e.Path, err)
			} else if e.HasSidecar && z.writeErr == nil {
				z.recordMissing(e.Path+photometa.SidecarSuffix, z.addFile(ctx, e, name+photometa.SidecarSuffix, true, into))
			}
		case into.CanAddFolder(e.Name):
			z.addFolder(ctx, e, into)
		default:
			z.tooDeepFolders = append(z.tooDeepFolders, e)
		}
	}
}

// reserveName chooses the name of an entry in the archive, such that its sidecar's name is free too.
func (z *zipArchiver) reserveName(e export.Entry, into *zipstream.Folder) string {
	name := into.ReservePair(cmp.Or(e.SaveAs, e.Name), map[bool]string{true: photometa.SidecarSuffix}[e.HasSidecar])
	if z.isEverything && name != e.Name {
		z.renamedEntryMessages = append(z.renamedEntryMessages, z.Translate("zip.deep", "here", into.Path()+name, "name", e.Path))
	}
	return name
}

// addFolder adds a folder with its contents, and returns its path in the archive.
func (z *zipArchiver) addFolder(ctx context.Context, dir export.Entry, into *zipstream.Folder) string {
	inner, err := into.CreateFolder(z.reserveName(dir, into), cmp.Or(dir.ModTime, z.Now()).In(z.Now().Location()))
	if z.writeErr = err; err == nil {
		z.addAll(ctx, z.listFolder(ctx, dir.Path), inner)
	}
	return inner.Path()
}

// addTooDeepFolders adds the folders whose paths would be too long to extract. It puts them in one
// extra top-level folder of the archive, together with a text file that gives their original paths.
func (z *zipArchiver) addTooDeepFolders(ctx context.Context) {
	if len(z.tooDeepFolders) == 0 || z.writeErr != nil {
		return
	}
	var into *zipstream.Folder
	var lines []string
	into, z.writeErr = z.out.Root().CreateFolder(z.Translate("zip.deep.folder"), z.Now())
	for i := 0; i < len(z.tooDeepFolders) && z.writeErr == nil; i++ { // the slice grows during the loop
		dir := z.tooDeepFolders[i]
		lines = append(lines, z.Translate("zip.deep", "here", z.addFolder(ctx, dir, into), "name", dir.Path))
	}
	z.addTextFile(into, z.Translate("zip.deep.file"), z.Translate("zip.deep.text"), lines)
}

func (z *zipArchiver) listFolder(ctx context.Context, dir string) (list []export.Entry) {
	for after := ""; ; after = list[len(list)-1].Path {
		if z.isEverything && z.listedCount >= maxExportEntries {
			z.skippedEntryMessages = append(z.skippedEntryMessages, z.Translate("zip.full", "name", dir))
			return list
		}
		var page []export.Entry
		err := z.withRetry(ctx, func() (err error) {
			page, err = z.tree.List(ctx, dir, after)
			return err
		})
		z.recordMissing(dir, err)
		if list, z.listedCount = append(list, page...), z.listedCount+len(page); len(page) == 0 || !page[len(page)-1].HasMore {
			return list
		}
	}
}

// addFile adds a complete file or its sidecar to the archive, or returns the error that prevents
// reading it.
func (z *zipArchiver) addFile(ctx context.Context, e export.Entry, name string, sidecar bool, into *zipstream.Folder) error {
	var content io.ReadCloser
	var size int64
	err := z.withRetry(ctx, func() (err error) {
		content, size, err = z.tree.Open(ctx, e.Path, sidecar)
		return err
	})
	if err != nil {
		return err
	}
	defer content.Close()
	isText := sidecar || size < 0
	err = z.withRetry(ctx, func() error {
		if stored, ok := content.(*space.File); ok {
			kind, err := stored.DetectFileType()
			if isText = kind.Category == filetype.Text; err != nil {
				return err
			}
		}
		return z.verifyReadable(content, size)
	})
	if err != nil {
		return err
	}
	var w io.Writer
	w, z.writeErr = into.CreateFile(name, e.ModTime.In(z.Now().Location()), isText)
	for offset := int64(0); z.writeErr == nil && len(z.buf) > 0; {
		if _, z.writeErr = w.Write(z.buf); z.writeErr != nil {
			break
		}
		offset += int64(len(z.buf))
		if err := z.withRetry(ctx, func() error { return z.fillBuffer(content, size, offset, chunk.MaxSize) }); err != nil {
			z.writeErr = z.out.DiscardFile()
			return err
		}
	}
	return nil
}

// verifyReadable buffers the beginning of a file, and checks for up to zipVerifyTimeout whether the
// rest can be read. A file of unknown size can be read only once, so its rest is not checked.
func (z *zipArchiver) verifyReadable(file io.Reader, size int64) error {
	err := z.fillBuffer(file, size, 0, zipReadAheadBytes)
	for deadline := time.Now().Add(zipVerifyTimeout); err == nil && size >= 0 && time.Now().Before(deadline); {
		if _, err = io.CopyN(io.Discard, file, chunk.MaxSize); err == io.EOF { // not errors.Is: a wrapped io.EOF means a broken connection, not the end of the file
			return nil
		}
	}
	return err
}

// fillBuffer fills z.buf with up to limit bytes of file, starting at offset. The file and its size
// are as [export.Tree.Open] returns them. A file of unknown size repeats its error on every retry.
func (z *zipArchiver) fillBuffer(file io.Reader, size, offset, limit int64) (err error) {
	if size < 0 {
		z.buf, err = io.ReadAll(io.LimitReader(file, limit))
		return err
	}
	n := int(min(limit, size-offset))
	z.buf = slices.Grow(z.buf[:0], n)[:n]
	if _, err = file.(io.Seeker).Seek(offset, io.SeekStart); err == nil {
		_, err = io.ReadFull(file, z.buf)
	}
	return err
}

// withRetry calls fn, and retries it while the data has not arrived from another house.
func (z *zipArchiver) withRetry(ctx context.Context, fn func() error) (err error) {
	z.retrier.Do(ctx, func() bool {
		err = fn()
		return errors.Is(err, space.ErrContentUnavailable) && !errors.Is(err, space.ErrContentLost) || errors.Is(err, space.ErrUnreachable)
	})
	return err
}

// recordMissing records that an entry is missing from the archive, and why. It does nothing if err
// is nil.
func (z *zipArchiver) recordMissing(path string, err error) {
	if err != nil && z.R.Context().Err() == nil {
		z.skippedEntryMessages = append(z.skippedEntryMessages, z.Translate("zip.missing", "name", path, "why", space.ExplainErrorIn(z.Translator, err).Problem))
	}
}

// addTextFile adds a text file to the archive, unless lines is empty. The file has a byte order
// mark and CRLF line endings, so that any computer can read it.
func (z *zipArchiver) addTextFile(into *zipstream.Folder, name, text string, lines []string) {
	if len(lines) == 0 || z.writeErr != nil {
		return
	}
	w, err := into.CreateFile(name, z.Now(), true)
	if err == nil {
		_, err = io.WriteString(w, "\ufeff"+text+"\r\n\r\n"+strings.Join(lines, "\r\n")+"\r\n")
	}
	z.writeErr = err
}

// modTimeOrCreated returns the modification time of an entry, or its creation time if it has no
// modification time.
func modTimeOrCreated(info space.Info) time.Time {
	if info.ModTime.IsZero() {
		return info.CreatedAt
	}
	return info.ModTime
}
