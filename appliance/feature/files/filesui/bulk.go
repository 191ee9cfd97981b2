package filesui

import (
	"cmp"
	"errors"
	"strings"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
)

// maxSelectedEntries is the maximum number of entries in one bulk action.
const maxSelectedEntries = 500

// handleBulkAction applies one action to all selected files and folders.
func (p pathRequest) handleBulkAction(f *page.Form) error {
	names := p.R.Form["pick"]
	if joined := p.R.Form.Get("picks"); joined != "" { // the undo button and the folder browser send all names in this one field, joined by slashes
		names = strings.Split(joined, "/")
	}
	switch {
	case len(names) == 0:
		return p.redirectToFolder(p.path, page.Flash{Text: p.Translate("selection.none"), IsError: true})
	case len(names) > maxSelectedEntries:
		return space.LimitError("selection-limit", maxSelectedEntries)
	}
	action := f.Get("what")
	if (action == "move" || action == "copy") && !p.R.Form.Has("to") {
		p.Redirect(p.newFolderBrowser(action, names).startURL())
		return nil
	}
	infos, err := p.statSelected(names)
	if err != nil {
		return err
	}
	dest, err := p.resolveDestination(f.Get("into"), p.R.Form.Get("to"))
	if err != nil {
		return err
	}
	switch action {
	case "move":
		return p.confirmMove(infos, dest, func() error { return p.moveSelected(infos, dest) })
	case "copy":
		return p.confirmCopy(infos, dest, func() error { return p.copySelected(infos, dest) })
	case "remove":
		return p.confirmDeletion(infos, func() error { return p.redirectToFolder(p.path, p.deleteEntries(infos)) })
	case "zip":
		_, name := space.Split(p.path)
		return p.streamZip(cmp.Or(name, p.rootFolderName()), infos)
	}
	return space.ErrNotFound
}

// statSelected looks up the named entries in this folder. It skips entries that no longer exist.
func (p pathRequest) statSelected(names []string) (infos []space.Info, err error) {
	for _, name := range names {
		if err := space.CheckName(name); err != nil {
			return nil, err
		}
		info, err := p.fs.Stat(p.R.Context(), space.Join(p.path, name))
		if errors.Is(err, space.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		infos = append(infos, info)
	}
	return infos, nil
}

// bulkResult collects the results of a bulk action.
type bulkResult struct {
	succeededNames  []string // names of the entries for which the action succeeded
	minCopies       int      // the smallest number of houses that store one of the writes
	failureMessages []string // one message for each entry that failed
}

func (r *bulkResult) add(p pathRequest, info space.Info, a space.WriteResult, err error) {
	if err != nil {
		r.failureMessages = append(r.failureMessages, p.Translate("upload.failed", "name", info.Name, "why", space.ExplainErrorIn(p.Translator.WithLinks(), err).String()))
		return
	}
	if len(r.succeededNames) == 0 || a.DurableCopyCount < r.minCopies {
		r.minCopies = a.DurableCopyCount
	}
	r.succeededNames = append(r.succeededNames, a.Info.Name)
}

// deleteEntries moves entries to the trash, and returns a message that offers to undo that.
func (p pathRequest) deleteEntries(infos []space.Info) page.Flash {
	var t bulkResult
	var nodes []string
	results, errs := space.WriteConcurrently(infos, func(info space.Info) (space.WriteResult, error) {
		return p.removeEntry(info.Path)
	})
	for i, info := range infos {
		results[i].Info.Name = info.Name
		t.add(p, info, results[i], errs[i])
		if errs[i] == nil {
			nodes = append(nodes, info.NodeID.String())
		}
	}
	n := p.bulkResultMessage(t, p.Translate("selection.removed", "n", len(t.succeededNames), "name", t.firstName()))
	if len(nodes) > 0 {
		n.Details = append(n.Details, p.describeLostAccess(infos...)...)
		n.SetUndo(p.urlFor("/files", p.path)+"?do=undo", p.Translate("undo"), "exact", "yes", "node", strings.Join(nodes, " "))
	}
	return n
}

// firstName returns the name of the first entry that succeeded, or an empty string.
func (r *bulkResult) firstName() string {
	if len(r.succeededNames) == 0 {
		return ""
	}
	return r.succeededNames[0]
}

// bulkResultMessage returns the flash message for a bulk action. The argument successText describes
// the entries that succeeded.
func (p pathRequest) bulkResultMessage(t bulkResult, successText string) page.Flash {
	n := page.Flash{Text: successText, IsError: len(t.failureMessages) > 0, Details: t.failureMessages}
	if len(t.succeededNames) == 0 {
		n.Text = p.Translate("selection.failed")
	}
	return n
}
