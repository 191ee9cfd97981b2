package filesui

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
)

const (
	thumbSide    = 128              // of a small picture in a list, in pixels
	thumbTimeout = 15 * time.Second // how long one may take to be made
)

// thumbnail answers with the small picture of a file. Whatever is in the way, there is an icon:
// a list has no broken pictures.
func (q *request) thumbnail() error {
	p, err := q.place()
	if err != nil {
		return err
	}
	ctx, end := context.WithTimeout(q.R.Context(), thumbTimeout)
	defer end()
	q.R = q.R.WithContext(ctx)
	file, err := p.open()
	if err != nil {
		return err
	}
	defer file.Close()
	h := q.W.Header()
	h.Set("Cache-Control", "private, max-age=2592000, immutable") // its address names the version
	h.Set("Content-Type", "image/jpeg")
	b, err := q.cfg.Previews.Of(ctx, file, thumbnail.Size{Width: thumbSide, Height: thumbSide, Crop: true})
	if err != nil {
		class, final := classOf(file, errors.Is(err, thumbnail.ErrNone))
		if !final { // it may be there later
			h.Set("Cache-Control", "no-store")
		}
		h.Set("Content-Type", "image/svg+xml")
		if b, err = q.icon(class); err != nil {
			return err
		}
	}
	q.W.WriteHeader(http.StatusOK)
	q.W.Write(b) // the browser may have left
	return nil
}

// icon is the drawing of a class as a picture of its own, where it covers that in the list.
func (q *request) icon(c filetype.Class) ([]byte, error) {
	drawn, err := q.Part("files", "icon-kind", string(c))
	const head = `<svg xmlns="http://www.w3.org/2000/svg" viewBox="-1.4 -1.4 34.8 34.8"><style>` +
		`:root{color:#2b211b;--card:#fffdf8;--roof:#b0432a;--soft:#6b5f55}@media(prefers-color-scheme:dark){:root{color:#f4eade;--card:#261f1a;--roof:#c65a40;--soft:#b9aa9b}}` +
		`path,circle{stroke:currentColor;stroke-width:1.3;stroke-linejoin:round;stroke-linecap:round}.sheet{fill:var(--card)}.mark{fill:var(--roof);stroke:none}.line{fill:none;stroke:var(--soft)}</style>`
	_, shapes, _ := strings.Cut(drawn, ">")
	return []byte(head + shapes), err
}

// classOf tells which icon stands for a file: by its bytes if it will never have a picture,
// which is final, else by its name.
func classOf(file *space.File, never bool) (c filetype.Class, final bool) {
	if never {
		if is, err := file.Kind(); err == nil {
			return is.Class, true
		}
	}
	named, _ := filetype.OfName(file.Info().Name)
	return named.Class, false
}
