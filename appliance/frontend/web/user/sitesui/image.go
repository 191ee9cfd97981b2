package sitesui

import (
	"redhen/appliance/files/budget"

	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"mime/multipart"
	"path"
	"regexp"
	"slices"
	"strings"

	"redhen/appliance/feature/thumbnail"
)

const (
	// maxImageBytes bounds a photo as it comes, in bytes. It is held in memory: with its place it is stored nowhere.
	maxImageBytes = 40_000_000
	// maxConcurrentImages bounds how many are.
	maxConcurrentImages = 2
	// maxImageDimension is the longest side of a picture on a page, in pixels.
	maxImageDimension = 1600
	// imageFolder is their folder.
	imageFolder = "pictures"
)

// pageImage is a photo as a page gets it: small, upright, and without what the camera noted.
type pageImage struct {
	// sitePath is its path in the site. It follows from the bytes, so that one which is sent twice is there once.
	sitePath string
	jpeg     *bytes.Reader
}

// prepareImage makes that of a file of a form; preview.ErrNone when it is no picture, or too large.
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
	sum := sha256.Sum256(jpeg)
	return pageImage{fmt.Sprintf("%s/%x.jpg", imageFolder, sum[:6]), bytes.NewReader(jpeg)}, err
}

// placeholderImagePattern is a line of a starter that stands in for a picture.
var placeholderImagePattern = regexp.MustCompile(`^!\[[^]]*]\(picture(-\d)?\.svg\)\s*$`)

// insertInto returns the text of a page with the picture in it, below a line that counts from 1. For any other number, and
// for the last, it takes the place of a starter's picture, or comes at the end, which in HTML is that of the body.
func (p pageImage) insertInto(text, file string, line int, alt string) string {
	relativePath := strings.Repeat("../", strings.Count(file, "/")) + p.sitePath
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

// contentEndOffset is where in a line of HTML what people read ends, or -1.
func contentEndOffset(line string) int {
	for at := range line {
		if rest := line[at:]; len(rest) >= 7 && (strings.EqualFold(rest[:7], "</main>") || strings.EqualFold(rest[:7], "</body>")) {
			return at
		}
	}
	return -1
}

func isMarkdown(file string) bool { return strings.EqualFold(path.Ext(file), ".md") }

// isPage reports whether visitors read a file as a page.
func isPage(file string) bool {
	return slices.Contains([]string{".md", ".html", ".htm"}, strings.ToLower(path.Ext(file)))
}
