package nextcloud

import (
	"bytes"
	"cmp"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
)

// thumbnails is where Android asks: …/WIDTH/HEIGHT/PATH.
const thumbnails = "/apps/files/api/v1/thumbnail"

// preview answers with a small picture of a file; 404 has the app draw its own icon.
func (q *request) preview() error {
	files, p, size, err := q.wantedPreview()
	if err != nil {
		return err
	}
	file, err := files.Open(q.r.Context(), p)
	if errors.Is(err, space.ErrIsDirectory) {
		return errUnknown
	}
	if err != nil {
		return err
	}
	defer file.Close()
	jpeg, err := q.cfg.Previews.Of(q.r.Context(), file, size)
	if errors.Is(err, thumbnail.ErrNone) {
		return errUnknown
	}
	if err != nil {
		return err
	}
	head := q.w.Header()
	head.Set("Content-Type", "image/jpeg")
	head.Set("Cache-Control", "private, no-cache")
	head.Set("ETag", file.Info().ETag())
	http.ServeContent(q.w, q.r, "", time.Time{}, bytes.NewReader(jpeg))
	return nil
}

func (q *request) wantedPreview() (_ *space.FS, p string, size thumbnail.Size, err error) {
	if rest, ok := strings.CutPrefix(q.path, "/index.php"+thumbnails+"/"); ok {
		width, rest, _ := strings.Cut(rest, "/")
		height, p, _ := strings.Cut(rest, "/")
		in, p, err := q.place(p)
		return in.Files, p, thumbnail.Size{Width: pixels(width), Height: pixels(height), Crop: true}, err
	}
	query := q.r.URL.Query()
	whole := query.Get("a") == "1" || query.Get("a") == "true"
	size = thumbnail.Size{Width: pixels(query.Get("x")), Height: pixels(query.Get("y")), Crop: !whole}
	if query.Has("file") {
		in, p, err := q.place(query.Get("file"))
		return in.Files, p, size, err
	}
	files, info, err := q.tree.ByID(q.r.Context(), query.Get("fileId"))
	return files, info.Path, size, err
}

// pixels reads a side of a picture.
func pixels(s string) int {
	n, _ := strconv.Atoi(s) // zero when it is none
	return cmp.Or(max(n, 0), 256)
}
