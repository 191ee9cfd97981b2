package filesui

import (
	"cmp"
	"html/template"
	"net/url"
	"strconv"
	"strings"

	"redhen/appliance/frontend/page"
)

// rowRenderer renders the rows of a directory listing for files.html. It builds the HTML directly
// for speed: package html/template would take ten times as long for the rows as for the rest of the
// page.
type rowRenderer struct {
	req       *page.Request
	iconCache map[string]string // rendered icons by file kind
	out       strings.Builder
	err       error
}

// trustedHTML is HTML markup that is written without escaping, with a {} placeholder for each text
// to insert. A placeholder must stand between elements or in a double-quoted attribute. Only
// constants are given this type, so user input never becomes markup.
type trustedHTML string

// writeHTML writes m with its placeholders replaced by the HTML-escaped texts. URLs among the texts
// must already be URL-escaped, and must start with a local path.
func (r *rowRenderer) writeHTML(m trustedHTML, texts ...string) {
	rest := string(m)
	for _, text := range texts {
		before, after, _ := strings.Cut(rest, "{}")
		r.out.WriteString(before)
		r.out.WriteString(template.HTMLEscapeString(text))
		rest = after
	}
	r.out.WriteString(rest)
}

// RenderEntries returns the HTML of rows that link to their files, each with its action menu.
func (r *rowRenderer) RenderEntries(entries []entryRow) (template.HTML, error) {
	return r.renderRows(entries, r.writeEntry)
}

// RenderCheckboxes returns the HTML of rows that have a checkbox.
func (r *rowRenderer) RenderCheckboxes(entries []entryRow) (template.HTML, error) {
	return r.renderRows(entries, r.writeCheckboxRow)
}

func (r *rowRenderer) renderRows(entries []entryRow, write func(*entryRow)) (template.HTML, error) {
	r.out.Reset()
	for i := range entries {
		if write(&entries[i]); i == 0 {
			r.out.Grow(r.out.Len() * len(entries)) // preallocate for all rows, assuming that each is about as long as the first
		}
	}
	return template.HTML(r.out.String()), r.err
}

func (r *rowRenderer) writeEntry(l *entryRow) {
	r.writeRowStart(l)
	r.writeHTML("\n"+`<a class="file" href="{}">`, l.PageURL)
	r.writeIcon(l)
	r.writeHTML(`<span class="name"><bdi>{}</bdi>`, l.DisplayName)
	if l.IsStarred {
		r.writeHTML(` <span class="star" role="img" aria-label="{}">★</span>`, r.req.Translate("files.view.starred"))
	}
	if l.Kind == "program" {
		r.writeHTML(` <span class="tag">{}</span>`, r.req.Translate("files.program"))
	}
	if l.IsLost {
		r.writeHTML(` <span class="tag bad">{}</span>`, r.req.Translate("lost-file.tag"))
	}
	if l.HasConflict {
		r.writeHTML(` <span class="tag">{}</span>`, r.req.Translate("conflict.tag"))
	}
	if l.MembersURL != "" {
		r.writeHTML(` <span class="tag">{}</span>`, r.req.Translate("files.shared"))
	}
	r.writeHTML(`</span><span class="soft">`)
	r.writeSharing(l)
	if subtitle := cmp.Or(l.Subtitle, l.ParentName); subtitle != "" && l.IsDir && l.SizeText != "" {
		r.writeHTML(`<bdi>{}</bdi> · {}</span></a>`, subtitle, l.SizeText)
	} else if subtitle != "" {
		r.writeHTML(`<bdi>{}</bdi></span></a>`, subtitle)
	} else {
		r.writeHTML(`{}</span></a>`, l.sizeAndTime())
	}
	r.writeMenu(l)
	r.writeHTML("</li>\n")
}

// writeSharing writes who else can see the entry, before the other details of its row.
func (r *rowRenderer) writeSharing(l *entryRow) {
	if l.SharingText == "" {
		return
	}
	r.writeHTML(`<bdi>{}</bdi>`, l.SharingText)
	if l.Subtitle != "" || l.ParentName != "" || l.sizeAndTime() != "" {
		r.writeHTML(` · `)
	}
}

// writeRowStart writes the start tag of a row. Its attributes tell files.mjs which rows can be
// dragged, and onto which.
func (r *rowRenderer) writeRowStart(l *entryRow) {
	r.writeHTML(`<li data-key="{}"`, l.PageURL)
	if l.IsDraggable {
		r.writeHTML(` draggable="true" data-name="{}"`, l.Name)
	}
	if l.IsDir {
		r.writeHTML(` data-drop`)
	}
	r.writeHTML(`>`)
}

// renderMoreActions returns the HTML of the menu items for a file's own page, which has buttons for
// the main actions.
func (r *rowRenderer) renderMoreActions(l *entryRow) template.HTML {
	r.writeMoreActions(l)
	return template.HTML(r.out.String())
}

func (r *rowRenderer) writeMenu(l *entryRow) {
	r.writeHTML("\n"+`<details class="menu"><summary class="round" aria-label="{}">`, r.req.Translate("files.actions", "name", l.DisplayName))
	r.writeLabel("more", "")
	r.writeHTML(`</summary><div data-title="{}">`, l.DisplayName)
	r.writeMainActions(l)
	r.writeMoreActions(l)
	r.writeHTML("</div></details>")
}

// canChange reports whether the user may rename, move and delete the entry.
func (r *rowRenderer) canChange(l *entryRow) bool {
	return r.req.DegradedReason == nil && !l.ReadOnly && !l.IsSharedFile
}

