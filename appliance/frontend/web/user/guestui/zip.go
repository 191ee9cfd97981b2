package guestui

import (
	"cmp"
	"io"
	"net/http"
	"path"
	"strings"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/download/zipstream"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
)

// handleZipAll sends a zip archive of a folder, or of all album photos that the visitor may see.
func (gr *guestRequest) handleZipAll() error {
	if !gr.linkVisit.AllowView {
		uploaded, err := gr.linkVisit.GuestUploadPaths(gr.R.Context())
		if err != nil {
			return err
		}
		return gr.streamZip(gr.linkVisit.SpaceTitle, func(z *zipDownload) { z.addFiles(uploaded) })
	}
	dir, err := gr.requestedPath()
	if err != nil {
		return err
	}
	name := gr.linkVisit.Target.Name
	if dir != gr.linkVisit.Target.Path {
		name = path.Base(dir)
	}
	return gr.streamZip(name, func(z *zipDownload) { z.addFolder(dir, z.archive.Root()) })
}

// handleZipSelected sends a zip archive of the selected photos. The form identifies each photo by
// the URL of its page.
func (gr *guestRequest) handleZipSelected(_ *page.Form) error {
	var paths []string
	for _, pick := range gr.R.Form["pick"][:min(len(gr.R.Form["pick"]), pageSize)] {
		filePath, err := gr.linkVisit.ResolveToken(gr.R.Context(), path.Base(pick))
		if err != nil {
			return err
		}
		paths = append(paths, filePath)
	}
	return gr.streamZip(gr.linkVisit.Target.Name, func(z *zipDownload) { z.addFiles(paths) })
}

// streamZip streams the archive NAME.zip while fill adds the files. Files that could not be added
// are listed in a text file at the end of the archive.
func (gr *guestRequest) streamZip(name string, fill func(*zipDownload)) error {
	return gr.limits.zipSlots.Do(gr.R.Context(), func() error {
		gr.W.Header().Set("Content-Type", "application/zip")
		gr.W.Header().Set("Content-Disposition", contentDisposition("attachment", album.FolderNameForTitle(name)+".zip"))
		if gr.R.Method == http.MethodHead {
			return nil
		}
		z := &zipDownload{guestRequest: gr, archive: zipstream.New(gr.W)}
		fill(z)
		if len(z.skippedFiles) > 0 && z.writeErr == nil {
			var w io.Writer
			if w, z.writeErr = z.archive.Root().CreateFile(gr.Translate("zip.missing.file"), gr.Now(), true); z.writeErr == nil {
				_, z.writeErr = io.WriteString(w, "\ufeff"+gr.Translate("visit.zip.missing")+"\r\n\r\n"+strings.Join(z.skippedFiles, "\r\n")+"\r\n")
			}
		}
		if z.writeErr != nil || gr.R.Context().Err() != nil || z.archive.Close() != nil {
			panic(http.ErrAbortHandler) // an aborted download is clearer than a truncated archive
		}
		return nil
	})
}

// zipDownload holds the state of a zip archive that is being streamed.
type zipDownload struct {
	*guestRequest
	archive      *zipstream.Writer
	skippedFiles []string
	writeErr     error // the error from writing to the client
}

func (z *zipDownload) isAborted() bool { return z.writeErr != nil || z.R.Context().Err() != nil }

// recordSkipped records that the file at filePath is missing from the archive because of err.
func (z *zipDownload) recordSkipped(filePath string, err error) {
	userErr := z.userError(err)
	z.skippedFiles = append(z.skippedFiles, z.Translate("zip.missing", "name", displayName(filePath), "why", userErr.Problem+" "+userErr.Advice))
}

// addFolder adds the contents of dir recursively. An album is flattened, because its folder names
// would reveal the names of guests.
func (z *zipDownload) addFolder(dir string, parent *zipstream.Folder) {
	list, err := z.linkVisit.List(z.R.Context(), dir)
	if err != nil {
		z.recordSkipped(dir, err)
	}
	for _, info := range list {
		inner := parent
		if info.IsDir && !z.isAborted() && !z.linkVisit.SupportsUploads() && parent.CanAddFolder(info.Name) {
			inner, z.writeErr = parent.CreateFolder(info.Name, cmp.Or(info.ModTime, info.CreatedAt).In(z.Now().Location()))
		}
		switch {
		case z.isAborted():
			return
		case info.IsDir:
			z.addFolder(info.Path, inner)
		default:
			z.addFile(info.Path, parent)
		}
	}
}

func (z *zipDownload) addFiles(paths []string) {
	for _, filePath := range paths {
		if !z.isAborted() {
			z.addFile(filePath, z.archive.Root())
		}
	}
}

func (z *zipDownload) addFile(filePath string, parent *zipstream.Folder) {
	src, err := z.guestRequest.openDownload(filePath)
	if err != nil {
		z.recordSkipped(filePath, err)
		return
	}
	defer src.Close()
	var w io.Writer
	w, z.writeErr = parent.CreateFile(src.Info.Name, cmp.Or(src.Info.ModTime, src.Info.CreatedAt).In(z.Now().Location()), src.FileType.Category == filetype.Text)
	for b := make([]byte, 64<<10); z.writeErr == nil && err == nil; {
		var n int
		n, err = src.Read(b)
		_, z.writeErr = w.Write(b[:n])
	}
	if z.writeErr == nil && err != io.EOF { // not errors.Is: a wrapped EOF means a broken connection
		z.recordSkipped(filePath, space.ErrContentUnavailable)
		z.writeErr = z.archive.DiscardFile()
	}
}
