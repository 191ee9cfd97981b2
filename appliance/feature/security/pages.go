package security

import (
	"context"
	"embed"
	"slices"
	"strconv"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/account/audit"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

//go:embed templates
var templates embed.FS

const (
	pagePath = "/me/security"
	// maxFlashNames is the number of credentials that a flash message names.
	maxFlashNames = 5
)

// manageURLs has the pages of the credentials that this page cannot revoke itself.
var manageURLs = map[audit.Kind]string{
	audit.ShareLink: "/links", audit.Invitation: "/invite/person", audit.ClientSecret: "/services", audit.MetricsPassword: "/box/metrics", audit.AlertAddress: "/me/tell",
	audit.DailyMailAddress: "/shared/email",
}

// Pages serves the page. All fields are required.
type Pages struct {
	Log           *audit.Log
	FindAccount   func(login string) (circlestate.Account, error)
	RemovePasskey func(ctx context.Context, user ident.AccountID, id []byte) error
}

// Routes returns the handlers and the template of the page, and its cards on the home page.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: templates, Settings: settings, PasswordWarning: p.resetWarning, Cards: page.Cards{page.CardsSecurity: p.actionCards}, Authenticated: map[string]page.Handler{
		"GET " + pagePath:              p.handlePage,
		"POST " + pagePath:             page.WithCommitTimeout(page.WithForm(p.handleDismiss)),
		"POST " + pagePath + "/revoke": page.WithCommitTimeout(page.WithForm(p.handleRevoke)),
	}}
}

func settings(q *page.Request) []page.Setting {
	return []page.Setting{{
		Section: page.SectionAccount, Order: 45, Path: pagePath,
		Label: q.Translate("audit.title"), Detail: q.Translate("audit.offer"), KeywordsKey: "keywords.security-activity",
	}}
}

type pageBody struct {
	Notices          []noticeView
	Keepers          string
	RetentionDays    int
	SeenUntil        int64 // the time of the newest notice that is not dismissed, in Unix milliseconds, or zero
	HasResetPassword bool  // the password has not been changed since it was reset in another browser
}

type noticeView struct {
	Heading, Details, Advice string
	Credentials              []credentialRow
}

type credentialRow struct{ ID, Label, TimeText, ManageURL string }

func (p *Pages) handlePage(q *page.Request) error {
	notices, err := p.Log.Notices(q.UserSession.Account)
	if err != nil {
		return err
	}
	body := pageBody{Keepers: q.AllKeepers(), RetentionDays: int(audit.Retention.Hours() / 24)}
	for _, n := range notices {
		credentials, err := p.Log.Credentials(q.UserSession.Account, n)
		if err != nil {
			return err
		}
		if n.Kind == audit.PasswordReset && !isOwn(q, n) {
			body.HasResetPassword = n.PasswordID == p.Log.PasswordID(q.UserSession.Account)
		}
		if body.Notices = append(body.Notices, newNoticeView(q, n, credentials)); !n.IsDismissed {
			body.SeenUntil = max(body.SeenUntil, n.Last.UnixMilli())
		}
	}
	return q.Render("security", page.Page{Title: q.Translate("audit.title"), ActiveTab: "more", Body: body})
}

func newNoticeView(q *page.Request, n audit.Notice, credentials []audit.Credential) noticeView {
	view := noticeView{Heading: n.Heading(q.Translator), Details: n.Details(q.Translator, q.Now())}
	adviceKey := "audit." + string(n.Kind) + ".do"
	if n.Kind == audit.PasswordReset && len(credentials) == 0 {
		adviceKey = "audit.reset.nothing"
	} else if len(credentials) == 0 && slices.Contains([]audit.Kind{audit.AppPassword, audit.AccessKey, audit.RunnerToken}, n.Kind) {
		adviceKey = "audit.all-revoked"
	}
	if q.Translator.HasMessage(adviceKey) {
		view.Advice = q.TranslateWithLinks(adviceKey)
	}
	for _, c := range credentials {
		row := credentialRow{ID: c.ID, Label: label(q, c)}
		if q.HasPage(manageURLs[c.Kind]) {
			row.ManageURL = manageURLs[c.Kind]
		}
		if !c.CreatedAt.IsZero() {
			row.TimeText = audit.FormatTime(q.Translator, c.CreatedAt, q.Now())
		}
		view.Credentials = append(view.Credentials, row)
	}
	return view
}

