package linksui

import (
	"cmp"
	"crypto/rand"
	"errors"
	"strconv"
	"time"
	"unicode/utf8"

	"redhen/appliance/circle/sharedspace"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n/userinput"
	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// settingsFields is the template data for the form fields that set what a link allows.
type settingsFields struct {
	Form                                    *page.Form
	ExpiryOptions                           []selectOption
	SupportsUploads                         bool // whether the link's target can accept uploads
	IsPhotoRequest                          bool // whether the form creates a link that asks guests to upload photos
	AllowUpload, AllowView, KeepGPSLocation bool
	HasPassword                             bool
	IsFileRequest                           bool // the link accepts files of any type, and shows none
	// UnavailableReason explains why the form cannot be submitted at the moment. It is empty if the
	// form can be submitted.
	UnavailableReason string
}

// defaultExpiryDays is the lifetime that the form for a new link preselects.
const defaultExpiryDays = 30

// DefaultExpiryDays returns defaultExpiryDays for templates.
func (settingsFields) DefaultExpiryDays() int { return defaultExpiryDays }

type selectOption struct {
	Value, Text string
	Selected    bool
}

// expiryOptions returns the link lifetimes that the user can choose from. The value of an option is
// a number of days or "never".
func (r *request) expiryOptions(selected string) (list []selectOption) {
	for _, o := range [][2]string{
		{"1", "links.end.day"}, {"7", "links.end.week"}, {"30", "links.end.month"}, {"90", "links.end.season"}, {"365", "links.end.year"}, {"never", "links.end.never"},
	} {
		list = append(list, selectOption{o[0], r.Translate(o[1]), o[0] == selected})
	}
	return list
}

func (r *request) settingsFromLink(link sharelink.Link) settingsFields {
	return settingsFields{
		ExpiryOptions:   append([]selectOption{{"", r.Translate("links.end.same"), true}}, r.expiryOptions("")...),
		IsFileRequest:   link.IsFileRequest(),
		SupportsUploads: link.SupportsUploads(), AllowUpload: link.AllowUpload, AllowView: link.AllowView, KeepGPSLocation: link.KeepGeotags, HasPassword: len(link.PasswordRecord) > 0, UnavailableReason: r.unavailableReason(),
	}
}

// settingsFromForm returns the settings fields, filled in with the values of f.
func (r *request) settingsFromForm(f *page.Form) settingsFields {
	return settingsFields{
		Form: f, ExpiryOptions: r.expiryOptions(cmp.Or(f.Get("end"), strconv.Itoa(defaultExpiryDays))), UnavailableReason: r.unavailableReason(),
		AllowUpload: f.Get("send") != "", AllowView: f.Get("look") != "", KeepGPSLocation: f.Get("places") != "",
	}
}

// minPasswordLength is the minimum length of a share link's password, in characters. A short
// password suffices because the visitor also needs the secret key in the link's URL and because
// guesses are rate-limited.
const minPasswordLength = 4

// parseSettings parses the link settings in f and records any validation errors in f.
func parseSettings(f *page.Form) sharelink.Settings {
	t := sharelink.Settings{AllowUpload: f.Get("send") != "", AllowView: f.Get("look") != "", KeepLocationMetadata: f.Get("places") != "", Password: f.Get("password")}
	if days, ok := userinput.IntegerInRange(f.Get("end"), 1, 3660); ok {
		t.Lifetime = time.Duration(days) * 24 * time.Hour
	} else if f.Get("end") == "never" {
		t.Lifetime = sharelink.NoExpiry
	} else if f.Get("end") != "" {
		f.AddError("end", "links.end.invalid")
	}
	if t.Password != "" && utf8.RuneCountInString(t.Password) < minPasswordLength {
		f.AddError("password", "links.password.short")
	}
	return t
}

// unavailableReason explains why links cannot be created or changed at the moment. It returns "" if
// they can.
func (r *request) unavailableReason() string {
	switch err := r.LinkManager.CheckCanCommit(); {
	case err == nil:
		return ""
	case !errors.Is(err, space.ErrBoxOutdated):
		return r.WithTakeoverAdvice(r.TranslateWithLinks("links.apart"))
	}
	if boxes, _ := r.OutdatedBoxes(r.Request); len(boxes) > 0 {
		return r.Translate("albums.old", "n", len(boxes), "boxes", r.Translator.JoinList(boxes))
	}
	return r.Translate("albums.old.soon")
}

// recordFormError records a message for err in f and returns nil. If it has no message for err, it
// returns err.
func (r *request) recordFormError(f *page.Form, err error) error {
	switch {
	case errors.Is(err, sharedspace.ErrInvalidTitle):
		f.AddError("title", "links.ask.title.wrong")
	case errors.Is(err, space.ErrBoxOutdated) && f.Get("documents") != "":
		f.Error = r.Translate("links.ask.files.old")
	case errors.Is(err, sharelink.ErrNoPermissions):
		f.Error = r.Translate("links.nothing")
	case errors.Is(err, sharelink.ErrHiddenPhoto):
		f.Error = r.Translate("links.hidden")
	case errors.Is(err, sharelink.ErrTimeUnknown):
		f.Error = r.Translate("links.no-time")
	case errors.Is(err, space.ErrBoxOutdated), errors.Is(err, space.ErrTooFewHousesOnline):
		f.Error = cmp.Or(r.unavailableReason(), r.WithTakeoverAdvice(r.TranslateWithLinks("links.apart")))
	case errors.Is(err, space.ErrLimitExceeded):
		f.Error = r.Translate("links.too-many")
	default:
		return err
	}
	return nil
}

// createFormData is the template data for the form that creates a link.
type createFormData struct {
	Notes                []string // what the link exposes besides the obvious
	Title, Space, Path   string
	IdempotencyKey       string
	Settings             settingsFields
	MayHaveNonPhotoFiles bool   // the target may contain files other than photos
	LANOnly              bool   // the circle has no public domain name, so the link works only in its houses
	KeepersToAsk         string // who can set up remote access, if the user cannot
}

func (r *request) newCreateFormData(f *page.Form) createFormData {
	return createFormData{IdempotencyKey: cmp.Or(f.Get("once"), rand.Text()), Settings: r.settingsFromForm(f), LANOnly: r.WorkingPublicDomain() == "", KeepersToAsk: r.KeepersToAsk()}
}

func (r *request) handleCreatePage() error {
	query := r.R.URL.Query()
	return r.renderCreateForm(r.NewFormWithValues(map[string]string{"space": query.Get("space"), "path": query.Get("path"), "look": "on"}))
}

func (r *request) renderCreateForm(f *page.Form) error {
	link, target, err := r.LinkManager.PrepareLink(r.R.Context(), r.UserSession.Account, f.Get("space"), "/"+f.Values["path"])
	if err != nil {
		return err
	}
	b := r.newCreateFormData(f)
	b.Title, b.Space, b.Path, b.Settings.SupportsUploads = collation.DisplayName(target.Name), link.SpaceName, target.Path, link.SupportsUploads()
	b.Settings.SupportsUploads = b.Settings.SupportsUploads && !r.albumOf(link).IsLinkOnly
	b.MayHaveNonPhotoFiles = !link.SupportsUploads() && (target.IsDir || !photometa.IsPhotoOrVideo(target.Name))
	b.Notes = r.describeSideEffects(link, target, false)
	return r.renderPage("link-new", r.Translate("links.make"), f, b)
}

func (r *request) handleCreate(f *page.Form) error {
	return r.createLink(f, r.renderCreateForm, func() (string, error) { return f.Get("space"), nil })
}

// createLink creates the link that f describes, in the space that resolveSpace returns. If the form
// is invalid or the link is refused, it calls rerender to show the form again.
func (r *request) createLink(f *page.Form, rerender func(*page.Form) error, resolveSpace func() (string, error)) error {
	opts := sharelink.CreateOptions{Settings: parseSettings(f), IdempotencyKey: f.Get("once"), IsFileRequest: f.Get("documents") != ""}
	if f.Failed() {
		return rerender(f)
	}
	var link sharelink.Link
	var err error
	if opts.Space, err = resolveSpace(); err == nil {
		opts.Path = "/" + f.Values["path"]
		link, err = r.LinkManager.Create(r.R.Context(), r.UserSession.Account, opts)
	}
	if err == nil {
		return r.RedirectWithMessage(linkPageURL(link.KeyHash), r.Translate("links.made"))
	}
	if err := r.recordFormError(f, err); err != nil {
		return err
	}
	return rerender(f)
}

func (r *request) handlePhotoRequestPage() error {
	query := r.R.URL.Query()
	return r.renderPhotoRequestForm(r.NewFormWithValues(map[string]string{"space": query.Get("space"), "path": query.Get("path"), "documents": query.Get("documents")}))
}

func (r *request) renderPhotoRequestForm(f *page.Form) error {
	albums, err := r.Albums.ListForUser(r.UserSession.Account)
	if err != nil {
		return err
	}
	b := r.newCreateFormData(f)
	b.Settings.IsPhotoRequest = true
	for _, a := range albums {
		if a.UserPermission == circlestate.PermissionManage && !a.IsSharedFolder && a.SpaceName == f.Get("space") {
			b.Title, b.Space = a.Title, a.SpaceName
		}
	}
	if b.Space == "" && f.Get("space") != "" && f.Values["path"] != "" {
		link, target, err := r.LinkManager.PrepareLink(r.R.Context(), r.UserSession.Account, f.Get("space"), f.Values["path"])
		if err != nil {
			return err
		}
		b.Title, b.Space, b.Path, f.Values["documents"] = collation.DisplayName(target.Name), link.SpaceName, target.Path, "on"
		b.Notes = r.describeSideEffects(link, target, true)
	}
	if b.Settings.IsFileRequest = f.Get("documents") != "" && (b.Space == "" || b.Path != ""); !b.Settings.IsFileRequest {
		return r.renderPage("link-ask", r.Translate("links.ask"), f, b)
	}
	if r.LinkManager.CheckFileRequests() != nil {
		b.Settings.UnavailableReason = r.Translate("links.ask.files.old")
	}
	return r.renderPage("link-ask", r.Translate("links.ask.files"), f, b)
}

// handleCreatePhotoRequest creates a link that accepts photo uploads. It also creates an album for
// the photos, unless the form names an existing one. With the field "documents", the link accepts any
// files into a folder instead.
func (r *request) handleCreatePhotoRequest(f *page.Form) error {
	isFileRequest := f.Get("documents") != ""
	if f.Values["send"] = "on"; !isFileRequest {
		f.Values["path"] = ""
	}
	return r.createLink(f, r.renderPhotoRequestForm, func() (string, error) {
		if name := f.Get("space"); name != "" {
			return name, nil
		}
		if isFileRequest {
			title, err := sharedspace.CleanTitle(f.Get("title"))
			if err == nil {
				f.Values["path"], err = r.LinkManager.CreateRequestFolder(r.R.Context(), r.UserSession.Account, album.FolderNameForTitle(title))
			}
			return r.UserSession.LoginName, err
		}
		a, err := r.Albums.CreateAlbum(r.R.Context(), r.UserSession.Account, album.CreateOptions{Title: f.Get("title"), IdempotencyKey: f.Get("once")})
		return a.SpaceName, err
	})
}

func (r *request) handleUpdate(f *page.Form) (err error) {
	if t := parseSettings(f); !f.Failed() {
		err = r.LinkManager.Update(r.R.Context(), r.UserSession.Account, r.linkHash(), t, f.Get("unlock") != "")
		if err == nil {
			return r.RedirectWithMessage(linkPageURL(r.linkHash()), r.Translate("links.changed"))
		}
	}
	if err != nil && r.recordFormError(f, err) != nil {
		return err
	}
	return r.renderDetail(f)
}