func (r *rowRenderer) writeMainActions(l *entryRow) {
	fullyOperational := r.req.DegradedReason == nil
	if fullyOperational && l.EditURL != "" {
		r.writeLink(l.EditURL, "edit", r.req.Translate("edit.open"))
	}
	if fullyOperational && l.ShareURL != "" {
		r.writeLink(l.ShareURL, "share", r.req.Translate("show.title"))
	}
	if l.IsDir {
		r.writeHTML(`<a href="{}" data-download>`, l.ZipURL)
		r.writeLabel("download", r.req.Translate("files.zip"))
		r.writeHTML(`</a>`)
	} else if l.ContentURL != "" {
		r.writeLink(l.DownloadURL(), "download", r.req.Translate("files.download"))
	}
}

func (r *rowRenderer) writeMoreActions(l *entryRow) {
	fullyOperational := r.req.DegradedReason == nil
	if r.canChange(l) {
		r.writeHTML(`<a href="{}?do=rename" data-dialog="rename" data-value="{}">`, l.PageURL, l.Name)
		r.writeLabel("rename", r.req.Translate("files.rename"))
		r.writeHTML(`</a>`)
	}
	if fullyOperational && l.ListingURL != "" {
		browserURL := l.ListingURL + "?pick=" + strings.ReplaceAll(url.QueryEscape(l.Name), "+", "%20")
		if r.canChange(l) {
			r.writeLink(browserURL+"&action=move", "move", r.req.Translate("files.move.to"))
		}
		r.writeLink(browserURL+"&action=copy", "copy", r.req.Translate("files.copy"))
	}
	if fullyOperational && l.IsStarred {
		r.writeButton(l.PageURL+"?do=unstar", "star", r.req.Translate("star.remove"))
	} else if fullyOperational && l.CanStar {
		r.writeButton(l.PageURL+"?do=star", "star", r.req.Translate("star.add"))
	}
	if !l.IsDir {
		r.writeLink(l.PageURL+"#versions", "versions", r.req.Translate("file.versions"))
	}
	if fullyOperational && l.MembersURL != "" {
		r.writeLink(l.MembersURL, "people", r.req.Translate("album.people"))
	}
	if fullyOperational && l.RewindURL != "" {
		r.writeLink(l.RewindURL, "rewind", r.req.Translate("rewind.title"))
	}
	if fullyOperational && l.NewSiteURL != "" {
		r.writeLink(l.NewSiteURL, "site", r.req.Translate("sites.folder"))
	}
	if fullyOperational && l.CopyToOwnURL != "" {
		r.writeHTML(`<form method="post" action="{}"><input type="hidden" name="ask" value="yes"><button>`, l.CopyToOwnURL)
		r.writeLabel("keep", r.req.Translate("album.keep"))
		r.writeHTML(`</button></form>`)
	}
	if r.canChange(l) {
		r.writeHTML(`<form method="post" action="{}"><input type="hidden" name="ask" value="yes"><button class="remove">`, l.deleteURL())
		r.writeLabel("delete", r.req.Translate("files.remove"))
		r.writeHTML(`</button></form>`)
	}
}

func (r *rowRenderer) writeButton(action, icon, text string) {
	r.writeHTML(`<form method="post" action="{}"><button>`, action)
	r.writeLabel(icon, text)
	r.writeHTML(`</button></form>`)
}

func (r *rowRenderer) writeLink(to, icon, text string) {
	r.writeHTML(`<a href="{}">`, to)
	r.writeLabel(icon, text)
	r.writeHTML(`</a>`)
}

// writeLabel writes a text after one of the icons of the template "menu-icons".
func (r *rowRenderer) writeLabel(icon, text string) {
	r.writeHTML(`<svg class="icon" aria-hidden="true"><use href="#icon-{}"/></svg>{}`, icon, text)
}

func (r *rowRenderer) writeCheckboxRow(l *entryRow) {
	r.writeRowStart(l)
	r.writeHTML(`<label class="file pick"><input type="checkbox" name="pick" value="{}"`, l.Name)
	if l.Selected {
		r.writeHTML(` checked`)
	}
	r.writeHTML(`>`)
	r.writeIcon(l)
	r.writeHTML(`<span class="name"><bdi>{}</bdi></span><span class="soft">`, l.DisplayName)
	r.writeSharing(l)
	r.writeHTML(`{}</span></label></li>`+"\n", l.sizeAndTime())
}

// writeIcon writes the icon and thumbnail of a row. Its output matches that of the template "face".
func (r *rowRenderer) writeIcon(l *entryRow) {
	icon, cached := r.iconCache[l.Kind]
	if !cached && r.err == nil {
		icon, r.err = r.req.RenderFragment("files", "icon-kind", l.Kind)
		r.iconCache[l.Kind] = icon
	}
	r.writeHTML(`<span class="face">`)
	r.out.WriteString(icon)
	if l.ThumbnailURL != "" {
		r.writeHTML(`<img src="{}" alt="" loading="lazy" decoding="async" width="40" height="40">`, l.ThumbnailURL)
	}
	r.writeHTML(`</span>`)
}

func (r *entryRow) sizeAndTime() string {
	if r.SizeText != "" && r.ModifiedText != "" {
		return r.SizeText + " · " + r.ModifiedText
	}
	return r.SizeText + r.ModifiedText
}

// deleteURL returns the URL that deletes the entry and then redirects to the same page of the
// listing.
func (r *entryRow) deleteURL() string {
	if r.PageNumber == 0 {
		return r.PageURL + "?do=remove"
	}
	return r.PageURL + "?do=remove&page=" + strconv.Itoa(r.PageNumber)
}
