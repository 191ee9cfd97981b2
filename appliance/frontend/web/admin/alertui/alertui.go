// Package alertui is the page on which people say how they are told of trouble: their address, the
// circle's mail server, and a password for those who watch servers.
package alertui

import (
	"cmp"
	"context"
	"embed"
	"errors"

	"redhen/appliance/account/vault"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/alert"
	"redhen/appliance/health/mail"
	"redhen/raftnode/fsm/circlestate"
)

// Templates are those of the page.
//
//go:embed templates
var Templates embed.FS

// Path is where the page is.
const Path = "/me/tell"

// AccountLister are the accounts of the circle.
type AccountLister interface {
	Accounts() ([]circlestate.Account, error)
}

// Pages is the page. All fields are needed.
type Pages struct {
	Alerts   *alert.Notifier
	Accounts AccountLister
}

// Routes are for people who are logged in.
func (p *Pages) Routes() map[string]page.Handler {
	return map[string]page.Handler{
		"GET " + Path:               func(q *page.Request) error { return p.renderSettings(q, q.NewForm(), settingsBody{}) },
		"POST " + Path:              page.WithCommitTimeout(p.handleSetAddress),
		"POST " + Path + "/try":     p.handleSendTestMail,
		"POST " + Path + "/server":  requireKeeper(p.handleSetMailServer),
		"POST " + Path + "/stop":    requireKeeper(page.WithCommitTimeout(p.handleRemoveMailServer)),
		"POST " + Path + "/figures": requireKeeper(page.WithCommitTimeout(p.handleMetricsPassword)),
	}
}

func requireKeeper(fn page.Handler) page.Handler {
	return func(q *page.Request) error {
		if !q.IsKeeper() {
			return q.RenderKeepersOnly()
		}
		return fn(q)
	}
}

// settingsBody is what the page shows.
type settingsBody struct {
	FailedForm       string // the form that has something wrong: "address" or "server"
	IsKeeper         bool
	EmailAddress     string
	AppPasswordCount int
	// Of the circle's server; From is empty while there is none.
	SenderAddress, ServerAddress, ServerLogin, RootCAs, ConfiguredBy string
	MailProblem                                                      string
	// MetricsURL is their address. Key is the password for it, just after it was made.
	MetricsURL, MetricsPassword, MetricsUser string
	HasMetricsPassword                       bool
}

func (p *Pages) renderSettings(q *page.Request, f *page.Form, b settingsBody) error {
	server, err := p.Alerts.MailSettings()
	if errors.Is(err, vault.ErrLocked) {
		title := q.Translate("tell.title")
		return q.Render("message", page.Page{Title: title, ActiveTab: "me", Body: page.Message{Title: title, Text: q.Translate("tell.locked"), Link: "/me", LinkText: q.Translate("back.me")}})
	}
	to, addressErr := p.Alerts.Contact(q.User.Account)
	accounts, accountsErr := p.Accounts.Accounts()
	if err = errors.Join(err, addressErr, accountsErr); err != nil {
		return err
	}
	for _, acc := range accounts {
		if acc.ID == q.User.Account {
			b.AppPasswordCount = len(acc.AppPasswords)
		}
	}
	b.IsKeeper, b.EmailAddress, b.SenderAddress, b.ConfiguredBy = q.IsKeeper(), to.Mail, server.From, page.DisplayNames(accounts)[server.ConfiguredBy]
	if _, text, ok := DescribeMailProblem(q, p.Alerts); ok {
		b.MailProblem = text
	}
	if b.IsKeeper && server.From != "" {
		b.ServerAddress, b.ServerLogin, b.RootCAs = server.HostPort(), server.Login, server.RootCertsPEM
	}
	b.MetricsURL, b.MetricsUser, b.HasMetricsPassword = "http://"+q.R.Host+"/metrics", q.User.LoginName, p.Alerts.HasMetricsKey(q.User.Account)
	if q.R.TLS != nil {
		b.MetricsURL = "https://" + q.R.Host + "/metrics"
	}
	return q.Render("tell", page.Page{Title: q.Translate("tell.title"), ActiveTab: "me", Form: f, Body: b})
}

// DescribeMailProblem says what whoever looks has to mend about mail; false: nothing.
func DescribeMailProblem(q *page.Request, a *alert.Notifier) (head, text string, ok bool) {
	server, err := a.MailSettings()
	switch {
	case err != nil || server.Host == "":
		return "", "", false
	case q.IsKeeper() && a.IsPasswordExposed(server):
		return q.Translate("tell.exposed"), q.Translate("tell.exposed.text", "address", server.From), true
	}
	t := a.DeliveryFailure(q.User.Account)
	return q.Translate("tell.undelivered"), q.Translate("tell.undelivered.text") + " " + describeMailFailure(q, t), t != ""
}

