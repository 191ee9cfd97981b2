package sitesui

import (
	"redhen/appliance/files/budget"

	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/files/thumbnail"
	"redhen/appliance/frontend/page"
)

const (
	// maxImageBytes is the maximum size of an uploaded photo, in bytes. The photo is held in memory
	// so that it is never stored with its location data.
	maxImageBytes = 40_000_000
	// maxConcurrentImages is the maximum number of photos that are held in memory at once.
	maxConcurrentImages = 2
	// maxImageDimension is the maximum width and height of an image on a page, in pixels.
	maxImageDimension = 1600
	// imageFolder is the folder of a site in which the photos that editors add to pages are stored.
	imageFolder = "pictures"
)

// pageImage is a photo prepared for a page: downscaled, rotated upright, and stripped of camera
// metadata.
type pageImage struct {
	// sitePath is the path of the image in the site. The path is derived from the content, so an
	// image that is uploaded twice is stored once.
	sitePath string
	jpeg     *bytes.Reader
}

func newPageImage(jpeg []byte) pageImage {
	sum := sha256.Sum256(jpeg)
	return pageImage{fmt.Sprintf("%s/%x.jpg", imageFolder, sum[:6]), bytes.NewReader(jpeg)}
}

// prepareImage converts an uploaded file into a pageImage. It returns [thumbnail.ErrNoThumbnail] if
// the file is not an image or is too large.
func (q *request) prepareImage(part *multipart.Part) (pageImage, error) {
	select {
	case q.imageSem <- struct{}{}:
		defer func() { <-q.imageSem }()
	case <-q.R.Context().Done():
		return pageImage{}, q.R.Context().Err()
	}
	if err := budget.Reserve(q.R.Context(), 3*maxImageBytes); err != nil {
		return pageImage{}, err
	}
	data, err := io.ReadAll(io.LimitReader(part, maxImageBytes+1))
	if err != nil || len(data) > maxImageBytes {
		return pageImage{}, thumbnail.ErrNoThumbnail
	}
	jpeg, err := q.Thumbnailer.GenerateFromBytes(q.R.Context(), part.FileName(), data, thumbnail.Size{Width: maxImageDimension, Height: maxImageDimension})
	return newPageImage(jpeg), err
}

// storeImage converts an uploaded file and stores it in the site's unpublished draft.
func (s *siteRequest) storeImage(part *multipart.Part) (pageImage, error) {
	img, err := s.prepareImage(part)
	if err == nil {
		err = s.putImage(img)
	}
	return img, err
}

// putImage stores img in the site's unpublished draft, unless it is already there.
func (s *siteRequest) putImage(img pageImage) error {
	_, err := s.putDraftFile(img.sitePath, img.jpeg, space.PutOptions{IfNoneMatch: []string{"*"}})
	if errors.Is(err, space.ErrPrecondition) {
		return nil
	}
	return err
}

// handleUploadImage stores an image for the editor's script, which inserts it into the page that
// the "file" query parameter names. The image is an uploaded file, or the user's photo at the path
// in the field "photo". The response is a linkTarget, or else an error message.
func (s *siteRequest) handleUploadImage() error {
	file, err := cleanSitePath(s.R.URL.Query().Get("file"))
	if err != nil {
		return err
	}
	p, err := s.readFormFields(page.MaxFormBytes)
	if err != nil {
		return err
	}
	img, err := pageImage{}, thumbnail.ErrNoThumbnail
	photo, isFromLibrary := p.fields["photo"]
	if isFromLibrary {
		img, err = s.storeLibraryPhoto(photo)
	} else if p.firstFile != nil {
		img, err = s.storeImage(p.firstFile)
	}
	switch {
	case err != nil && isFromLibrary:
		s.writeJSON(http.StatusUnprocessableEntity, map[string]string{"error": s.Translator.WithoutLinks(s.libraryPhotoErrorText(err))})
	case errors.Is(err, thumbnail.ErrNoThumbnail):
		s.writeJSON(http.StatusUnprocessableEntity, map[string]string{"error": s.Translate("editor.picture.unreadable", "most", s.Translator.FormatBytes(maxImageBytes))})
	case err != nil:
		s.writeJSON(http.StatusUnprocessableEntity, map[string]string{"error": s.Translator.WithoutLinks(s.errorText(err))})
	default:
		s.writeJSON(http.StatusOK, s.newImageTarget(file, img.sitePath))
	}
	return nil
}

// placeholderImagePattern matches a Markdown line that shows the placeholder image of a starter
// template.
var placeholderImagePattern = regexp.MustCompile(`^!\[[^]]*]\(picture(-\d)?\.svg\)\s*$`)

// insertInto inserts the image into text, which is the content of the page at the path file, and
// returns the result. The image gets the alternative text alt and goes below the given line. Lines
// are numbered from 1.
//
// If line is out of range or is the last line, the image replaces a starter template's placeholder
// image, or else goes at the end. In HTML, the end is the closing main or body tag.
func (p pageImage) insertInto(text, file string, line int, alt string) string {
	relativePath := relativeURL(file, p.sitePath)
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	markup, end := "!["+alt+"]("+relativePath+")", len(lines)
	if !isMarkdown(file) {
		markup = `<img src="` + relativePath + `" alt="` + alt + `" style="max-width: 100%">`
		for i, l := range lines {
			if at := contentEndOffset(l); at >= 0 && (line < 1 || line > i) {
				lines[i] = l[:at] + markup + "\n" + l[at:]
				return strings.Join(lines, "\n") + "\n"
			}
		}
	}
	if line < 1 || line >= end {
		if i := slices.IndexFunc(lines, placeholderImagePattern.MatchString); i >= 0 {
			lines[i] = markup
			return strings.Join(lines, "\n") + "\n"
		}
		line = end
	}
	added := []string{markup}
	if strings.TrimSpace(lines[line-1]) != "" {
		added = []string{"", markup}
	}
	if line < end && strings.TrimSpace(lines[line]) != "" {
		added = append(added, "")
	}
	return strings.Join(slices.Insert(lines, line, added...), "\n") + "\n"
}

// contentEndOffset returns the offset of the first closing main or body tag in a line of HTML, or
// -1 if there is none.
func contentEndOffset(line string) int {
	for at := range line {
		if rest := line[at:]; len(rest) >= 7 && (strings.EqualFold(rest[:7], "</main>") || strings.EqualFold(rest[:7], "</body>")) {
			return at
		}
	}
	return -1
}

func isMarkdown(file string) bool { return strings.EqualFold(path.Ext(file), ".md") }

// isPage reports whether visitors see file as a page.
func isPage(file string) bool {
	return slices.Contains([]string{".md", ".html", ".htm"}, strings.ToLower(path.Ext(file)))
}
