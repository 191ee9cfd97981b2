package filesui

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"net/url"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/files/trash"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
)

// trashBody is the template data of the trash page, which lists what can be restored.
type trashBody struct {
	SpaceName, FilesURL, RestoreURL string
	Entries                         []trashRow
	NextPageURL                     string
	URL, RootTitle                  string
	CanPurge                        bool            // permanent deletion is offered
	PurgeBlockedReason              string          // why nothing can be deleted permanently
	AutoPurgeEvents                 []eventlog.Line // automatic deletions from the trash that freed disk space, newest first
}

// maxAutoPurgeEvents is the maximum number of automatic deletions from the trash that the trash
// page lists.
const maxAutoPurgeEvents = 5

// trashRowsPerPage is the number of entries on one page of the trash.
const trashRowsPerPage = 100

// trashRow is one file or folder in the trash.
type trashRow struct {
	entryRow
	NodeID, DeletedAt, DeletedBy string
	ExpiryText                   string // says when the entry will be deleted permanently
	// FromRejectedWrite is true if the entry was never in the file tree. It holds the content of a
	// write that could not be applied, which was put in the trash instead of being discarded.
	FromRejectedWrite bool
	// PurgedFileCount is the number of files in this deleted folder that have already been removed
	// permanently to free disk space.
	PurgedFileCount int
}

func (r *pageRequest) handleTrashPage() error {
	p, err := r.resolvePath()
	if err != nil {
		return err
	}
	cursor := r.R.URL.Query().Get("from")
	entries, next, err := p.fs.ListTrash(r.R.Context(), cursor, trashRowsPerPage)
	if err != nil {
		return err
	}
	body := trashBody{SpaceName: p.spaceName, FilesURL: p.urlFor("/files", "/"), RestoreURL: p.urlFor("/files", "/") + "?do=undo", URL: p.urlFor("/removed", "")}
	if body.PurgeBlockedReason, err = r.describePurgeBlocker(); err != nil {
		return err
	}
	body.RootTitle, body.CanPurge = p.rootTitle(), body.PurgeBlockedReason == "" && p.canManage()
	if p.isPersonalSpace() {
		if body.AutoPurgeEvents, err = r.cfg.Status.EarlyPurgeEvents(r.UserSession.Account, r.Translator, maxAutoPurgeEvents); err != nil {
			return err
		}
	}
	if next != "" {
		body.NextPageURL = "?from=" + url.QueryEscape(next)
	}
	users := r.userNames()
	for _, g := range entries {
		body.Entries = append(body.Entries, p.newTrashRow(g, users[g.DeletedBy], cursor))
	}
	return r.Render("removed", page.Page{Title: r.Translate("removed.title"), ActiveTab: "files", Body: body, IsWide: true})
}

// newTrashRow returns the row for an item on the page of the trash that starts at cursor.
func (p pathRequest) newTrashRow(item space.TrashItem, deletedBy, cursor string) trashRow {
	daysLeft := max(1, int(math.Ceil(item.ExpiresAt().Sub(p.Now()).Hours()/24)))
	row := trashRow{entryRow: p.newEntryRow(item.Info, true), NodeID: item.NodeID.String(), DeletedAt: p.FormatTime(item.DeletedAt), DeletedBy: deletedBy,
		ExpiryText: p.Translate("removed.expires", "n", daysLeft), FromRejectedWrite: item.IsRejectedWrite, PurgedFileCount: item.PurgedFileCount}
	row.DisplayName = cmp.Or(string(item.Props[organizer.TitleProp]), row.DisplayName)                                   // the folder of a calendar or address book has a generated name
	if row.ThumbnailURL != "" || !item.IsDir && photometa.IsPhotoOrVideo(item.Name) && !photometa.IsHidden(item.Props) { // a browser may have uploaded a thumbnail that no box can generate
		params := url.Values{"version": {item.VersionID.String()}, "from": {cursor}}
		row.ThumbnailURL = p.urlFor("/removed", row.NodeID) + "/thumbnail?" + params.Encode()
	}
	return row
}

// describePurgeBlocker says whose boxes must be updated before anything can be deleted permanently.
// It returns an empty string if all boxes are up to date.
func (r *pageRequest) describePurgeBlocker() (string, error) {
	names, err := r.DescribeOutdatedBoxes(r.Request)
	if len(names) == 0 {
		return "", err
	}
	return r.Translate("removed.old", "n", len(names), "boxes", r.Translator.JoinList(names)), nil
}

// purgeConfirmBody is the template data of the page that asks for confirmation before a permanent
// deletion.
type purgeConfirmBody struct {
	EntryNamesText, Text, FreedSpaceText string
	RemainingReferences                  []remainingReference
	FormAction, PreviewKey, BackURL      string
	ChangedSincePreview                  bool
}

// remainingReference is an album or a share link through which files that the user is about to
// delete permanently are still visible. It includes the action that the user can take about that.
type remainingReference struct{ Text, ActionLabel, Key string }

