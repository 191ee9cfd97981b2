package calendarui

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"net/url"
	"slices"
	"strings"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/calendars/collectionfile"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/raftnode/fsm/catalog"
)

// collectionBody is the template data of a collection's settings page. The form for a new
// collection uses only Section and Colours.
type collectionBody struct {
	Section section
	Colours []option // empty for an address book
	CollectionRow
	IsOwn, OwnerHasLeft bool
	Members             []memberRow
	Link                *linkView // nil if the collection cannot have a subscription link
}

// colourLabelKeys holds the names of [organizer.Colours].
var colourLabelKeys = map[string]string{
	"#B5402A": "collection.colour.red", "#2A6FB5": "collection.colour.blue", "#2E7D4F": "collection.colour.green", "#8A4FB0": "collection.colour.purple",
	"#B06A12": "collection.colour.orange", "#167C85": "collection.colour.teal", "#B03A73": "collection.colour.pink",
}

// colourOptions returns the colours for a calendar. They include the current colour, which an app
// may have chosen.
func (or *organizerRequest) colourOptions(s section, current string) (list []option) {
	if s.kind != organizer.KindCalendar {
		return nil
	}
	for _, colour := range organizer.Colours() {
		list = append(list, option{colour, or.Translate(colourLabelKeys[colour])})
	}
	if current = strings.ToUpper(current); current != "" && !hasOption(list, current) {
		list = append(list, option{current, or.Translate("collection.colour.custom")})
	}
	return list
}

// handleNewCollectionPage shows the form for a new collection, with an unused colour selected.
func (or *organizerRequest) handleNewCollectionPage(s section) error {
	all, err := or.listCollections(s.kind)
	if err != nil {
		return err
	}
	colours := organizer.Colours()[1:] // the first colour is that of the default calendar
	unused := slices.IndexFunc(colours, func(colour string) bool {
		return !slices.ContainsFunc(all, func(c organizer.Collection) bool { return strings.EqualFold(c.Colour, colour) })
	})
	values := map[string]string{"id": rand.Text(), "colour": colours[max(unused, 0)], "then": or.query.Get("then")}
	return or.renderNewCollection(s, or.NewFormWithValues(values))
}

func (or *organizerRequest) renderNewCollection(s section, form *page.Form) error {
	b := collectionBody{Section: s, Colours: or.colourOptions(s, "")}
	return or.Render("collection-new", page.Page{Title: or.Translate(s.NewKey), ActiveTab: "more", ExtraStylesheet: stylesheet, Form: form, Body: b})
}

// handleCreateCollection creates a collection. Submitting the form twice creates only one, while
// going back and typing another name creates a second.
func (or *organizerRequest) handleCreateCollection(s section, form *page.Form) error {
	// Create the default collection first. Otherwise the new collection, which may be shared, would
	// be the only place where the user's phone can save private events or contacts.
	if _, err := or.Organizer.OwnCollections(or.R.Context(), or.userFiles, s.kind); err != nil {
		return err
	}
	c, err := or.Organizer.AddCollection(or.R.Context(), or.userFiles, s.kind, form.Get("title"), form.Get("colour"), form.Get("id"))
	if err != nil {
		or.addCollectionError(form, err)
		return or.renderNewCollection(s, form)
	}
	next := s.collectionURL("settings", c)
	if form.Get("then") == "import" { // the user came from the import page, which preselects the new calendar
		next = "/import?calendar=" + url.QueryEscape(c.Name)
	}
	return or.RedirectWithMessage(next, or.Translate("collection.created", "title", c.Title))
}

func (or *organizerRequest) addCollectionError(form *page.Form, err error) {
	switch {
	case errors.Is(err, sharedspace.ErrInvalidTitle):
		form.AddError("title", "album.title.wrong", "most", sharedspace.MaxTitleLength)
	case errors.Is(err, organizer.ErrInvalidColour):
		form.Error = or.Translate("collection.error.colour")
	default:
		form.Error = or.ErrorMessage(err)
	}
}

// collectionRequest is a request that concerns one calendar or address book.
type collectionRequest struct {
	*organizerRequest
	section    section
	collection organizer.Collection
}

// collectionHandler returns a handler that calls fn for the collection in the query parameter "in".
func (p *Pages) collectionHandler(s section, fn func(*collectionRequest) error) page.Handler {
	return p.wrapHandler(func(or *organizerRequest) error {
		c, err := or.findCollection(s.kind, or.query.Get("in"))
		if errors.Is(err, space.ErrNotFound) {
			or.RedirectFlash(s.Path, page.Flash{Text: or.Translate("collection.missing"), IsError: true})
			return nil
		}
		if err != nil {
			return err
		}
		return fn(&collectionRequest{or, s, c})
	})
}

