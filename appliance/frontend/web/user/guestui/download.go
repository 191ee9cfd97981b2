package guestui

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/url"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/download"
	"redhen/appliance/frontend/web/user/photosui"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/redact"
	"redhen/provision/text/collation"
)

// imageGenerationTimeout limits how long generating a thumbnail or a full-screen image may take.
const imageGenerationTimeout = time.Minute

// handleThumbnail serves the thumbnail of a photo. On any error other than a missing file it serves
// a placeholder icon, so that the grid never shows a broken image.
func (v *guestRequest) handleThumbnail() error {
	path, err := v.requestedPath()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(v.R.Context(), imageGenerationTimeout)
	defer cancel()
	var jpeg []byte
	err = v.limits.browseSlots.Do(ctx, func() (err error) {
		if jpeg, err = v.library.GeneratedThumbnail(ctx, v.linkVisit.SpaceFS(), path); err == nil {
			jpeg, err = redact.RedactBytes(jpeg) // remove private metadata, regardless of which box generated the thumbnail
		}
		return err
	})
	switch {
	case errors.Is(err, space.ErrNotFound):
		return err
	case err != nil:
		return v.writeImage("image/svg+xml", photosui.PlaceholderIcon(path), false)
	}
	return v.writeImage("image/jpeg", jpeg, true)
}

// fullScreenImage returns the full-screen JPEG of the photo at path, with private metadata such as
// the location removed.
func (v *guestRequest) fullScreenImage(path string) (jpeg []byte, err error) {
	ctx, cancel := context.WithTimeout(v.R.Context(), imageGenerationTimeout)
	defer cancel()
	err = v.limits.cpuSlots.Do(ctx, func() (err error) {
		if jpeg, err = v.library.FullScreenImage(ctx, v.linkVisit.SpaceFS(), path); err == nil {
			jpeg, err = redact.RedactBytes(jpeg)
		}
		return err
	})
	return jpeg, err
}

// handleFullScreenImage serves the full-screen image of a photo. If there is no such image, it
// serves the original if browsers support its format, and the thumbnail otherwise.
func (v *guestRequest) handleFullScreenImage() error {
	path, err := v.requestedPath()
	if err != nil {
		return err
	}
	jpeg, err := v.fullScreenImage(path)
	switch k, _ := filetype.FromName(path); {
	case err == nil:
		return v.writeImage("image/jpeg", jpeg, true)
	case errors.Is(err, photos.ErrNoThumbnail) && k.Category == filetype.Image && k.CanDisplayInline():
		return v.handleDownload()
	}
	return v.handleThumbnail()
}

// writeImage writes an image response. If final is true, the image is not a temporary placeholder
// and browsers may cache it. They may do so only briefly, because the share link may be revoked.
func (v *guestRequest) writeImage(contentType string, b []byte, final bool) error {
	h := v.W.Header()
	h.Set("Content-Type", contentType)
	h.Set("Content-Length", strconv.Itoa(len(b)))
	if final {
		h.Set("Cache-Control", "private, max-age=600")
	}
	v.W.Write(b) // ignore the error: the browser may have disconnected
	return nil
}

// openDownload opens a file for download. If the location data cannot be removed from a photo, it
// returns a JPEG that the box has rendered instead, provided that the box can render one.
func (v *guestRequest) openDownload(path string) (*sharelink.Download, error) {
	file, err := v.linkVisit.OpenDownload(v.R.Context(), path)
	typeByName, _ := filetype.FromName(path)
	if !errors.Is(err, sharelink.ErrCannotRedactLocation) || typeByName.Category != filetype.Image {
		return file, err
	}
	jpeg, renderErr := v.fullScreenImage(path)
	if renderErr != nil {
		return nil, err
	}
	_, name := space.Split(path)
	k, _ := filetype.FromName(".jpg")
	if typeByName.MediaType != k.MediaType {
		name += k.Extension
	}
	r := bytes.NewReader(jpeg)
	return &sharelink.Download{SectionReader: io.NewSectionReader(r, 0, r.Size()), Closer: io.NopCloser(r), Info: space.Info{Name: name, ModTime: v.Now()}, FileType: k}, nil
}

// handleDownload serves a file or a byte range of it. It never declares a content type that a
// browser could execute.
func (v *guestRequest) handleDownload() error {
	path, err := v.requestedPath()
	if err != nil {
		return err
	}
	return v.limits.LargeFileSlots.Do(v.R.Context(), func() error {
		file, err := v.openDownload(path)
		if err != nil {
			return err
		}
		defer file.Close()
		contentType, dispositionType := "application/octet-stream", "attachment"
		if file.FileType.CanDisplayInline() && file.FileType.Category != filetype.Text {
			if contentType = file.FileType.MediaType; !v.R.URL.Query().Has("save") {
				dispositionType = "inline"
			}
		}
		h := v.W.Header()
		h.Set("Content-Type", contentType)
		h.Set("Content-Disposition", contentDisposition(dispositionType, file.FileType.NameWithExtension(file.Info.Name)))
		h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; sandbox")
		if h.Set("Cache-Control", "private, no-cache"); file.ETag != "" {
			h.Set("ETag", file.ETag)
		}
		download.ServeContent(v.W, v.R, time.Time{}, file)
		return nil
	})
}

func contentDisposition(dispositionType, name string) string {
	return dispositionType + "; filename*=UTF-8''" + strings.ReplaceAll(url.PathEscape(collation.DisplayName(name)), "'", "%27")
}
