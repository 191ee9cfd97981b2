package filesui

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net/url"
	"path"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/media/filetype"
	"redhen/raftnode/fsm/catalog"
)

// handleFileAction dispatches a form from the file pages to the action that the "do" parameter
// names.
func (r *pageRequest) handleFileAction() error {
	p, err := r.resolvePath()
	if err != nil {
		return err
	}
	if action := r.R.URL.Query().Get("do"); action == "upload" {
		return p.handleFormUpload()
	} else if action == "version" {
		return p.handleNewVersion()
	}
	f, err := r.ParseForm()
	if err != nil {
		return err
	}
	switch r.R.URL.Query().Get("do") {
	case "uploaded":
		return p.handleUploadsFinished()
	case "replace":
		return p.handleReplace(f)
	case "several":
		return p.handleBulkAction(f)
	case "mkdir":
		return p.handleMkdir(f)
	case "browse":
		return p.handleFolderBrowser(f)
	case "star", "unstar":
		return p.handleStar(r.R.URL.Query().Get("do") == "star")
	case "task":
		return p.handleTask(f)
	case "rename":
		return p.handleRename(f)
	case "move":
		return p.handleMove(f)
	case "remove":
		return p.handleDelete()
	case "undo":
		return p.handleRestoreFromTrash(f)
	case "restore":
		return p.handleRestoreVersion(f)
	}
	return space.ErrNotFound
}

// redirectToFolder redirects to the listing of dir, at the page that the user was on, and shows the
// flash message n.
func (p pathRequest) redirectToFolder(dir string, n page.Flash) error {
	return p.redirectToListing(dir, "page", p.R.URL.Query().Get("page"), n)
}

// redirectToEntry redirects to the page of dir's listing that contains name, and shows the flash
// message n.
func (p pathRequest) redirectToEntry(dir, name string, n page.Flash) error {
	return p.redirectToListing(dir, "at", name, n)
}

func (p pathRequest) redirectToListing(dir, param, value string, n page.Flash) error {
	p.clearCaches()
	to := p.urlFor("/files", dir)
	if value != "" {
		to += "?" + param + "=" + url.QueryEscape(value)
	}
	p.RedirectFlash(to, n)
	return nil
}

// describeBackup returns a message that says whether a change that the user just made is backed up.
// The argument copies is the number of houses that stored the change when it was acknowledged. The
// message omits a number above one, because the page's live backup status soon shows a higher one.
func (p pathRequest) describeBackup(copies int) string {
	r, _ := p.briefReport() // on error, the empty report has no spaces
	switch s, ok := r.SpaceByName(p.storageSpaceName()); {
	case s.AllEvicted:
		return p.Translate("kept.for-now")
	case r.HasDeparted(), ok && copies <= 1 && s.PossibleCopies <= 1:
		return p.Translate("kept.here") // no other house is going to get a copy
	case copies > 1:
		return p.Translate("kept.done")
	}
	return p.Translate("kept", "n", 1)
}

// addBackupStatus says in a flash message where a change is stored. Only a change that no other house
// has yet gets a line of its own, because such a line keeps the message open.
func (p pathRequest) addBackupStatus(flash *page.Flash, copies int) {
	if status := p.describeBackup(copies); status == p.Translate("kept.done") {
		flash.Text += " " + status
	} else {
		flash.Details = append(flash.Details, status)
	}
}

// writeResultMessage returns the flash message for the write result a. The message key and the
// name-value pairs select and fill in the translated text. The message also says whether the write
// is backed up, and whether a concurrent change caused it to be saved as a conflict copy under
// another name.
func (p pathRequest) writeResultMessage(key string, a space.WriteResult, pairs ...any) page.Flash {
	n := page.Flash{Text: p.Translate(key, append(pairs, "name", a.Info.Name)...)}
	p.addBackupStatus(&n, a.DurableCopyCount)
	if a.IsConflictCopy {
		n.Details = append(n.Details, p.Translate("beside", "name", a.Info.Name))
	}
	return n
}

func (p pathRequest) handleMkdir(f *page.Form) error {
	a, ok := p.createFolder(f)
	if !ok {
		return p.renderFolderPage(f)
	}
	return p.redirectToEntry(p.path, a.Info.Name, p.writeResultMessage("file-action.mkdir", a))
}