// handlePurge asks whether to delete one entry of the trash, or all entries, permanently. It also
// handles the confirmation.
func (r *pageRequest) handlePurge() error {
	p, err := r.resolvePath()
	node := catalog.RootNodeID
	if which := r.R.PathValue("which"); err == nil && which != "all" {
		node, err = parseNodeID(which)
	}
	if err != nil {
		return err
	}
	preview, err := r.cfg.TrashPurger.Preview(r.R.Context(), r.UserSession.Account, p.spaceName, node)
	switch {
	case errors.Is(err, space.ErrBoxOutdated):
		r.Redirect(p.urlFor("/removed", "")) // return to the trash page, which says whose boxes are outdated
	case errors.Is(err, space.ErrNotFound):
		r.RedirectFlash(p.urlFor("/removed", ""), page.Flash{Text: r.Translate("forgood.gone")})
	case err != nil:
		return err
	case r.R.Method == http.MethodPost:
		return p.purgeIfConfirmed(preview)
	default:
		return p.renderPurgeConfirmation(preview, false)
	}
	return nil
}

// purgeIfConfirmed permanently deletes the trash entries in preview. If they differ from the
// entries that the confirmation page showed, it asks the user to confirm again instead.
func (p pathRequest) purgeIfConfirmed(preview *trash.PurgePreview) error {
	f, err := p.ParseForm()
	if err != nil {
		return err
	}
	if f.Get("seen") != preview.ConfirmationKey() {
		return p.renderPurgeConfirmation(preview, true)
	}
	if err := p.cfg.TrashPurger.Purge(p.R.Context(), preview, p.R.PostForm["also"]); err != nil {
		return err
	}
	p.RedirectFlash(p.urlFor("/removed", ""), page.Flash{Text: p.Translate("forgood.done", "n", len(preview.Items), "name", collation.DisplayName(preview.Items[0].Entry.Name))})
	return nil
}

func (p pathRequest) renderPurgeConfirmation(preview *trash.PurgePreview, changed bool) error {
	n, first := len(preview.Items), preview.Items[0].Entry
	body := purgeConfirmBody{
		Text: p.Translate("forgood.text", "n", n), FreedSpaceText: p.Translate("forgood.frees", "bytes", p.Translator.FormatBytes(preview.MaxFreedBytes)), RemainingReferences: p.listRemainingReferences(preview),
		FormAction: p.R.URL.EscapedPath(), PreviewKey: preview.ConfirmationKey(), BackURL: p.urlFor("/removed", ""), ChangedSincePreview: changed,
	}
	if n > 1 {
		body.EntryNamesText = summarizeNames(p, preview.Items, func(r catalog.TrashEntry) string { return r.Entry.Name })
	} else if first.IsDir {
		body.Text = p.Translate("forgood.text.folder")
	}
	if preview.MaxFreedBytes == 0 {
		body.FreedSpaceText = p.Translate("forgood.frees.nothing")
	} else if len(preview.AffectedAlbums) > 0 {
		body.FreedSpaceText = p.Translate("forgood.frees.albums", "bytes", p.Translator.FormatBytes(preview.MaxFreedBytes))
	}
	title := p.Translate("forgood.title", "n", n, "name", collation.DisplayName(first.Name))
	if n == 2 {
		title = p.Translate("forgood.title.both")
	}
	return p.Render("forgood", page.Page{Title: title, ActiveTab: "files", Body: body})
}

func (p pathRequest) listRemainingReferences(preview *trash.PurgePreview) (list []remainingReference) {
	name := func(i space.Info) string { return i.Name }
	for _, a := range preview.AffectedAlbums {
		if len(a.RemovableFiles) > 0 {
			list = append(list, remainingReference{p.Translate("forgood.album", "album", a.Title, "names", summarizeNames(p, a.RemovableFiles, name)), p.Translate("forgood.album.out", "album", a.Title), a.SelectionKey})
		}
		if len(a.NonRemovableFiles) > 0 {
			list = append(list, remainingReference{Text: p.Translate("forgood.album.theirs", "album", a.Title, "names", summarizeNames(p, a.NonRemovableFiles, name))})
		}
		if a.SearchFailed {
			list = append(list, remainingReference{Text: p.Translate("forgood.album.unknown", "album", a.Title)})
		}
	}
	for _, l := range preview.AffectedLinks {
		if l.TargetName = collation.DisplayName(l.TargetName); l.TargetsPurgedItem {
			list = append(list, remainingReference{Text: p.Translate("forgood.link.own", "name", l.TargetName, "at", p.FormatTime(l.CreatedAt))})
		} else {
			list = append(list, remainingReference{p.Translate("forgood.link", "name", l.TargetName, "at", p.FormatTime(l.CreatedAt)), p.Translate("forgood.link.end", "name", l.TargetName), l.SelectionKey})
		}
	}
	return list
}

// summarizeNames names the first five elements of a list and counts the rest.
func summarizeNames[T any](p pathRequest, list []T, name func(T) string) string {
	var names []string
	for _, item := range list[:min(len(list), 5)] {
		names = append(names, name(item))
	}
	return p.Translator.FormatFileNames(names, len(list)-len(names))
}