func describeMailFailure(q *page.Request, t mail.FailureReason) string {
	return q.Translate(cmp.Or(map[mail.FailureReason]string{
		mail.ErrServerUnreachable: "tell.why.unreached", mail.ErrUntrustedCertificate: "tell.why.untrusted", mail.ErrTLSUnavailable: "tell.why.unlocked",
		mail.ErrLoginRejected: "tell.why.login", mail.ErrSenderRejected: "tell.why.sender", mail.ErrRecipientRejected: "tell.why.reader",
	}[t], "tell.why.refused"))
}

// describeTestMailError says why a letter for trial was not sent; false: err is something else.
func describeTestMailError(q *page.Request, err error) (text string, ok bool) {
	switch t, is := errors.AsType[mail.FailureReason](err); {
	case is:
		q.Logger.Info("mail for trial is not sent", "err", err)
		return describeMailFailure(q, t), true
	case errors.Is(err, alert.ErrTooManyTestMails):
		return q.Translate("tell.often"), true
	case errors.Is(err, alert.ErrNoMailServer):
		return q.Translate("tell.server.none"), true
	}
	return "", false
}

func (p *Pages) handleSetAddress(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	switch err := p.Alerts.SetEmailAddress(q.R.Context(), q.User.Account, f.Get("mail")); {
	case errors.Is(err, mail.ErrInvalidAddress):
		f.AddError("mail", "tell.wrong.address")
		return p.renderSettings(q, f, settingsBody{FailedForm: "address"})
	case err != nil:
		return err
	}
	q.WaitUntilVisible(func(context.Context) bool {
		to, _ := p.Alerts.Contact(q.User.Account)
		want, _ := mail.CleanAddress(f.Get("mail"))
		return to.Mail == want
	})
	flash := page.Flash{Text: q.Translate("tell.address.done")}
	if server, _ := p.Alerts.MailSettings(); f.Get("mail") == "" {
		flash.Text = q.Translate("tell.address.none")
	} else if server.Host == "" {
		flash.Details = []string{q.Translate("tell.server.none")}
	}
	q.RedirectFlash(Path, flash)
	return nil
}

func (p *Pages) handleSendTestMail(q *page.Request) error {
	err := p.Alerts.SendTestMail(q.R.Context(), q.User.Account)
	flash := page.Flash{Text: q.Translate("tell.tried")}
	if text, ok := describeTestMailError(q, err); ok {
		flash = page.Flash{Text: q.Translate("tell.untried"), Details: []string{text}, IsError: true}
	} else if err != nil {
		return err
	}
	q.RedirectFlash(Path, flash)
	return nil
}

// handleSetMailServer wants the password anew each time: else a keeper could have another's sent to a server of their own.
func (p *Pages) handleSetMailServer(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	s, err := mail.NewServer(f.Get("mail-server"), f.Get("mail-from"), f.Get("mail-login"), f.Get("mail-password"), f.Get("mail-roots"))
	if err == nil {
		err = p.Alerts.SetMailServer(q.R.Context(), q.User.Account, s)
	}
	switch text, ok := describeTestMailError(q, err); {
	case err == nil:
		q.RedirectFlash(Path, page.Flash{Text: q.Translate("tell.server.done"), Details: []string{q.Translate("tell.tried")}})
		return nil
	case ok:
		f.Error = text + " " + q.Translate("tell.unchanged")
	case errors.Is(err, mail.ErrInvalidAddress):
		f.AddError("mail-from", "tell.wrong.address")
	case errors.Is(err, mail.ErrInvalidServerName):
		f.AddError("mail-server", "tell.wrong.server")
	case errors.Is(err, mail.ErrInvalidRootCerts):
		f.AddError("mail-roots", "tell.wrong.roots")
	default:
		return err
	}
	return p.renderSettings(q, f, settingsBody{FailedForm: "server"})
}

func (p *Pages) handleRemoveMailServer(q *page.Request) error {
	if err := p.Alerts.RemoveMailServer(q.R.Context()); err != nil {
		return err
	}
	q.RedirectFlash(Path, page.Flash{Text: q.Translate("tell.server.stopped")})
	return nil
}

func (p *Pages) handleMetricsPassword(q *page.Request) error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	if f.Get("end") != "" {
		if err := p.Alerts.RevokeMetricsKey(q.R.Context(), q.User.Account); err != nil {
			return err
		}
		q.RedirectFlash(Path, page.Flash{Text: q.Translate("tell.figures.ended")})
		return nil
	}
	key, err := p.Alerts.CreateMetricsKey(q.R.Context(), q.User.Account)
	if err != nil {
		return err
	}
	return p.renderSettings(q, q.NewForm(), settingsBody{MetricsPassword: key})
}
