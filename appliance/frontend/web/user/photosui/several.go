package photosui

import (
	"encoding/hex"
	"errors"
	"slices"
	"strconv"
	"strings"

	"redhen/appliance/feature/photos"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/catalog"
)

const (
	maxPicked  = 500  // photos that something is done to at once
	maxRemoved = 1500 // files of them: the form that brings them back names each
)

// several does one thing to the photos that were chosen.
func (v *view) several() error {
	f, err := v.Form()
	if err != nil {
		return err
	}
	back, paths := page.LocalPath(f.Get("back")), v.R.PostForm["pick"]
	if f.Get("what") == "undo" {
		return v.undo(f, back)
	}
	if len(paths) > maxPicked {
		return space.ErrTooMany
	}
	o, err := v.order()
	if err != nil {
		return err
	}
	switch list, what := picked(o, paths), f.Get("what"); {
	case len(list) == 0:
		v.Tell(back, page.Note{Bad: true, Text: v.Say("several.none")})
		return nil
	case what == "like" && v.album == nil:
		return v.like(list, back)
	case what == "zip":
		return v.zip(list)
	case what == "remove":
		return v.remove(o, list, back, back)
	case what == "extra":
		return v.removeExtra(o, paths, back)
	}
	return space.ErrNotFound
}

// picked returns each photo of some paths once; what is gone meanwhile is left out.
func picked(o *photos.Order, paths []string) (list []photos.Photo) {
	seen := map[int]bool{}
	for _, path := range paths {
		if i, ok := o.Index(path); ok && !seen[i] {
			seen[i], list = true, append(list, o.At(i))
		}
	}
	return list
}

// like gives all a heart, or takes them away when all have one.
func (v *view) like(list []photos.Photo, back string) error {
	on := slices.ContainsFunc(list, func(ph photos.Photo) bool { return !ph.Favourite })
	for _, ph := range list {
		if ph.Favourite == on {
			continue
		}
		if err := v.Library.SetFavourite(v.R.Context(), v.fs, ph.Path, on); err != nil {
			return err
		}
	}
	text := v.Say("photos.unliked", "n", len(list))
	if on {
		text = v.Say("photos.liked", "n", len(list))
	}
	v.Tell(back, page.Note{Text: text})
	return nil
}

// zip sends the originals, with their films and raw files. Those of one name are numbered.
func (v *view) zip(list []photos.Photo) error {
	var infos []space.Info
	taken := map[string]bool{}
	for _, ph := range list {
		for _, path := range []string{ph.Path, ph.Live, ph.Raw} {
			if path == "" {
				continue
			}
			info, err := v.fs.Stat(v.R.Context(), path)
			if err != nil {
				return err
			}
			for n, name := 2, info.Name; taken[strings.ToLower(info.Name)]; n++ {
				info.Name = space.Numbered(name, n)
			}
			taken[strings.ToLower(info.Name)], infos = true, append(infos, info)
		}
	}
	if len(infos) == 1 {
		v.Redirect(v.urlOf("/get", infos[0].Path) + "?save")
		return nil
	}
	name := v.Say("photos.title")
	if v.album != nil {
		name = v.album.Folder
	}
	return v.Files.Zip(v.Request, v.fs, name, infos)
}

// removal is what became of files that were to be removed.
type removal struct {
	nodes []string // of those that are
	lines []string // which are not, and why
}

// all removes files, side by side, and returns those that stay.
func (r *removal) all(v *view, paths []string) (stay map[string]bool) {
	answers, errs := space.Each(paths, func(path string) (a space.Answer, err error) {
		if a.Info, err = v.fs.Stat(v.R.Context(), path); err == nil {
			_, err = v.fs.Remove(v.R.Context(), path, space.WriteOptions{})
		}
		return a, err
	})
	stay = map[string]bool{}
	for i, path := range paths {
		stay[path] = !r.add(v, path, answers[i].Info, errs[i])
	}
	return stay
}

// add notes what became of a file, and reports whether it is gone.
func (r *removal) add(v *view, path string, info space.Info, err error) bool {
	switch {
	case err == nil:
		r.nodes = append(r.nodes, info.Node.String())
	case errors.Is(err, space.ErrReadOnly):
		r.lines = append(r.lines, v.Say("album.out.theirs", "name", v.shownPath(path)))
		return false
	case !errors.Is(err, space.ErrNotFound):
		r.lines = append(r.lines, v.Say("upload.failed", "name", v.shownPath(path), "why", space.ExplainIn(v.Words, err).String()))
		return false
	}
	return true
}

// note tells of it; its button brings back n photos and leads to a page.
func (r *removal) note(v *view, text string, n int, back string) page.Note {
	note := page.Note{Text: text, Lines: r.lines, Bad: len(r.lines) > 0}
	if n == 0 {
		note.Text = v.Say("several.failed")
	}
	if len(r.nodes) > 0 {
		note.UndoBy(v.severalURL(), v.Say("undo"), "what", "undo", "node", strings.Join(r.nodes, " "), "count", strconv.Itoa(n), "back", back)
	}
	return note
}

func (v *view) severalURL() string {
	if v.album != nil {
		return "/photos/several?space=" + v.space
	}
	return "/photos/several"
}

// remove removes photos with all their files, or a copy would take the place of each. Then it
// leads to next; who undoes it is led back.
func (v *view) remove(o *photos.Order, list []photos.Photo, next, back string) error {
	files, all := make([][]string, len(list)), 0
	for i, ph := range list {
		files[i] = o.Files(ph.Path)
		if all += len(files[i]); all > maxRemoved {
			return space.ErrTooMany
		}
	}
	var r removal
	gone, copies := 0, 0
	stay := r.all(v, slices.Concat(files...))
	for i, paths := range files {
		if !slices.ContainsFunc(paths, func(path string) bool { return stay[path] }) {
			gone, copies = gone+1, copies+list[i].Copies-1
		}
	}
	n := r.note(v, v.Say("photos.removed", "n", gone), gone, back)
	if v.album != nil && gone > 0 {
		n.Text = v.Say("album.out.done", "n", gone)
	}
	if copies > 0 {
		n.Lines = append(n.Lines, v.Say("twins.removed", "n", copies))
	}
	v.Tell(next, n)
	return nil
}

// undo brings back what was removed.
func (v *view) undo(f *page.Form, back string) error {
	ids := strings.Fields(f.Get("node"))
	if len(ids) > maxRemoved {
		return space.ErrTooMany
	}
	_, errs := space.Each(ids, func(id string) (space.Answer, error) {
		var node catalog.NodeID
		b, err := hex.DecodeString(id)
		if err != nil || len(b) != len(node) {
			return space.Answer{}, space.ErrNotFound
		}
		copy(node[:], b)
		return v.fs.Undo(v.R.Context(), node, space.WriteOptions{})
	})
	undone := 0
	for _, err := range errs {
		switch {
		case err == nil:
			undone++
		case !errors.Is(err, space.ErrNotFound): // else it is back already
			return err
		}
	}
	text := v.Say("did.nothing")
	if count, err := strconv.Atoi(f.Get("count")); err == nil && undone > 0 {
		text = v.Say("photos.undone", "n", min(max(count, 1), undone))
	}
	v.Tell(back, page.Note{Text: text})
	return nil
}
