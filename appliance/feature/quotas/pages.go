package quotas

import (
	"embed"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n/userinput"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
)

// Templates holds the HTML templates of this package.
//
//go:embed templates
var Templates embed.FS

// Pages serves the quota page.
type Pages struct {
	Circle         *circle.Circle
	StatusReporter status.Reporter
}

const quotaPagePath = "/box/room"

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{Templates: Templates, BoxKeeper: map[string]page.Handler{
		"GET " + trafficPagePath:  func(q *page.Request) error { return p.renderTrafficPage(q, q.NewForm()) },
		"POST " + trafficPagePath: page.WithCommitTimeout(page.WithForm(p.handleSaveTrafficCap)),
		"GET " + quotaPagePath:    func(q *page.Request) error { return p.renderQuotaPage(q, q.NewForm()) },
		"POST " + quotaPagePath:   page.WithCommitTimeout(page.WithForm(p.handleSaveQuotas)),
	}}
}

// quotaBody is the template data of the quota page.
type quotaBody struct {
	page.BoxNames
	UnavailableReason string // why quotas cannot be set yet
	Users             []userQuotaRow
}

// userQuotaRow is the row of one user on the quota page.
type userQuotaRow struct {
	FormFieldName, Name string
	UsedBytesText       string
	QuotaGB             string // empty if unlimited
}

func quotaFieldName(user ident.AccountID) string { return "room-" + string(user) }

func (p *Pages) renderQuotaPage(q *page.Request, f *page.Form) error {
	settings, err := p.Circle.BoxSettings()
	if err != nil {
		return err
	}
	accounts, err := p.Circle.Accounts()
	if err != nil {
		return err
	}
	r, err := p.StatusReporter.Report(q.R.Context())
	if err != nil {
		return err
	}
	b, names := quotaBody{BoxNames: q.LocalBoxNames(), UnavailableReason: r.Quotas.DescribePendingUpdates(q.Translator)}, account.DisplayNames(accounts)
	for _, a := range accounts {
		if a.ID == q.UserSession.Account {
			continue
		}
		row := userQuotaRow{FormFieldName: quotaFieldName(a.ID), Name: names[a.ID], UsedBytesText: q.Translator.FormatBytes(r.Quotas.ByUser[a.ID].UsedBytes)}
		if limit, bounded := settings.AccountQuotas[a.ID]; bounded {
			row.QuotaGB = userinput.Format(q.Translator, limit, userinput.Gigabyte)
		}
		b.Users = append(b.Users, row)
	}
	collation.Sort(b.Users, func(p userQuotaRow) string { return p.Name })
	return q.Render("room", page.Page{Title: q.Translate("quota.title"), ActiveTab: "more", Form: f, Body: b})
}

func (p *Pages) handleSaveQuotas(q *page.Request, f *page.Form) error {
	accounts, err := p.Circle.Accounts()
	if err != nil {
		return err
	}
	limits := map[string]int64{}
	for _, a := range accounts {
		if field := quotaFieldName(a.ID); f.Get(field) != "" && a.ID != q.UserSession.Account {
			limits[a.LoginName] = f.ParseField(field, userinput.Size)
		}
	}
	if f.Failed() {
		return p.renderQuotaPage(q, f)
	}
	if err := page.Run(q, boxapi.SetQuota, boxapi.SetQuotaRequest{UserLimits: limits}); err != nil {
		return q.RenderFormError(f, err, func(f *page.Form) error { return p.renderQuotaPage(q, f) })
	}
	return q.RedirectWithMessage(quotaPagePath, q.Translate("box.done"))
}
