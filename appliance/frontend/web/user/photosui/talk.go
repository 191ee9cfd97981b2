package photosui

import (
	"errors"
	"net/url"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// talk is the hearts and comments of a photo in an album.
type talk struct {
	URL, Live string
	Words     string // the caption
	Hearts    string // who gave one
	Comments  []comment
	Last      *comment
	Away      bool // they cannot be read just now
	mine      bool // the person gave a heart

	// The form.
	Open  bool
	Typed string
	Begun int64 // Unix milliseconds
	Most  int
}

type comment struct {
	album.Comment
	Name, When string
}

// refused is a comment that was not taken: it is in the form again.
type refused string

// company adds to the page of a photo what has to do with other people.
func (v *view) company(ph photos.Photo, b *photoBody) error {
	info, err := v.fs.Stat(v.R.Context(), ph.Path)
	if err != nil {
		return err
	}
	b.Words, b.Fixed = string(info.Props[album.CaptionProp]), !v.fs.MayChange(info.Author)
	picked := "?photos&space=" + url.QueryEscape(v.space) + "&pick=" + url.QueryEscape(ph.Path)
	if v.album == nil {
		if v.Albums != nil {
			b.Show = "/albums/show" + picked
		}
		return nil
	}
	b.Talk, b.Keep = v.talk(info), "/albums/keep"+picked
	b.Favourite, b.From = b.Talk.mine, v.sender(info)
	typed, _ := page.Take[refused](v.Shelf, v.Who.Account, v.R.URL.Query().Get("talk"))
	b.Talk.Open, b.Talk.Typed, b.Talk.Begun, b.Talk.Most = v.R.URL.Query().Has("talk"), string(typed), v.Now().UnixMilli(), album.MaxComment
	return nil
}

// sender names who put a file into the album: a guest, or one of its people.
func (v *view) sender(info space.Info) string {
	if guest := sharelink.GuestName(string(info.Props[sharelink.FromProp])); guest != "" {
		return v.Say("album.from.guest", "name", guest)
	}
	people, _ := v.Albums.People() // without them it names nobody
	if name := people.Names[info.Author]; name != "" {
		return v.Say("album.from", "name", name)
	}
	return ""
}

// talk reads what was said. The photo is shown whether or not that can be.
func (v *view) talk(photo space.Info) *talk {
	t := &talk{URL: v.urlOf("/photo", photo.Path), Live: v.urlOf("/live/photo", photo.Path), Words: string(photo.Props[album.CaptionProp])}
	people, errPeople := v.Albums.People()
	about, err := v.Talk.About(v.R.Context(), v.Who.Account, v.space, photo.Path)
	var said album.Said
	if err == nil {
		said, err = about.Said(v.R.Context())
	}
	t.Away, t.mine = err != nil || errPeople != nil, slices.Contains(said.Hearts, v.Who.Account)
	var names []string
	for _, who := range said.Hearts {
		names = append(names, people.Names[who])
	}
	if len(names) > 0 {
		t.Hearts = v.Say("talk.hearts", "n", len(names), "names", v.Words.List(names))
	}
	for _, c := range said.Comments {
		t.Last = &comment{c, people.Names[c.Author], v.When(c.At)}
		t.Comments = append(t.Comments, *t.Last)
	}
	return t
}

func (v *view) liveTalk() error {
	if v.album == nil {
		return space.ErrNotFound
	}
	return v.KeepUpToDate(func() (string, <-chan struct{}, error) {
		changed := v.fs.Changed()
		if _, err := v.Files.Album(v.Request, v.space); err != nil { // a stream outlasts a right
			return "", nil, err
		}
		info, err := v.fs.Stat(v.R.Context(), v.path)
		if err != nil {
			return "", nil, err
		}
		html, err := v.Part("photo", "talk", v.talk(info))
		return html, changed, err
	})
}

// speak takes a heart or a comment, or takes one back.
func (v *view) speak(ph photos.Photo, f *page.Form) error {
	ctx, here := v.R.Context(), v.urlOf("/photo", ph.Path)
	about, err := v.Talk.About(ctx, v.Who.Account, v.space, ph.Path)
	if err != nil {
		return err
	}
	switch f.Get("what") {
	case "like":
		err = about.Heart(ctx, f.Get("on") == "yes")
	case "unsay":
		here, err = here+"?talk=", about.Unsay(ctx, f.Get("said"))
	default:
		if here, err = here+"?talk=", about.Say(ctx, f.Get("comment"), v.begun(f)); err != nil {
			here += v.Shelf.Put(v.Who.Account, refused(f.Get("comment")), time.Hour)
		}
	}
	switch {
	case err == nil:
		v.Redirect(here)
	case errors.Is(err, album.ErrComment):
		v.Tell(here, page.Note{Bad: true, Text: v.Say("talk.long", "most", v.Words.Number(album.MaxComment))})
	case errors.Is(err, album.ErrHourly):
		v.Tell(here, page.Note{Bad: true, Text: v.Say("talk.many", "most", album.MaxHourly)})
	default:
		v.Tell(here, page.Note{Bad: true, Text: space.ExplainIn(v.Words, err).String()})
	}
	return nil
}

// begun is when a form was given out, now if it does not say.
func (v *view) begun(f *page.Form) time.Time {
	ms, err := strconv.ParseInt(f.Get("begun"), 10, 64)
	if at := time.UnixMilli(ms); err == nil && space.CanKeep(at) {
		return at
	}
	return v.Now()
}
