package photosui

import (
	"slices"

	"redhen/appliance/feature/photos"
	"redhen/appliance/frontend/page"
)

// maxExtra bounds the copies on one page.
const maxExtra = 200

// twinsBody is the photos that lie in more than one place.
type twinsBody struct {
	Count  int
	Groups []twins
	More   bool // than are shown
}

// twins is one photo and its copies.
type twins struct {
	Shot
	Stays string
	Extra []extra
}

type extra struct{ Path, Shown string }

func (v *view) duplicates() error {
	o, err := v.order()
	if err != nil {
		return err
	}
	groups, _ := o.Duplicates()
	b, room := twinsBody{Count: len(groups)}, maxExtra
	for _, g := range groups {
		shown := min(room, len(g.Paths)-1)
		if b.More = b.More || shown < len(g.Paths)-1; shown == 0 {
			break
		}
		i, _ := o.Index(g.Paths[0]) // it has each of its groups
		ph := o.At(i)
		t := twins{Shot: v.shot(ph, v.Words.LongDate(ph.Taken)), Stays: v.shownPath(g.Paths[0])}
		for _, path := range g.Paths[1 : 1+shown] {
			t.Extra = append(t.Extra, extra{path, v.shownPath(path)})
		}
		b.Groups, room = append(b.Groups, t), room-shown
	}
	return v.Show("duplicates", page.Page{Title: v.Say("twins.title"), Tab: "home", Body: b, Style: "gallery.css"})
}

// removeExtra removes those of the paths that are extra copies now, whatever they were when
// the page was shown: one of each stays, and has the heart that a copy had.
func (v *view) removeExtra(o *photos.Order, paths []string, back string) error {
	var extras []string
	groups, _ := o.Duplicates()
	for _, g := range groups {
		for _, path := range g.Paths[1:] {
			if !slices.Contains(paths, path) {
				continue
			}
			if i, ok := o.Index(path); ok && o.At(i).Favourite && slices.Contains(o.Starred(path), path) {
				if err := v.Library.SetFavourite(v.R.Context(), v.fs, g.Paths[0], true); err != nil {
					return err
				}
			}
			extras = append(extras, path)
		}
	}
	var r removal
	r.all(v, extras)
	v.Tell(back, r.note(v, v.Say("twins.removed", "n", len(r.nodes)), len(r.nodes), back))
	return nil
}
