package backupui

import (
	"errors"
	"net/http"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
)

const codePath = Path + "/code"

// sheetLifetime is how long a keeper may see the backup code after they have entered their password.
const sheetLifetime = 30 * time.Minute

// sheet is the template data of the printable page with the backup code.
type sheet struct {
	Code, Date string
	Places     []string
	Houses     string // the circle's houses and their keepers; empty if it has only one house
	IsUnsaved  bool
}

// sheetPath returns the path at which the user can see a code for a while.
func sheetPath(q *page.Request, code backupapi.BackupCode) string {
	return codePath + "/" + q.FlashStore.Put(q.UserSession.Account, sheet{Code: code.Code}, sheetLifetime)
}

// pathAfterPairing returns the page that follows a pairing. That is the sheet if nobody has saved
// the code yet and the caller has entered their password.
func (p *Pages) pathAfterPairing(q *page.Request, by api.Caller) string {
	if p.Service.CodeState() != status.BackupCodeSaved {
		if code, err := backupapi.GetBackupCode.Do(q.R.Context(), q.Operations, by, backupapi.BackupRequest{}); err == nil {
			return sheetPath(q, code)
		}
	}
	return Path
}

// keeperCards returns the cards of the home page. It tells a keeper that their sheet is void, once
// somebody else has saved the new code. Until then, a fault tells all keepers.
func (p *Pages) keeperCards(q *page.Request, r status.Report) []page.ActionCard {
	cards := append(pausedRestoreCards(q, r), actionCards(q, r)...)
	isUntold := len(r.Backups) > 0 && p.Service.CodeState() == status.BackupCodeSaved
	if !isUntold || !p.Service.HasVoidSheet(q.UserSession.Account) {
		return cards
	}
	return append(cards, page.ActionCard{
		Key:         "backup-code-void",
		Urgency:     page.UrgencyProblem,
		Heading:     q.Translate("backups.code.void"),
		Text:        q.TranslateWithLinks("backups.code.void.text"),
		ButtonPath:  codePath,
		ButtonLabel: q.Translate("backups.code.show"),
	})
}

// handleCode asks for the password, and then shows the code or replaces it.
func handleCode(q *page.Request, f *page.Form) error {
	in, titleKey, textKey := backupapi.BackupRequest{ReplacesCode: f.Get("replace") != ""}, "backups.code.show", "backups.code.show.text"
	if in.ReplacesCode {
		titleKey, textKey = "backups.code.new", "backups.code.new.text"
	}
	code, err := page.Do(q, backupapi.GetBackupCode, in)
	switch {
	case q.IsUnconfirmed(err):
		return confirm(q, f, q.Translate(titleKey), q.Translate(textKey), "lock.continue", Path)
	case err != nil:
		return finish(q, Path, "", err)
	}
	q.Redirect(sheetPath(q, code))
	return nil
}

// handleSheet shows the code, and notes that it is saved when the keeper types its end back.
func (p *Pages) handleSheet(q *page.Request, f *page.Form) error {
	body, ok := page.GetFlash[sheet](q.FlashStore, q.UserSession.Account, q.R.PathValue("id"))
	if !ok {
		q.Redirect(codePath)
		return nil
	}
	if q.R.Method == http.MethodPost {
		err := p.Service.ConfirmCode(q.R.Context(), f.Get("group"))
		if !errors.Is(err, format.ErrWrongCode) {
			q.FlashStore.Delete(q.R.PathValue("id"))
			return finish(q, Path, "backups.code.confirmed", err)
		}
		if shown, _ := format.ParseCode(body.Code); shown.IsConfirmedBy(f.Get("group")) {
			return finish(q, Path, "", i18n.NewError("backups.code.changed"))
		}
		f.AddError("group", "lock.code.group.wrong")
	}
	body.Date, body.IsUnsaved = q.Translator.FormatLongDate(q.Now()), p.Service.CodeState() != status.BackupCodeSaved
	if r := q.Circle.Roster(); len(r.ActiveHouses()) > 1 {
		body.Houses = circle.DescribeHouses(q.Translator, r, r.ActiveBoxes(), q.UserNames())
	}
	for _, b := range p.Service.Report(q.Translator) {
		body.Places = append(body.Places, b.Title(q.Translator))
	}
	return q.Render("backup-code", page.Page{Title: q.Translate("backups.code"), ActiveTab: "more", ExtraStylesheet: "fridge.css", Form: f, Body: body})
}
