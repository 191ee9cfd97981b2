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

// patience is how long a picture may take to be made.
const patience = time.Minute

// print answers with the small picture of a photo. Whatever is in the way, a row has no broken pictures.
func (v *view) print() error {
	ctx, end := context.WithTimeout(v.R.Context(), patience)
	defer end()
	jpeg, final, err := v.Library.Print(ctx, v.fs, v.path)
	switch {
	case errors.Is(err, space.ErrNotFound):
		return err
	case err != nil:
		return v.send("image/svg+xml", icon(v.path), false)
	}
	return v.send("image/jpeg", jpeg, final)
}

// screen answers with the large picture of a photo. Without one it leads to the photo itself,
// if browsers know its kind, or has the small one.
func (v *view) screen() error {
	ctx, end := context.WithTimeout(v.R.Context(), patience)
	defer end()
	jpeg, err := v.Library.Screen(ctx, v.fs, v.path)
	switch {
	case err == nil:
		return v.send("image/jpeg", jpeg, true)
	case errors.Is(err, photos.ErrNone) && v.shown():
		v.Redirect(v.urlOf("/get", v.path))
		return nil
	}
	return v.print()
}

// shown reports whether the bytes begin as a picture that browsers show.
func (v *view) shown() bool {
	k, err := v.kindOfBytes()
	return err == nil && k.Class == filetype.Picture && k.Shown()
}

// blank reports whether neither a box nor a browser can show a photo. One that was not tried yet
// is so if its name promises a common picture and its bytes are none.
func (v *view) blank(ph photos.Photo) bool {
	if named, _ := filetype.OfName(ph.Path); ph.Film || ph.Printed || !ph.None && !named.Shown() {
		return false
	}
	k, err := v.kindOfBytes()
	return err == nil && (k.Class != filetype.Picture || ph.None && !k.Shown())
}

func (v *view) kindOfBytes() (filetype.Kind, error) {
	file, err := v.fs.Open(v.R.Context(), v.path)
	if err != nil {
		return filetype.Kind{}, err
	}
	defer file.Close()
	head, err := io.ReadAll(io.LimitReader(file, filetype.HeadSize))
	return filetype.Of("", head), err
}

// send answers with a picture. A final one is kept by the browser, if its address names a version.
func (v *view) send(media string, picture []byte, final bool) error {
	h := v.W.Header()
	h.Set("Content-Type", media)
	h.Set("Content-Length", strconv.Itoa(len(picture)))
	if h.Set("Cache-Control", "no-store"); final && v.R.URL.Query().Has("v") {
		h.Set("Cache-Control", "private, max-age=31536000, immutable")
	}
	v.W.Write(picture) // the browser may have left
	return nil
}

// icon is the drawing for what has no picture, in a grey that suits day and night.
func icon(path string) []byte {
	mark := `<path d="m141 137 13-16 9 10 6-7 10 13z" fill="#9c8d7e"/><circle cx="169" cy="111" r="4.500" fill="#9c8d7e"/>`
	if _, name := space.Split(path); photometa.KindOf(name) == photometa.Film {
		mark = `<path d="M153 108v24l20-12z" fill="#9c8d7e"/>`
	}
	return []byte(`<svg xmlns="http://www.w3.org/2000/svg" width="320" height="240" viewBox="0 0 320 240">` +
		`<rect x="130" y="95" width="60" height="50" rx="8" fill="none" stroke="#9c8d7e" stroke-width="4"/>` + mark + `</svg>`)
}

// offer takes a print that a browser drew.
func (v *view) offer() error {
	err := v.Library.Offer(v.R.Context(), v.fs, v.path, v.R.Body)
	switch {
	case errors.Is(err, photos.ErrOffer), errors.Is(err, photos.ErrNone):
		v.W.WriteHeader(http.StatusUnprocessableEntity)
	case err != nil:
		return err
	default:
		v.W.WriteHeader(http.StatusNoContent)
	}
	return nil
}

// drawn is offer for what was just uploaded: its sender does not know where it went.
func (v *view) drawn() error {
	info, err := v.Files.Arrived(v.Request, v.R.PathValue("id"))
	if err != nil {
		return err
	}
	v.path = info.Path
	return v.offer()
}
