package filesui

import (
	"cmp"
	"errors"
	"math"
	"net/http"
	"net/url"
	"slices"

	"redhen/appliance/files/space"
	"redhen/appliance/files/trash"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/media/photometa"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/visibility"
)

// trashBody is the template data of the trash page, which lists what can be restored.
type trashBody struct {
	// IsPersonal is set for the user's own trash. Its first page also leads to the deleted items
	// Elsewhere, and IsIncomplete says that some of those could not be looked for.
	IsPersonal   bool
	Elsewhere    []storageLink
	IsIncomplete bool

	SpaceName, FilesURL, RestoreURL string
	PhotoGroups                     []trashPhotoGroup
	Entries                         []trashRow // everything that is not in PhotoGroups
	NextPageURL                     string
	URL, RootTitle, RewindURL       string
	CanPurge                        bool // permanent deletion is offered
	IsSelecting                     bool // the rows have checkboxes
	HasBackups                      bool // the circle sends encrypted backups
	HiddenCount                     int  // items that were emptied from the trash, and that a rewind can restore
	SelectURL                       string
	IsProtected                     bool            // no box of the circle purges recently deleted files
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
	DaysLeft                     int
	ExpiryText                   string // says when the entry will be deleted permanently
	// FromRejectedWrite is true if the entry was never in the file tree. It holds the content of a
	// write that could not be applied, which was put in the trash instead of being discarded.
	FromRejectedWrite bool
	// PurgedFileCount is the number of files in this deleted folder that have already been removed
	// permanently to free disk space.
	PurgedFileCount int
}

// trashPhotoGroup holds the deleted photos and videos that the same people would see again.
type trashPhotoGroup struct {
	SharingText string
	Photos      []trashRow
}

// add puts a row into the grid if it is a photo or video with a thumbnail, and otherwise into the
// list. A rejected write stays in the list, which has room to explain it.
func (b *trashBody) add(row trashRow) {
	if row.ThumbnailURL == "" || !photometa.IsPhotoOrVideo(row.Name) || row.FromRejectedWrite {
		b.Entries = append(b.Entries, row)
		return
	}
	i := slices.IndexFunc(b.PhotoGroups, func(g trashPhotoGroup) bool { return g.SharingText == row.SharingText })
	if i < 0 {
		i = len(b.PhotoGroups)
		b.PhotoGroups = append(b.PhotoGroups, trashPhotoGroup{SharingText: row.SharingText})
	}
	row.enlargeThumbnail()
	b.PhotoGroups[i].Photos = append(b.PhotoGroups[i].Photos, row)
}

// handleTrashPage shows the trash of the space that the URL names, or else the user's own.
func (r *pageRequest) handleTrashPage() error {
	p, err := r.resolve(cmp.Or(r.R.PathValue("space"), r.UserSession.LoginName), "/")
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
	body.RewindURL = p.rewindURL("/")
	body.IsPersonal = p.isPersonalSpace()
	if cursor == "" {
		p.addUnlistedItems(&body)
	}
	body.RootTitle, body.CanPurge = p.rootTitle(), body.PurgeBlockedReason == "" && p.canManage()
	body.IsSelecting, body.SelectURL = r.R.URL.Query().Has("pick"), "?pick&from="+url.QueryEscape(cursor)
	body.IsProtected, body.HasBackups = r.cfg.TrashPurger.ProtectsRecentContent(), r.hasBackups()
	if body.IsPersonal {
		if body.AutoPurgeEvents, err = r.cfg.Status.EarlyPurgeEvents(r.UserSession.Account, r.Translator, maxAutoPurgeEvents); err != nil {
			return err
		}
	}
	if next != "" {
		body.NextPageURL = "?from=" + url.QueryEscape(next)
	}
	users := r.userNames()
	rows := make([]trashRow, len(entries))
	for i, item := range entries {
		rows[i] = p.newTrashRow(item, users[item.DeletedBy], cursor)
	}
	for i, text := range p.describeRestoredReaders(entries) {
		rows[i].SharingText = text
	}
	for _, row := range rows {
		body.add(row)
	}
	return r.Render("removed", page.Page{Title: r.Translate("removed.title"), ActiveTab: "files", Body: body, IsWide: true, ExtraStylesheet: "files.css"})
}

// hasBackups reports whether the circle sends encrypted backups, which outlast a permanent deletion.
func (r *pageRequest) hasBackups() bool {
	report, _ := r.cfg.Status.BriefReport(r.R.Context(), r.UserSession.LoginName) // on error, the empty report has no backups
	return len(report.Backups) > 0
}

