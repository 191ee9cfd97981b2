// Package fetchui serves the page on which a user gets a folder back from an encrypted backup.
package fetchui

import (
	"embed"
	"net/url"
	"time"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n/userinput"
)

//go:embed templates
var templates embed.FS

const pagePath = "/backups/fetch"

// Pages serves the page. All fields are required.
type Pages struct {
	HasBackups  func() bool
	LocalTime   func() time.Time // in the box's time zone
	LastRestore func() rebuild.Record
}

// Routes returns the handlers and templates of the page.
func (p Pages) Routes() page.Routes {
	return page.Routes{
		Templates: templates,
		Authenticated: map[string]page.Handler{
			"GET " + pagePath:      p.handlePage,
			"POST " + pagePath:     page.WithForm(p.handleStart),
			"GET /live" + pagePath: p.handleLive,
		},
		MenuEntry: func(q *page.Request) (page.MenuEntry, bool) {
			return page.MenuEntry{Path: pagePath, Label: q.Translate("fetch.title"), IsAdvanced: true}, p.HasBackups()
		},
	}
}

// fetchView is the template data of the user's last fetch.
type fetchView struct {
	backupapi.BackupFetch
	DateText, FolderURL string
	// RestoreDate is the date of a restore that has lost files. It is empty if there was none.
	RestoreDate string
}

func (p Pages) view(q *page.Request) (fetchView, error) {
	f, err := page.Do(q, backupapi.GetBackupFetch, api.UserRequest{})
	folder := url.URL{Path: "/files/" + q.UserSession.LoginName + f.Folder}
	zone := p.LocalTime().Location()
	v := fetchView{BackupFetch: f, DateText: q.Translator.FormatDate(f.BackupTime.In(zone)), FolderURL: folder.EscapedPath()}
	if restore := p.LastRestore(); restore.LacksFiles {
		v.RestoreDate = q.Translator.FormatDate(restore.RestoredAt.In(zone))
	}
	return v, err
}

// handlePage shows the form. The link in the notice about a restore ticks the option for missing files.
func (p Pages) handlePage(q *page.Request) error {
	f := q.NewForm()
	f.Values["before-restore"] = q.R.URL.Query().Get("before-restore")
	return p.render(q, f)
}

func (p Pages) render(q *page.Request, f *page.Form) error {
	v, err := p.view(q)
	if err != nil {
		return err
	}
	return q.Render("fetch", page.Page{Title: q.Translate("fetch.title"), ActiveTab: "more", Form: f, Body: v, AutoUpdates: v.IsRunning})
}

func (p Pages) handleLive(q *page.Request) error {
	return q.ServeLiveFragment("fetch", "now", func() (any, <-chan struct{}, error) {
		v, err := p.view(q)
		return v, nil, err
	})
}

func (p Pages) handleStart(q *page.Request, f *page.Form) error {
	day := p.LocalTime()
	if typed := f.Get("day"); typed != "" {
		var ok bool
		if day, ok = userinput.Date(typed); !ok {
			f.AddError("day", "fetch.bad-day")
			return p.render(q, f)
		}
	}
	before := time.Date(day.Year(), day.Month(), day.Day()+1, 0, 0, 0, 0, p.LocalTime().Location())
	if restore := p.LastRestore(); f.Get("before-restore") != "" && restore.LacksFiles && restore.RestoredAt.Before(before) {
		// On a box with a slow clock, the restore has the very time of its backup.
		before = restore.RestoredAt.Add(time.Millisecond).In(before.Location())
	}
	if err := page.Run(q, backupapi.StartBackupFetch, backupapi.BackupFetchRequest{Path: f.Get("folder"), Before: before}); err != nil {
		return q.RenderFormError(f, err, func(f *page.Form) error { return p.render(q, f) })
	}
	q.Redirect(pagePath)
	return nil
}
