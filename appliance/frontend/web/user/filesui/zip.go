package filesui

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/web/zipstream"
	"redhen/appliance/media/filetype"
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
	h := p.W.Header()
	h.Set("Content-Type", "application/zip")
	h.Set("Content-Disposition", attachmentDisposition(name+".zip"))
	if p.R.Method == http.MethodHead {
		return nil
	}
	z, ctx := zipArchiver{pathRequest: p, out: zipstream.New(p.W)}, raftnode.WithFailFast(p.R.Context())
	if len(infos) == 1 && infos[0].Path == "/" {
		infos = z.listFolder(ctx, infos[0])
	}
	z.addAll(ctx, infos, z.out.Root())
	z.addTooDeepFolders(ctx)
	z.addTextFile(z.out.Root(), z.Translate("zip.missing.file"), z.Translate("zip.missing.text"), z.skippedEntryMessages)
	if p.R.Context().Err() != nil || z.writeErr != nil || z.out.Close() != nil {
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
	pathRequest
	out                  *zipstream.Writer
	retrier              zipstream.Retrier
	buf                  []byte       // buffered bytes of the current file
	tooDeepFolders       []space.Info // folders whose paths are too long for any computer to extract
	skippedEntryMessages []string     // one message for each entry that was left out
	writeErr             error        // error from writing to the connection
}

// addAll adds files, and folders with their contents, to the archive.
func (z *zipArchiver) addAll(ctx context.Context, infos []space.Info, into *zipstream.Folder) {
	for _, info := range infos {
		into.Reserve(info.Name)
	}
	for _, info := range infos {
		switch {
		case z.writeErr != nil || ctx.Err() != nil:
			return
		case !info.IsDir:
			if err := z.addFile(ctx, info, into); err != nil {
				z.recordMissing(info, err)
			}
		case into.CanAddFolder(info.Name):
			z.addFolder(ctx, info, into)
		default:
			z.tooDeepFolders = append(z.tooDeepFolders, info)
		}
	}
}

// addFolder adds a folder with its contents, and returns its path in the archive.
func (z *zipArchiver) addFolder(ctx context.Context, dir space.Info, into *zipstream.Folder) string {
	inner, err := into.CreateFolder(dir.Name, modTimeOrCreated(dir).In(z.Now().Location()))
	if z.writeErr = err; err == nil {
		z.addAll(ctx, z.listFolder(ctx, dir), inner)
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

func (z *zipArchiver) listFolder(ctx context.Context, dir space.Info) (list []space.Info) {
	err := z.withRetry(ctx, func() (err error) {
		list, err = z.fs.List(ctx, dir.Path)
		return err
	})
	if err != nil {
		z.recordMissing(dir, err)
	}
	if z.album != nil && !z.album.IsSharedFolder {
		return withoutHiddenPhotos(list)
	}
	return list
}

// addFile adds a complete file to the archive, or returns the error that prevents reading it.
func (z *zipArchiver) addFile(ctx context.Context, info space.Info, into *zipstream.Folder) error {
	var file *space.File
	err := z.withRetry(ctx, func() (err error) {
		file, err = z.fs.Open(ctx, info.Path)
		return err
	})
	if err != nil {
		return err
	}
	defer file.Close()
	var kind filetype.Type
	err = z.withRetry(ctx, func() (err error) {
		if kind, err = file.DetectFileType(); err != nil {
			return err
		}
		return z.verifyReadable(file)
	})
	if err != nil {
		return err
	}
	var w io.Writer
	w, z.writeErr = into.CreateFile(kind.NameWithExtension(info.Name), modTimeOrCreated(info).In(z.Now().Location()), kind.Category == filetype.Text)
	for offset := int64(0); z.writeErr == nil && len(z.buf) > 0; {
		if _, z.writeErr = w.Write(z.buf); z.writeErr != nil {
			break
		}
		offset += int64(len(z.buf))
		if err := z.withRetry(ctx, func() error { return z.fillBuffer(file, offset, chunk.MaxSize) }); err != nil {
			z.writeErr = z.out.DiscardFile()
			return err
		}
	}
	return nil
}

// verifyReadable buffers the beginning of a file, and checks for up to zipVerifyTimeout whether the
// rest can be read.
func (z *zipArchiver) verifyReadable(file *space.File) error {
	err := z.fillBuffer(file, 0, zipReadAheadBytes)
	for deadline := time.Now().Add(zipVerifyTimeout); err == nil && time.Now().Before(deadline); {
		if _, err = io.CopyN(io.Discard, file, chunk.MaxSize); err == io.EOF { // not errors.Is: a wrapped io.EOF means a broken connection, not the end of the file
			return nil
		}
	}
	return err
}

// fillBuffer fills z.buf with up to limit bytes of file, starting at offset.
func (z *zipArchiver) fillBuffer(file *space.File, offset, limit int64) error {
	n := int(min(limit, file.Size()-offset))
	z.buf = slices.Grow(z.buf[:0], n)[:n]
	_, err := file.Seek(offset, io.SeekStart)
	if err == nil {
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

// recordMissing records that an entry is missing from the archive, and why.
func (z *zipArchiver) recordMissing(info space.Info, err error) {
	if z.R.Context().Err() == nil {
		z.skippedEntryMessages = append(z.skippedEntryMessages, z.Translate("zip.missing", "name", info.Path, "why", space.ExplainErrorIn(z.Translator, err).Problem))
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
