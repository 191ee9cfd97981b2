package web

import (
	"context"
	"errors"
	"net/url"
	"path"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/web/recent"
	"redhen/appliance/frontend/web/user/albumsui"
	"redhen/appliance/frontend/web/user/filesui"
	"redhen/appliance/frontend/web/user/photosui"
	"redhen/appliance/media/filetype"
	"redhen/provision/text/collation"
)

// How long things are waited for: by the page, which has the calm line to show, and by its script.
const (
	pageWaits = 200 * time.Millisecond
	lookWaits = 3 * time.Second
)

// How many photos Home shows.
const (
	newestPhotos = 24
	photosOfWeek = 8
)

// things is what Home shows of a person's own, and what others show them.
type things struct {
	photosui.Glance
	Wait  string // why there is nothing yet
	Lost  bool   // and nothing can be added
	Files []fileLine
	Eggs  *clutch
	Offer bool // of the card for the fridge
	Shown albumsui.Shown
	Sites []filesui.SiteLink
}

type fileLine struct{ Name, URL, Kind, Where, When string }

func (q *request) things(patience time.Duration) things {
	t := q.ownThings(patience)
	if q.albums != nil {
		t.Shown = q.albums.Shown(q.Request)
	}
	if q.sites != nil {
		t.Sites = q.sites.Shown(q.Request)
	}
	return t
}

// orphans asks a keeper about albums that have nobody left.
func (q *request) orphans() []deed {
	if q.albums == nil {
		return nil
	}
	if ask, ok := q.albums.Question(q.Request); ok {
		return []deed{{Key: "orphans", Head: ask.Head, Text: ask.Text, Path: ask.Path, Button: q.Say("deed.answer")}}
	}
	return nil
}

func (q *request) ownThings(patience time.Duration) (t things) {
	if why := q.ownIsLost(); why != nil { // what was seen last is remembered, and would be shown
		return q.noThings(why)
	}
	ctx, end := context.WithTimeout(q.R.Context(), patience)
	defer end()
	fs, err := q.cfg.Spaces.Space(ctx, q.Who.Account, q.Who.Name)
	if err != nil {
		return q.noThings(err)
	}
	if t.Glance, err = q.newPhotos.Of(ctx, fs, q.lookAtPhotos()); err != nil {
		return q.noThings(err)
	}
	files, err := q.newFiles.Of(ctx, fs, recent.LookAtFiles)
	switch {
	case err != nil && t.Count == 0:
		return q.noThings(err)
	case err != nil:
		return t
	}
	for _, info := range files.Newest {
		t.Files = append(t.Files, q.fileLine(info))
	}
	b := q.beginning(t)
	b.Connected = files.Top.Props[space.AppProp] != nil
	t.Eggs = b.eggs(q.Words)
	t.Offer = t.Eggs == nil && b.Friend && !b.Unkept && files.Top.Props[offeredProp] == nil
	return t
}

// lookAtPhotos goes on when the request has ended, and so has a copy of it that cannot answer.
func (q *request) lookAtPhotos() recent.Look[photosui.Glance] {
	later, pages := *q.Request, q.gallery
	later.W, later.R = nil, q.R.WithContext(q.R.Context())
	return func(ctx context.Context, _ *space.FS) (photosui.Glance, error) {
		later.R = later.R.WithContext(ctx)
		return pages.Glance(&later, newestPhotos, photosOfWeek)
	}
}

func (q *request) beginning(t things) beginning {
	b := beginning{Photos: t.Count, Files: len(t.Files) > 0, Keeper: q.IsKeeper(), Friend: len(q.cfg.Circle.Roster().Houses()) > 1}
	if own, err := q.cfg.Circle.Account(q.Who.Name); err == nil {
		b.Age = q.cfg.Now().Sub(timeOf(own.Created))
	}
	if r, ok := q.report(); ok {
		own, _ := r.Space(q.Who.Name)
		b.Spread, b.Unkept = r.Spread(q.Who.Name), q.isOut() || len(own.Going) > 0 || own.Last != ""
	}
	return b
}

// ownIsLost says why no house of the circle has the files of whoever looks; nil if one has.
func (q *request) ownIsLost() error {
	r, _ := q.report() // an empty one has no spaces
	switch s, _ := r.Space(q.Who.Name); {
	case len(s.With) > 0:
		return space.ErrOtherSide
	case s.Lost:
		return space.ErrLost
	}
	return nil
}

func (q *request) noThings(why error) things {
	if errors.Is(why, context.DeadlineExceeded) {
		return things{Wait: q.Say("home.coming")}
	}
	if errors.Is(why, space.ErrOtherSide) {
		return things{Wait: q.Say("behind.home")}
	}
	if errors.Is(why, space.ErrLost) {
		return things{Wait: q.Say("going.home"), Lost: true}
	}
	return things{Wait: q.Say("home.away")}
}

func (q *request) fileLine(info space.Info) fileLine {
	k, _ := filetype.OfName(info.Name)
	at := url.URL{Path: path.Join("/files", q.Who.Name, info.Path)}
	dir, _ := space.Split(info.Path)
	_, folder := space.Split(dir)
	changed := info.ModTime
	if changed.IsZero() {
		changed = info.Created
	}
	return fileLine{collation.Shown(info.Name), at.EscapedPath(), string(k.Class), collation.Shown(folder), q.When(changed)}
}
