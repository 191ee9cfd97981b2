package photosui

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strconv"
	"time"

	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
)

// imageTimeout is how long a picture may take to be made.
const imageTimeout = time.Minute

// handleThumbnail answers with the small picture of a photo. Whatever is in the way, a row has no broken pictures.
func (v *request) handleThumbnail() error {
	ctx, cancel := context.WithTimeout(v.R.Context(), imageTimeout)
	defer cancel()
	jpeg, final, err := v.Library.Thumbnail(ctx, v.fs, v.path)
	switch {
	case errors.Is(err, space.ErrNotFound):
		return err
	case err != nil:
		return v.writeImage("image/svg+xml", placeholderSVG(v.path), false)
	}
	return v.writeImage("image/jpeg", jpeg, final)
}

// handleFullScreenImage answers with the large picture of a photo. Without one it leads to the photo itself,
// if browsers know its kind, or has the small one.
func (v *request) handleFullScreenImage() error {
	ctx, cancel := context.WithTimeout(v.R.Context(), imageTimeout)
	defer cancel()
	jpeg, err := v.Library.FullScreenImage(ctx, v.fs, v.path)
	switch {
	case err == nil:
		return v.writeImage("image/jpeg", jpeg, true)
	case errors.Is(err, photos.ErrNoThumbnail) && v.isBrowserImage():
		v.Redirect(v.fileURL("/get", v.path))
		return nil
	}
	return v.handleThumbnail()
}

// isBrowserImage reports whether the bytes begin as a picture that browsers show.
func (v *request) isBrowserImage() bool {
	k, err := v.sniffFileType()
	return err == nil && k.Category == filetype.Image && k.CanDisplayInline()
}

// isUndisplayable reports whether neither a box nor a browser can show a photo. One that was not tried yet
// is so if its name promises a common picture and its bytes are none.
func (v *request) isUndisplayable(ph photos.Photo) bool {
	if typeByName, _ := filetype.FromName(ph.Path); ph.IsVideo || ph.HasThumbnail || !ph.ThumbnailUnavailable && !typeByName.CanDisplayInline() {
		return false
	}
	k, err := v.sniffFileType()
	return err == nil && (k.Category != filetype.Image || ph.ThumbnailUnavailable && !k.CanDisplayInline())
}

func (v *request) sniffFileType() (filetype.Type, error) {
	file, err := v.fs.Open(v.R.Context(), v.path)
	if err != nil {
		return filetype.Type{}, err
	}
	defer file.Close()
	head, err := io.ReadAll(io.LimitReader(file, filetype.SniffLen))
	return filetype.Detect("", head), err
}

// writeImage answers with a picture. A final one is kept by the browser, if its address names a version.
func (v *request) writeImage(contentType string, data []byte, final bool) error {
	h := v.W.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Length", strconv.Itoa(len(data)))
	if h.Set("Cache-Control", "no-store"); final && v.R.URL.Query().Has("v") {
		h.Set("Cache-Control", "private, max-age=31536000, immutable")
	}
	v.W.Write(data) // the browser may have left
	return nil
}

// placeholderSVG is the drawing for what has no picture, in a grey that suits day and night.
func placeholderSVG(path string) []byte {
	symbol := `<path d="m141 137 13-16 9 10 6-7 10 13z" fill="#9c8d7e"/><circle cx="169" cy="111" r="4.500" fill="#9c8d7e"/>`
	if _, name := space.Split(path); photometa.KindOf(name) == photometa.Video {
		symbol = `<path d="M153 108v24l20-12z" fill="#9c8d7e"/>`
	}
	return []byte(`<svg xmlns="http://www.w3.org/2000/svg" width="320" height="240" viewBox="0 0 320 240">` +
		`<rect x="130" y="95" width="60" height="50" rx="8" fill="none" stroke="#9c8d7e" stroke-width="4"/>` + symbol + `</svg>`)
}

// handleThumbnailUpload takes a print that a browser drew.
func (v *request) handleThumbnailUpload() error {
	err := v.Library.UploadThumbnail(v.R.Context(), v.fs, v.path, v.R.Body)
	switch {
	case errors.Is(err, photos.ErrInvalidUpload), errors.Is(err, photos.ErrNoThumbnail):
		v.W.WriteHeader(http.StatusUnprocessableEntity)
	case err != nil:
		return err
	default:
		v.W.WriteHeader(http.StatusNoContent)
	}
	return nil
}

// handleThumbnailForUploadID is offer for what was just uploaded: its sender does not know where it went.
func (v *request) handleThumbnailForUploadID() error {
	info, err := v.Files.UploadedFile(v.Request, v.R.PathValue("id"))
	if err != nil {
		return err
	}
	v.path = info.Path
	return v.handleThumbnailUpload()
}