func label(q *page.Request, c audit.Credential) string {
	kind := q.Translate("audit.credential." + string(c.Kind))
	if c.Name == "" {
		return kind
	}
	return q.Translate("audit.credential", "kind", kind, "name", c.Name)
}

func (p *Pages) handleDismiss(q *page.Request, f *page.Form) error {
	seenUntil, _ := strconv.ParseInt(f.Get("seen"), 10, 64) // an invalid time dismisses nothing
	if err := p.Log.Dismiss(q.R.Context(), q.UserSession.Account, time.UnixMilli(seenUntil)); err != nil {
		q.RedirectFlash(pagePath, page.Flash{IsError: true, Text: q.ErrorMessage(err)})
		return nil
	}
	q.Redirect("/")
	return nil
}

func (p *Pages) handleRevoke(q *page.Request, f *page.Form) error {
	all, err := p.Log.AllCredentials(q.UserSession.Account)
	switch i := slices.IndexFunc(all, func(c audit.Credential) bool { return c.ID == f.Get("id") }); {
	case i < 0: // it has been revoked already
	case all[i].Kind == audit.Passkey:
		user, lookupErr := p.FindAccount(q.UserSession.LoginName)
		if lookupErr != nil {
			return lookupErr
		}
		if account.NeedsPasswordToRemovePasskey(user) && q.Confirm() != nil {
			return q.ConfirmPasskeyRemoval(f, pagePath)
		}
		err = p.RemovePasskey(q.R.Context(), q.UserSession.Account, all[i].PasskeyID)
	default:
		err = page.Run(q, boxapi.RemoveAppPassword, boxapi.RemoveAppPasswordRequest{ID: all[i].ID})
	}
	flash := page.Flash{Text: q.Translate("audit.revoked")}
	if err != nil {
		flash = page.Flash{IsError: true, Text: q.ErrorMessage(err)}
	}
	q.RedirectFlash(pagePath, flash)
	return nil
}

// isOwn reports whether a notice is only about what the user has done in this browser.
func isOwn(q *page.Request, n audit.Notice) bool {
	return q.IsOwnAction(page.OwnAction(n.Fingerprint()))
}

// actionCards returns one card for all notices that the user has neither dismissed nor caused in this
// browser.
func (p *Pages) actionCards(q *page.Request, _ status.Report) []page.ActionCard {
	notices, _ := p.Log.Notices(q.UserSession.Account) // after an error, the next page load asks again
	if notices = slices.DeleteFunc(notices, func(n audit.Notice) bool { return n.IsDismissed || isOwn(q, n) }); len(notices) == 0 {
		return nil
	}
	heading, text := notices[0].Heading(q.Translator), notices[0].Details(q.Translator, q.Now())
	if len(notices) > 1 {
		heading, text = q.Translate("audit.several"), heading+"."
		for _, n := range notices[1:] {
			text += " " + n.Heading(q.Translator) + "."
		}
	}
	return []page.ActionCard{{Urgency: page.UrgencyDanger, Key: "audit " + notices[0].Last.Format(time.DateOnly), Heading: heading, Text: text, ButtonPath: pagePath, ButtonLabel: q.Translate("audit.review")}}
}

// resetWarning returns a message that names the credentials which were created since the user's
// password was reset. It returns false if there are none, or if the password was chosen in this
// browser. It ignores whether the notice was dismissed, because whoever reset the password could
// have done that.
func (p *Pages) resetWarning(q *page.Request) (page.Flash, bool) {
	reset, ok := p.Log.ResetNotice(q.UserSession.Account)
	if !ok || isOwn(q, reset) {
		return page.Flash{}, false
	}
	credentials, _ := p.Log.Credentials(q.UserSession.Account, reset)
	flash := page.Flash{Link: pagePath, LinkText: q.Translate("audit.review")}
	flash.Text = q.Translate("audit.reset.warning", "n", len(credentials), "time", audit.FormatTime(q.Translator, reset.First, q.Now()))
	for _, c := range credentials[:min(len(credentials), maxFlashNames)] {
		flash.Details = append(flash.Details, label(q, c))
	}
	return flash, len(credentials) > 0
}