// createFolder creates the subfolder that the form names. If it fails, the form says why.
func (p pathRequest) createFolder(f *page.Form) (a space.WriteResult, ok bool) {
	if !f.Require("folder") {
		return a, false
	}
	err := space.CheckName(f.Get("folder"))
	if err == nil {
		a, err = p.fs.Mkdir(p.R.Context(), space.Join(p.path, f.Get("folder")), space.WriteOptions{})
	}
	if err != nil {
		f.FieldErrors["folder"] = p.explainErrorWithAdvice(err)
	}
	return a, err == nil
}

// explainErrorWithAdvice explains err to the user: what happened and what to do.
func (p pathRequest) explainErrorWithAdvice(err error) string {
	t := space.ExplainErrorIn(p.Translator.WithLinks(), err)
	return t.Problem + " " + t.Advice
}

func (p pathRequest) handleRename(f *page.Form) error {
	dir, old := space.Split(p.path)
	name := f.Get("name")
	if !f.Require("name") {
		return p.renderRenameDialog(f)
	}
	if f.Get("exact") == "" {
		name = p.preserveExtension(dir, old, name)
	}
	if err := space.CheckName(name); err != nil {
		f.FieldErrors["name"] = p.explainErrorWithAdvice(err)
		return p.renderRenameDialog(f)
	}
	if name == old {
		return p.redirectToFolder(dir, page.Flash{Text: p.Translate("file-action.nothing")})
	}
	return p.confirmRename(name, func() error { return p.rename(name, f) })
}

func (p pathRequest) rename(name string, f *page.Form) error {
	dir, old := space.Split(p.path)
	a, err := p.moveEntry(p.path, space.Join(dir, name))
	if isConcurrentChange(err) {
		return p.redirectAfterConcurrentChange()
	}
	if err != nil {
		f.FieldErrors["name"] = p.explainErrorWithAdvice(err)
		return p.renderRenameDialog(f)
	}
	n := p.writeResultMessage("file-action.rename", a, "old", old)
	n.SetUndo(p.urlFor("/files", space.Join(dir, a.Info.Name))+"?do=rename", p.Translate("undo"), "name", old, "exact", "yes")
	return p.redirectToEntry(dir, a.Info.Name, n)
}

// preserveExtension returns the new name of a file with the old extension appended, if the user
// apparently forgot the extension. If the typed name is already taken, it is returned unchanged, so
// that the error refers to what the user typed.
func (p pathRequest) preserveExtension(dir, old, typed string) string {
	name := filetype.PreserveExtension(old, typed)
	if name == typed {
		return typed
	}
	if info, err := p.fs.Stat(p.R.Context(), p.path); err != nil || info.IsDir {
		return typed
	}
	if _, err := p.fs.Stat(p.R.Context(), space.Join(dir, typed)); err == nil || space.CheckName(name) != nil {
		return typed
	}
	return name
}

func (p pathRequest) handleMove(f *page.Form) error {
	dir, name := space.Split(p.path)
	to, err := space.Clean(f.Get("to"))
	if err != nil {
		return err
	}
	if to == dir {
		return p.redirectToFolder(dir, page.Flash{Text: p.Translate("file-action.nothing")})
	}
	a, err := p.moveEntry(p.path, space.Join(to, name))
	if isConcurrentChange(err) {
		return p.redirectAfterConcurrentChange()
	}
	if err != nil {
		f.FieldErrors["to"] = p.explainErrorWithAdvice(err)
		return p.rerenderWithErrors(f)
	}
	n := p.writeResultMessage("file-action.move", a, "to", folderDisplayName(to, p.rootTitle()))
	n.SetUndo(p.urlFor("/files", space.Join(to, a.Info.Name))+"?do=move", p.Translate("undo"), "to", dir)
	return p.redirectToFolder(dir, n)
}

// isConcurrentChange reports whether err means that someone else has moved or deleted the file
// since the page was shown. That may have happened in this house, or concurrently in another one.
func isConcurrentChange(err error) bool {
	return errors.Is(err, space.ErrNotFound) || errors.Is(err, space.ErrPrecondition)
}

// redirectAfterConcurrentChange tells the user that someone else has moved or deleted the file in
// the meantime. It redirects to the parent folder, where a renamed file appears under its new name.
func (p pathRequest) redirectAfterConcurrentChange() error {
	dir, name := space.Split(p.path)
	return p.redirectToFolder(dir, page.Flash{IsError: true, Text: p.Translate("file-action.meanwhile", "name", name), Details: []string{p.Translate("file-action.meanwhile.do")}})
}

