package maintenance

import (
	"context"
	"errors"
	"io"
	"strconv"

	"redhen/appliance/frontend/page"
	"redhen/appliance/system/update"
)

// updateNotesBody is the template data of the page that asks before the box installs an update
// file, and shows the file's notes if it has any.
type updateNotesBody struct {
	update.Preview
	URL       string // where the file is; empty if it was uploaded
	NeedsFile bool   // the box could not store the upload, so the keeper must select the file again
}

func renderUpdateNotes(q *page.Request, body updateNotesBody) error {
	return q.Render("update-notes", page.Page{Title: q.Translate("update.title"), ActiveTab: "more", Form: q.NewForm(), Body: body})
}

// needsNotesPage reports whether the keeper has yet to confirm an update file.
func needsNotesPage(q *page.Request, preview update.Preview) bool {
	query := q.R.URL.Query()
	// The forms of the notes page name the release that the keeper has confirmed.
	if query.Get("seen") == strconv.FormatUint(preview.ReleaseNumber, 10) {
		return false
	}
	// The pages' forms have one of these parameters. A script that posts a file has neither, and
	// expects a file without notes to be installed at once.
	isFromPage := query.Has("ask") || query.Has("seen")
	return isFromPage || preview.Notes != ""
}

// stageUpdate stores an uploaded update file, and asks whether to install it.
func (p *Pages) stageUpdate(ctx context.Context, q *page.Request, preview update.Preview, file io.Reader) error {
	err := p.Updater.Stage(ctx, file)
	if err != nil && !errors.Is(err, update.ErrNotStaged) {
		return p.renderRefusedUpload(q, err)
	}
	return renderUpdateNotes(q, updateNotesBody{Preview: preview, NeedsFile: err != nil})
}

// handleInstallStaged installs the uploaded file that the keeper has confirmed. It continues if
// the client disconnects.
func (p *Pages) handleInstallStaged(q *page.Request) error {
	number, err := strconv.ParseUint(q.R.URL.Query().Get("seen"), 10, 64)
	if err != nil || number == 0 {
		return p.renderRefusedUpload(q, update.ErrNotStaged)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(q.R.Context()), updateInstallTimeout)
	defer cancel()
	release, err := p.Updater.InstallStaged(ctx, number)
	if err != nil {
		return p.renderRefusedUpload(q, err)
	}
	return p.renderUpdateInstalled(q, release)
}

// renderRefusedUpload shows why the box has not installed an uploaded file.
func (p *Pages) renderRefusedUpload(q *page.Request, err error) error {
	q.Logger.Warn("update refused", "err", err)
	io.Copy(io.Discard, q.R.Body) // a browser that is still sending may lose the response (RFC 9112, 9.6)
	f := q.NewForm()
	f.FieldErrors["update"] = update.DescribeError(q.Translator, err)
	return p.renderMaintenancePage(q, f, "update")
}
