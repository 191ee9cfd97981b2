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

// handleZipDownload sends a folder with all that is in it as one file.
func (q *pageRequest) handleZipDownload() error {
	p, err := q.resolvePath()
	if err != nil {
		return err
	}
	info, err := p.fs.Stat(q.R.Context(), p.path)
	if err != nil {
		return err
	}
	name := info.Name
	if name == "" {
		name = p.rootFolderName()
	}
	return p.streamZip(name, []space.Info{info})
}

// streamZip sends files and folders as NAME.zip, as they are read: nothing is held but a few
// chunks. What cannot be read is named in a text at the end, and the rest arrives.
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
	z.addTextFile(z.out.Root(), z.Translate("zip.missing.file"), z.Translate("zip.missing.text"), z.missingMessages)
	if p.R.Context().Err() != nil || z.writeErr != nil || z.out.Close() != nil {
		panic(http.ErrAbortHandler) // the browser left; else a cut line says more than a zip without its end
	}
	return nil
}

// A file is read before its first byte is sent, so that one with a hole is left out cleanly.
const (
	zipBufferSize    = 8 << 20         // bytes that need not be read twice for that
	zipVerifyTimeout = 5 * time.Second // of the rest what can be read so soon: the browser hears nothing meanwhile
)

// zipArchiver is a zip on its way.
type zipArchiver struct {
	pathRequest
	out             *zipstream.Writer
	retryBudget     zipstream.Retrier
	buf             []byte       // of the file at hand
	tooDeepFolders  []space.Info // folders that no computer could unpack in their place
	missingMessages []string     // a line each
	writeErr        error        // the line
}

// addAll packs files, and folders with what is in them.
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

// addFolder packs one, and returns where it stands.
func (z *zipArchiver) addFolder(ctx context.Context, dir space.Info, into *zipstream.Folder) string {
	inner, err := into.CreateFolder(dir.Name, modTimeOrCreated(dir).In(z.Now().Location()))
	if z.writeErr = err; err == nil {
		z.addAll(ctx, z.listFolder(ctx, dir), inner)
	}
	return inner.Path()
}

// addTooDeepFolders packs the folders that lie too deep into one at the top, and says where they belong.
func (z *zipArchiver) addTooDeepFolders(ctx context.Context) {
	if len(z.tooDeepFolders) == 0 || z.writeErr != nil {
		return
	}
	var into *zipstream.Folder
	var lines []string
	into, z.writeErr = z.out.Root().CreateFolder(z.Translate("zip.deep.folder"), z.Now())
	for i := 0; i < len(z.tooDeepFolders) && z.writeErr == nil; i++ { // they become more on the way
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
	return list
}

// addFile packs a file whole, or returns why it cannot be read.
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
		if kind, err = file.DetectKind(); err != nil {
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

// verifyReadable reads the head of a file, and sees whether the rest can be read.
func (z *zipArchiver) verifyReadable(file *space.File) error {
	err := z.fillBuffer(file, 0, zipBufferSize)
	for deadline := time.Now().Add(zipVerifyTimeout); err == nil && time.Now().Before(deadline); {
		if _, err = io.CopyN(io.Discard, file, chunk.MaxSize); err == io.EOF { // not one that wraps it: a line that ended
			return nil
		}
	}
	return err
}

// fillBuffer makes head the bytes from at on, so many at most.
func (z *zipArchiver) fillBuffer(file *space.File, offset, limit int64) error {
	n := int(min(limit, file.Size()-offset))
	z.buf = slices.Grow(z.buf[:0], n)[:n]
	_, err := file.Seek(offset, io.SeekStart)
	if err == nil {
		_, err = io.ReadFull(file, z.buf)
	}
	return err
}

// withRetry asks again for what does not come at once from another house.
func (z *zipArchiver) withRetry(ctx context.Context, fn func() error) (err error) {
	z.retryBudget.Do(ctx, func() bool {
		err = fn()
		return errors.Is(err, space.ErrContentUnavailable) && !errors.Is(err, space.ErrContentLost) || errors.Is(err, space.ErrUnreachable)
	})
	return err
}

// recordMissing notes what is not in the zip, and why.
func (z *zipArchiver) recordMissing(info space.Info, err error) {
	if z.R.Context().Err() == nil {
		z.missingMessages = append(z.missingMessages, z.Translate("zip.missing", "name", info.Path, "why", space.ExplainErrorIn(z.Translator, err).Problem))
	}
}

// addTextFile adds a text if it has lines, with the mark and the ends of lines by which any
// computer reads it.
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

// modTimeOrCreated is when something was made, or came here.
func modTimeOrCreated(info space.Info) time.Time {
	if info.ModTime.IsZero() {
		return info.Created
	}
	return info.ModTime
}