func (cr *collectionRequest) title() string { return cr.displayTitle(cr.collection.Title) }

func (cr *collectionRequest) handleExport() error {
	if cr.collection.IsUnavailable {
		return space.ErrTooFewHousesOnline
	}
	return collectionfile.Serve(cr.W, cr.R, cr.Organizer, cr.collection)
}

func (cr *collectionRequest) handleSettingsPage() error {
	return cr.renderSettings(cr.NewFormWithValues(map[string]string{"title": cr.title(), "colour": strings.ToUpper(cr.collection.Colour)}))
}

func (cr *collectionRequest) renderSettings(form *page.Form) (err error) {
	s, c := cr.section, cr.collection
	b := collectionBody{Section: s, Colours: cr.colourOptions(s, c.Colour), CollectionRow: cr.newCollectionRow(s, c), IsOwn: c.IsOwn(), OwnerHasLeft: c.OwnerHasLeft}
	if b.Members, err = cr.memberRows(); err != nil {
		return err
	}
	if b.Link, err = cr.loadLink(); err != nil {
		return err
	}
	return cr.Render("collection", page.Page{Title: b.Title, ActiveTab: "more", ExtraStylesheet: stylesheet, Form: form, Body: b})
}

// handleSettingsChange handles the forms of the settings page. The field "what" names the form.
func (cr *collectionRequest) handleSettingsChange(form *page.Form) error {
	switch form.Get("what") {
	case "people", "link": // "Create link" submits the list of people too, so that unsaved choices are not lost
		if err := cr.saveMembers(); err != nil || !slices.Contains(cr.R.PostForm["what"], "link") {
			return cr.redirectToSettings(err, page.Flash{Text: cr.Translate("album.people.done")})
		}
		return cr.createLink()
	case "unlink":
		return cr.revokeLink()
	case "rename":
		return cr.saveTitleAndColour(form)
	case "remove":
		return cr.deleteOrLeave()
	}
	return space.ErrNotFound
}

// redirectToSettings returns to the settings page. It shows done if err is nil, and otherwise the
// reason for the failure.
func (cr *collectionRequest) redirectToSettings(err error, done page.Flash) error {
	switch {
	case errors.Is(err, space.ErrBoxOutdated):
		done = page.Flash{Text: cr.Translate("collection.error.outdated"), IsError: true}
	case err != nil:
		done = page.Flash{Text: cr.ErrorMessage(err), IsError: true}
	}
	cr.RedirectFlash(cr.section.collectionURL("settings", cr.collection), done)
	return nil
}

func (cr *collectionRequest) saveTitleAndColour(form *page.Form) error {
	title, colour := form.Get("title"), form.Get("colour")
	if title == cr.title() {
		title = cr.collection.Title // the form shows the default title in translation
	}
	if strings.EqualFold(colour, cr.collection.Colour) {
		colour = ""
	}
	if err := cr.Organizer.UpdateCollection(cr.R.Context(), cr.userFiles, cr.collection, title, colour); err != nil {
		cr.addCollectionError(form, err)
		return cr.renderSettings(form)
	}
	return cr.redirectToSettings(nil, page.Flash{Text: cr.Translate("collection.saved")})
}

// deleteOrLeave deletes a collection of the user, or leaves one that another user shares.
func (cr *collectionRequest) deleteOrLeave() error {
	if _, err := cr.Organizer.DeleteCollection(cr.R.Context(), cr.userFiles, cr.collection, nil); err != nil {
		return err
	}
	done := page.Flash{Text: cr.Translate("album.leave.done", "title", cr.title())}
	if cr.collection.IsOwn() {
		done.Text = cr.Translate("collection.deleted", "title", cr.title())
		done.SetUndo(cr.section.Path+"/undelete", cr.Translate("undo"), "node", cr.collection.NodeID.String())
	}
	cr.RedirectFlash(cr.section.Path, done)
	return nil
}

// handleRestoreCollection undoes the deletion of a collection.
func (or *organizerRequest) handleRestoreCollection(s section, form *page.Form) error {
	node, err := hex.DecodeString(form.Get("node"))
	if err != nil || len(node) != len(catalog.NodeID{}) {
		return space.ErrNotFound
	}
	if _, err := or.userFiles.RestoreFromTrash(or.R.Context(), catalog.NodeID(node), space.WriteOptions{}); err != nil {
		return err
	}
	return or.RedirectWithMessage(s.Path, or.Translate("collection.restored"))
}
