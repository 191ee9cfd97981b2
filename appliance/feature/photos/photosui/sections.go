package photosui

import (
	"encoding/json"
	"errors"
	"slices"

	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/photometa"
)

// section describes one of the three parts of a user's library: the timeline, Archive or Hidden.
type section struct {
	Name                        string // identifies the section in forms
	URL                         string
	TitleKey, AboutKey          string
	EmptyTitleKey, EmptyTextKey string
	Moves                       []sectionMove
}

// sectionMove is an action that moves photos to another section.
type sectionMove struct {
	Action      string // the form value, which also names the icon
	LabelKey    string
	doneKey     string
	questionKey string
	target      photometa.Visibility
}

var (
	archiveMove   = sectionMove{"archive", "photos.archive.add", "photos.archive.added", "audience.ask.photos.archive", photometa.Archived}
	unarchiveMove = sectionMove{"unarchive", "photos.archive.remove", "photos.archive.removed", "audience.ask.photos.unarchive", photometa.Visible}
	hideMove      = sectionMove{"hide", "photos.hidden.add", "photos.hidden.added", "audience.ask.photos.hide", photometa.Hidden}
	unhideMove    = sectionMove{"unhide", "photos.hidden.remove", "photos.hidden.removed", "audience.ask.photos.unhide", photometa.Visible}
)

// sections is indexed by visibility. The timeline has its own page, so it needs no message keys.
var sections = [...]section{
	photometa.Visible: {URL: "/photos", Moves: []sectionMove{archiveMove, hideMove}},
	photometa.Archived: {
		Name: "archive", URL: "/photos/archive", TitleKey: "photos.archive", AboutKey: "photos.archive.about",
		EmptyTitleKey: "photos.archive.none", EmptyTextKey: "photos.archive.how", Moves: []sectionMove{unarchiveMove, hideMove},
	},
	photometa.Hidden: {
		Name: "hidden", URL: "/photos/hidden", TitleKey: "photos.hidden", AboutKey: "photos.hidden.about",
		EmptyTitleKey: "photos.hidden.none", EmptyTextKey: "photos.hidden.how", Moves: []sectionMove{unhideMove},
	},
}

// isOwnSpace reports whether the request concerns the user's own photos. Only those have sections.
func (v *request) isOwnSpace() bool { return v.spaceName == v.UserSession.LoginName }

// parseSection returns the visibility of the named section of the requested space.
func (v *request) parseSection(name string) (photometa.Visibility, error) {
	i := slices.IndexFunc(sections[:], func(s section) bool { return s.Name == name })
	if i < 0 || name != "" && !v.isOwnSpace() {
		return 0, space.ErrNotFound
	}
	return photometa.Visibility(i), nil
}

// sectionHandler returns a handler that calls fn with the user's own photos in one section.
func (p *Pages) sectionHandler(visibility photometa.Visibility, fn func(*request, *photolib.Timeline) error) page.Handler {
	return func(q *page.Request) error {
		v, err := p.newRequest(q, q.UserSession.LoginName)
		if err != nil {
			return err
		}
		v.visibility = visibility
		o, err := v.loadTimeline()
		if err != nil {
			return err
		}
		return fn(v, o)
	}
}

func (v *request) renderSection(o *photolib.Timeline) error {
	if v.asksForScriptData() {
		return v.serveScriptData(o)
	}
	b := v.newGrid(o, v.R.URL.Query())
	return v.Render("photo-section", page.Page{Title: v.Translate(b.Section.TitleKey), ActiveTab: "photos", Body: b, IsWide: true, ExtraStylesheet: "gallery.css"})
}

// sectionPicker is the template data for selecting photos of a section without JavaScript.
type sectionPicker struct {
	GridPage
	Section section
	PageURL string
}

func (v *request) renderSectionPicker(o *photolib.Timeline) error {
	b := sectionPicker{v.newGridPage(o, v.R.URL.Query()), sections[v.visibility], v.R.URL.EscapedPath()}
	return v.Render("photo-section-select", page.Page{Title: v.Translate(b.Section.TitleKey), ActiveTab: "photos", Body: b, IsWide: true, ExtraStylesheet: "albums.css"})
}

// findMove returns the move that a form's action names.
func (v *request) findMove(action string) (sectionMove, bool) {
	for _, m := range []sectionMove{archiveMove, unarchiveMove, hideMove, unhideMove} {
		if m.Action == action {
			return m, v.isOwnSpace()
		}
	}
	return sectionMove{}, false
}

// movePhotos moves photos out of the current section and redirects to next. Undoing the move
// redirects to back. A move that the section does not offer changes nothing, so that "Archive" on an
// outdated page cannot reveal a photo that has since been hidden.
func (v *request) movePhotos(list []photolib.Photo, m sectionMove, next, back string) error {
	if !slices.Contains(sections[v.visibility].Moves, m) {
		return v.RedirectWithMessage(back, v.Translate("file-action.nothing"))
	}
	paths := pathsOf(list)
	if err := v.setVisibility(paths, m.target); err != nil {
		return v.reportMoveError(err, back)
	}
	encoded, _ := json.Marshal(paths) // encoding strings never fails
	flash := page.Flash{Text: v.Translate(m.doneKey, "n", len(list)), Details: v.describeStillOutside(paths, m.target)}
	if m.target == photometa.Hidden {
		flash.Details = []string{v.Translate("photos.hidden.files")}
	}
	flash.SetUndo(v.bulkActionURL(), v.Translate("undo"), "what", "undo-move", "paths", string(encoded),
		"section", sections[m.target].Name, "to", sections[v.visibility].Name, "back", back)
	v.RedirectFlash(next, flash)
	return nil
}

// undoMove returns the photos that the form lists to their previous section. It skips those that
// are no longer in o, the section to which they were moved.
func (v *request) undoMove(o *photolib.Timeline, f *page.Form, back string) error {
	var paths []string
	target, err := v.parseSection(f.Get("to"))
	if err != nil || !v.isOwnSpace() || json.Unmarshal([]byte(f.Get("paths")), &paths) != nil {
		return space.ErrNotFound
	}
	if len(paths) > maxSelectedPhotos {
		return space.LimitError("photo-limit", maxSelectedPhotos)
	}
	text := v.Translate("file-action.nothing")
	if paths = v.pathsInSection(o, paths); len(paths) > 0 {
		if err := v.setVisibility(paths, target); err != nil {
			return v.reportMoveError(err, back)
		}
		text = v.Translate("photos.moved.back", "n", len(paths))
	}
	return v.RedirectWithMessage(back, text)
}

func (v *request) setVisibility(paths []string, target photometa.Visibility) error {
	if v.OnVisibilityChange != nil {
		defer v.OnVisibilityChange(v.UserSession.Account) // some photos may have moved despite an error
	}
	return v.Library.SetVisibility(v.R.Context(), v.spaceFS, paths, target)
}

// reportMoveError explains why a move failed. The move may be half done, for example if an album
// with a copy of a hidden photo is offline.
func (v *request) reportMoveError(err error, back string) error {
	flash := page.Flash{IsError: true, Text: v.Translate("photos.moved.outdated")}
	if !errors.Is(err, space.ErrBoxOutdated) {
		flash.Text, flash.Details = v.Translate("photos.moved.partly"), []string{space.ExplainErrorIn(v.Translator, err).Problem}
	}
	v.RedirectFlash(back, flash)
	return nil
}

func pathsOf(list []photolib.Photo) (paths []string) {
	for _, ph := range list {
		paths = append(paths, ph.Path)
	}
	return paths
}