// newTrashRow returns the row for an item on the page of the trash that starts at cursor.
func (p pathRequest) newTrashRow(item space.TrashItem, deletedBy, cursor string) trashRow {
	daysLeft := max(1, int(math.Ceil(item.ExpiresAt().Sub(p.Now()).Hours()/24)))
	row := trashRow{entryRow: p.newEntryRow(item.Info, true), NodeID: item.NodeID.String(), DeletedAt: p.FormatTime(item.DeletedAt), DeletedBy: deletedBy,
		ExpiryText: p.Translate("removed.expires", "n", daysLeft), FromRejectedWrite: item.IsRejectedWrite, PurgedFileCount: item.PurgedFileCount}
	row.DaysLeft = daysLeft
	row.DisplayName = cmp.Or(p.calendarTitle(item.Info), row.DisplayName)
	isShownPhoto := !item.IsDir && photometa.IsPhotoOrVideo(item.Name) && !visibility.IsConcealed(item.Props)
	if row.ThumbnailURL != "" || isShownPhoto { // a browser may have uploaded a thumbnail that no box can generate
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
	RewindURL                            string // set if a rewind can still restore what would be erased
	ChangedSincePreview, HasBackups      bool
	Prompt                               erasePrompt
	CheckedKeys                          []string // the keys of RemainingReferences that the user checked before an error
}

// IsChecked reports whether the user has checked the reference with the given key.
func (b purgeConfirmBody) IsChecked(key string) bool { return slices.Contains(b.CheckedKeys, key) }

// remainingReference is an album or a share link through which files that the user is about to
// delete permanently are still visible. It includes the action that the user can take about that.
type remainingReference struct{ Text, ActionLabel, Key string }

// handlePurge asks whether to delete entries of the trash permanently, and handles the confirmation.
// The last part of the path is a node ID, "all", or "selected" for the node IDs in the query. It can
// also name content that only the storage page shows, or be "restore" to restore a selection.
func (r *pageRequest) handlePurge() error {
	p, err := r.resolvePath()
	if err != nil {
		return err
	}
	switch which := r.R.PathValue("which"); which {
	case "hidden":
		return p.handlePurgeRetained(catalog.RetainedHidden)
	case "versions":
		return p.handlePurgeRetained(catalog.RetainedVersions)
	case "all":
		return p.handlePurgeNodes([]catalog.NodeID{catalog.RootNodeID})
	case "selected":
		return p.handleTrashSelection(r.R.URL.Query()["node"], p.handlePurgeNodes)
	case "restore":
		if _, err := r.ParseForm(); err != nil {
			return err
		}
		return p.handleTrashSelection(r.R.PostForm["node"], p.restoreSelected)
	default:
		return p.handleTrashSelection([]string{which}, p.handlePurgeNodes)
	}
}

// handleTrashSelection parses the IDs of the selected entries of the trash and passes them to action.
func (p pathRequest) handleTrashSelection(ids []string, action func([]catalog.NodeID) error) error {
	if len(ids) == 0 {
		p.RedirectFlash(p.urlFor("/removed", "")+"?pick", page.Flash{Text: p.Translate("selection.none"), IsError: true})
		return nil
	}
	nodes, err := parseNodeIDs(ids)
	if err != nil {
		return err
	}
	return action(nodes)
}

// restoreSelected restores entries of the trash, and the files that were deleted with the photos among
// them. It begins with the latest deletion, so that a folder is back before a file that was deleted
// from it earlier.
func (p pathRequest) restoreSelected(nodes []catalog.NodeID) error {
	items, err := p.listTrashThrough(nodes)
	if err != nil {
		return err
	}
	companions := p.findCompanions(items, nodes)
	var flash page.Flash
	restored := 0
	for _, node := range inTrashOrder(items, nodes) {
		result, err := p.fs.RestoreFromTrash(p.R.Context(), node, space.WriteOptions{})
		if err != nil {
			flash.IsError, flash.Details = true, slices.Compact(append(flash.Details, p.ErrorMessage(err)))
			continue
		}
		if restored++; result.IsConflictCopy {
			flash.Details = append(flash.Details, p.Translate("beside", "name", result.Info.Name))
		}
	}
	p.restoreCompanions(companions, &flash)
	p.clearCaches()
	flash.Text = p.Translate("selection.undone", "n", restored)
	p.RedirectFlash(p.urlFor("/removed", ""), flash)
	return nil
}

// inTrashOrder returns nodes in the order of items, followed by those that are not among the items.
// A form has another order, because it lists photos first.
func inTrashOrder(items []space.TrashItem, nodes []catalog.NodeID) []catalog.NodeID {
	distanceFromEnd := make(map[catalog.NodeID]int, len(items))
	for i, item := range items {
		distanceFromEnd[item.NodeID] = len(items) - i
	}
	return slices.SortedStableFunc(slices.Values(nodes), func(a, b catalog.NodeID) int { return distanceFromEnd[b] - distanceFromEnd[a] })
}

func (p pathRequest) handlePurgeNodes(nodes []catalog.NodeID) error {
	preview, err := p.cfg.TrashPurger.Preview(p.R.Context(), p.UserSession.Account, p.spaceName, nodes)
	switch {
	case errors.Is(err, space.ErrBoxOutdated):
		p.Redirect(p.urlFor("/removed", "")) // return to the trash page, which says whose boxes are outdated
	case errors.Is(err, space.ErrNotFound):
		p.RedirectFlash(p.urlFor("/removed", ""), page.Flash{Text: p.Translate("delete-permanently.gone")})
	case err != nil:
		return err
	case p.R.Method == http.MethodPost:
		return p.purgeIfConfirmed(preview)
	default:
		return p.renderPurgeConfirmation(preview, p.NewForm(), false)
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
		return p.renderPurgeConfirmation(preview, f, true)
	}
	mode, err := p.chooseEraseMode(f, p.cfg.TrashPurger.ProtectsRecentContent())
	if err != nil {
		return err
	}
	if f.Failed() {
		return p.renderPurgeConfirmation(preview, f, false)
	}
	if err := p.cfg.TrashPurger.Purge(p.R.Context(), preview, p.R.PostForm["also"], mode); err != nil {
		return err
	}
	key, flash := "delete-permanently.done", page.Flash{}
	if mode == trash.KeepProtected {
		key, flash.Link, flash.LinkText = "delete-permanently.hidden", "/storage", p.Translate("storage.title")
	}
	flash.Text = p.Translate(key, "n", len(preview.Items), "name", collation.DisplayName(preview.Items[0].Entry.Name))
	p.RedirectFlash(p.urlFor("/removed", ""), flash)
	return nil
}

func (p pathRequest) renderPurgeConfirmation(preview *trash.PurgePreview, f *page.Form, changed bool) error {
	n, first := len(preview.Items), preview.Items[0].Entry
	body := purgeConfirmBody{
		Text: p.Translate("delete-permanently.text", "n", n), FreedSpaceText: p.Translate("delete-permanently.frees", "bytes", p.Translator.FormatBytes(preview.MaxFreedBytes)), RemainingReferences: p.listRemainingReferences(preview),
		FormAction: p.R.URL.RequestURI(), PreviewKey: preview.ConfirmationKey(), BackURL: p.urlFor("/removed", ""), ChangedSincePreview: changed, HasBackups: p.hasBackups(),
	}
	if body.Prompt = p.newErasePrompt(""); p.cfg.TrashPurger.ProtectsRecentContent() {
		body.Prompt.IsOptional, body.Prompt.HintKey = true, "delete-permanently.hint"
	}
	body.CheckedKeys = p.R.PostForm["also"]
	if n > 1 {
		body.EntryNamesText = summarizeNames(p, preview.Items, func(r catalog.TrashEntry) string { return r.Entry.Name })
	} else if first.IsDir {
		body.Text = p.Translate("delete-permanently.text.folder")
	}
	if p.mayPurgeOnlyCopy(preview.Items) {
		body.Text += " " + p.Translate("only-copy.purge")
	}
	if preview.MaxFreedBytes == 0 {
		body.FreedSpaceText = p.Translate("delete-permanently.frees.nothing")
	} else if len(preview.AffectedAlbums) > 0 {
		body.FreedSpaceText = p.Translate("delete-permanently.frees.albums", "bytes", p.Translator.FormatBytes(preview.MaxFreedBytes))
	}
	title := p.Translate("delete-permanently.title", "n", n, "name", collation.DisplayName(first.Name))
	if n == 2 {
		title = p.Translate("delete-permanently.title.both")
	}
	return p.Render("forgood", page.Page{Title: title, ActiveTab: "files", Form: f, Body: body})
}

func (p pathRequest) listRemainingReferences(preview *trash.PurgePreview) (list []remainingReference) {
	name := func(i space.Info) string { return i.Name }
	for _, a := range preview.AffectedAlbums {
		if len(a.RemovableFiles) > 0 {
			list = append(list, remainingReference{p.Translate("delete-permanently.album", "album", a.Title, "names", summarizeNames(p, a.RemovableFiles, name)), p.Translate("delete-permanently.album.out", "album", a.Title), a.SelectionKey})
		}
		if len(a.NonRemovableFiles) > 0 {
			list = append(list, remainingReference{Text: p.Translate("delete-permanently.album.theirs", "album", a.Title, "names", summarizeNames(p, a.NonRemovableFiles, name))})
		}
		if a.SearchFailed {
			list = append(list, remainingReference{Text: p.Translate("delete-permanently.album.unknown", "album", a.Title)})
		}
	}
	for _, l := range preview.AffectedLinks {
		if l.TargetName = collation.DisplayName(l.TargetName); l.TargetsPurgedItem {
			list = append(list, remainingReference{Text: p.Translate("delete-permanently.link.own", "name", l.TargetName, "at", p.FormatTime(l.CreatedAt))})
		} else {
			list = append(list, remainingReference{p.Translate("delete-permanently.link", "name", l.TargetName, "at", p.FormatTime(l.CreatedAt)), p.Translate("delete-permanently.link.end", "name", l.TargetName), l.SelectionKey})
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