func folderDisplayName(dir, root string) string {
	if dir == "/" {
		return root
	}
	return path.Base(dir)
}

// rerenderWithErrors renders the page of the file or folder again, with the errors in f.
func (p pathRequest) rerenderWithErrors(f *page.Form) error {
	info, err := p.fs.Stat(p.R.Context(), p.path)
	if err != nil {
		return err
	}
	if info.IsDir {
		return p.renderFolderPage(f)
	}
	return p.renderFilePage(info, f)
}

func (p pathRequest) handleDelete() error {
	info, err := p.fs.Stat(p.R.Context(), p.path)
	if isConcurrentChange(err) {
		return p.redirectAfterConcurrentChange()
	}
	if err != nil {
		return err
	}
	return p.confirmDeletion([]space.Info{info}, func() error { return p.deleteEntry(info) })
}

func (p pathRequest) deleteEntry(info space.Info) error {
	dir, name := space.Split(p.path)
	_, err := p.removeEntry(p.path)
	if isCalendarDataError(err) {
		return p.renderDeleteRefused()
	}
	if err != nil {
		return err
	}
	n := page.Flash{Text: p.Translate("file-action.remove", "name", name), Details: p.describeLostAccess(info)}
	n.SetUndo(p.urlFor("/files", dir)+"?do=undo", p.Translate("undo"), "node", info.NodeID.String(), "exact", "yes")
	return p.redirectToFolder(dir, n)
}

// handleRestoreFromTrash restores one or more files or folders from the trash. A single photo
// returns with the files that belong to it, unless the form has the field "exact". The field "back"
// then names the page to return to.
func (p pathRequest) handleRestoreFromTrash(f *page.Form) error {
	ids := strings.Fields(f.Get("node"))
	if len(ids) > maxSelectedEntries {
		return space.LimitError("selection-limit", maxSelectedEntries)
	}
	if len(ids) == 1 && f.Get("exact") == "" {
		return p.restoreWithCompanions(ids[0])
	}
	results, errs := space.WriteConcurrently(ids, func(id string) (space.WriteResult, error) {
		node, err := parseNodeID(id)
		if err != nil {
			return space.WriteResult{}, err
		}
		return p.fs.RestoreFromTrash(p.R.Context(), node, space.WriteOptions{})
	})
	if err := cmp.Or(errs...); err != nil {
		return err
	}
	if len(ids) == 0 {
		return space.ErrNotFound
	}
	dir, flash := p.path, page.Flash{Text: p.Translate("selection.undone", "n", len(ids))}
	if len(ids) == 1 {
		dir, _ = space.Split(results[0].Info.Path)
		flash = p.writeResultMessage("file-action.undo", results[0])
	}
	if f.Get("back") == "" {
		return p.redirectToFolder(dir, flash)
	}
	p.clearCaches()
	p.RedirectFlash(page.SafeRedirectPath(f.Get("back")), flash)
	return nil
}

// parseNodeIDs parses the IDs of a selection.
func parseNodeIDs(ids []string) (nodes []catalog.NodeID, err error) {
	if len(ids) > maxSelectedEntries {
		return nil, space.LimitError("selection-limit", maxSelectedEntries)
	}
	nodes = make([]catalog.NodeID, len(ids))
	for i, id := range ids {
		if nodes[i], err = parseNodeID(id); err != nil {
			return nil, err
		}
	}
	return nodes, nil
}

func parseNodeID(s string) (node catalog.NodeID, err error) {
	b, err := hex.DecodeString(s)
	if err != nil || len(b) != len(node) {
		return node, space.ErrNotFound
	}
	copy(node[:], b)
	return node, nil
}

// handleRestoreVersion makes an old version of a file the current one.
func (p pathRequest) handleRestoreVersion(f *page.Form) error {
	id, err := catalog.ParseWriteID(f.Get("version"))
	if err != nil {
		return space.ErrNotFound
	}
	a, err := p.fs.RestoreVersion(p.R.Context(), p.path, id, space.WriteOptions{})
	if err != nil {
		return err
	}
	a.Info.Name = path.Base(p.path)
	p.RedirectFlash(p.urlFor("/files", p.path), p.writeResultMessage("file-action.restore", a))
	return nil
}
