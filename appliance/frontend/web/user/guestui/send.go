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

// patience is how long a picture may take to be made.
const patience = time.Minute

// print answers with the small picture of a photo. Whatever is in the way, a row has no broken pictures.
func (v *visit) print() error {
	path, err := v.path()
	if err != nil {
		return err
	}
	ctx, end := context.WithTimeout(v.R.Context(), patience)
	defer end()
	var jpeg []byte
	err = v.share.looks.Do(ctx, func() (err error) {
		if jpeg, err = v.library.FinalPrint(ctx, v.at.Files(), path); err == nil {
			jpeg, err = redact.Bytes(jpeg) // whichever box has made it
		}
		return err
	})
	switch {
	case errors.Is(err, space.ErrNotFound):
		return err
	case err != nil:
		return v.picture("image/svg+xml", photosui.Icon(path), false)
	}
	return v.picture("image/jpeg", jpeg, true)
}

// large makes the picture for a whole screen.
func (v *visit) large(path string) (jpeg []byte, err error) {
	ctx, end := context.WithTimeout(v.R.Context(), patience)
	defer end()
	err = v.share.makes.Do(ctx, func() (err error) {
		if jpeg, err = v.library.Screen(ctx, v.at.Files(), path); err == nil {
			jpeg, err = redact.Bytes(jpeg)
		}
		return err
	})
	return jpeg, err
}

// screen answers with the large picture of a photo. Without one it has the photo itself, if browsers know its kind, or the small one.
func (v *visit) screen() error {
	path, err := v.path()
	if err != nil {
		return err
	}
	jpeg, err := v.large(path)
	switch k, _ := filetype.OfName(path); {
	case err == nil:
		return v.picture("image/jpeg", jpeg, true)
	case errors.Is(err, photos.ErrNone) && k.Class == filetype.Picture && k.Shown():
		return v.get()
	}
	return v.print()
}

// picture answers with one. Browsers keep none for long: the link may be ended.
func (v *visit) picture(media string, b []byte, final bool) error {
	h := v.W.Header()
	h.Set("Content-Type", media)
	h.Set("Content-Length", strconv.Itoa(len(b)))
	if final {
		h.Set("Cache-Control", "private, max-age=600")
	}
	v.W.Write(b) // the browser may have left
	return nil
}

// out opens a file. For a photo of which the place cannot be taken out it is a picture that the box has made, if it can.
func (v *visit) out(path string) (*sharelink.Out, error) {
	out, err := v.at.Out(v.R.Context(), path)
	named, _ := filetype.OfName(path)
	if !errors.Is(err, sharelink.ErrPlace) || named.Class != filetype.Picture {
		return out, err
	}
	jpeg, made := v.large(path)
	if made != nil {
		return nil, err
	}
	_, name := space.Split(path)
	k, _ := filetype.OfName(".jpg")
	if named.Media != k.Media {
		name += k.Ending
	}
	r := bytes.NewReader(jpeg)
	return &sharelink.Out{SectionReader: io.NewSectionReader(r, 0, r.Size()), Closer: io.NopCloser(r), Info: space.Info{Name: name, ModTime: v.Now()}, Kind: k}, nil
}

// get sends a file, or a part of it. Browsers are told of no kind that they could run.
func (v *visit) get() error {
	path, err := v.path()
	if err != nil {
		return err
	}
	return v.share.Files.Do(v.R.Context(), func() error {
		out, err := v.out(path)
		if err != nil {
			return err
		}
		defer out.Close()
		media, how := "application/octet-stream", "attachment"
		if out.Kind.Shown() && out.Kind.Class != filetype.Text {
			if media = out.Kind.Media; !v.R.URL.Query().Has("save") {
				how = "inline"
			}
		}
		h := v.W.Header()
		h.Set("Content-Type", media)
		h.Set("Content-Disposition", disposition(how, out.Kind.Called(out.Info.Name)))
		h.Set("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; sandbox")
		if h.Set("Cache-Control", "private, no-cache"); out.Tag != "" {
			h.Set("ETag", out.Tag)
		}
		download.Content(v.W, v.R, time.Time{}, out)
		return nil
	})
}

func disposition(how, name string) string {
	return how + "; filename*=UTF-8''" + strings.ReplaceAll(url.PathEscape(collation.Shown(name)), "'", "%27")
}
