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
	// maxPicture bounds a photo as it comes, in bytes. It is held in memory: with its place it is stored nowhere.
	maxPicture = 40_000_000
	// picturesAtOnce bounds how many are.
	picturesAtOnce = 2
	// pictureSide is the longest side of a picture on a page, in pixels.
	pictureSide = 1600
	// picturesIn is their folder.
	picturesIn = "pictures"
)

// picture is a photo as a page gets it: small, upright, and without what the camera noted.
type picture struct {
	// file is its path in the site. It follows from the bytes, so that one which is sent twice is there once.
	file string
	jpeg *bytes.Reader
}

// shrink makes that of a file of a form; preview.ErrNone when it is no picture, or too large.
func (q *request) shrink(part *multipart.Part) (picture, error) {
	select {
	case q.photos <- struct{}{}:
		defer func() { <-q.photos }()
	case <-q.R.Context().Done():
		return picture{}, q.R.Context().Err()
	}
	if err := budget.Reserve(q.R.Context(), 3*maxPicture); err != nil {
		return picture{}, err
	}
	data, err := io.ReadAll(io.LimitReader(part, maxPicture+1))
	if err != nil || len(data) > maxPicture {
		return picture{}, thumbnail.ErrNone
	}
	jpeg, err := q.Previews.OfBytes(q.R.Context(), part.FileName(), data, thumbnail.Size{Width: pictureSide, Height: pictureSide})
	sum := sha256.Sum256(jpeg)
	return picture{fmt.Sprintf("%s/%x.jpg", picturesIn, sum[:6]), bytes.NewReader(jpeg)}, err
}

// painted is a line of a starter that stands in for a picture.
var painted = regexp.MustCompile(`^!\[[^]]*]\(picture(-\d)?\.svg\)\s*$`)

// into returns the text of a page with the picture in it, below a line that counts from 1. For any other number, and
// for the last, it takes the place of a starter's picture, or comes at the end, which in HTML is that of the body.
func (p picture) into(text, file string, line int, alt string) string {
	from := strings.Repeat("../", strings.Count(file, "/")) + p.file
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	mark, end := "!["+alt+"]("+from+")", len(lines)
	if !isMarkdown(file) {
		mark = `<img src="` + from + `" alt="` + alt + `" style="max-width: 100%">`
		for i, l := range lines {
			if at := closing(l); at >= 0 && (line < 1 || line > i) {
				lines[i] = l[:at] + mark + "\n" + l[at:]
				return strings.Join(lines, "\n") + "\n"
			}
		}
	}
	if line < 1 || line >= end {
		if i := slices.IndexFunc(lines, painted.MatchString); i >= 0 {
			lines[i] = mark
			return strings.Join(lines, "\n") + "\n"
		}
		line = end
	}
	added := []string{mark}
	if strings.TrimSpace(lines[line-1]) != "" {
		added = []string{"", mark}
	}
	if line < end && strings.TrimSpace(lines[line]) != "" {
		added = append(added, "")
	}
	return strings.Join(slices.Insert(lines, line, added...), "\n") + "\n"
}

// closing is where in a line of HTML what people read ends, or -1.
func closing(line string) int {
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
