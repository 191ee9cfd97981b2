// Package fetchui serves the pages on which a user finds files in the encrypted backups and gets them
// back, and on which an owner brings back what the circle has lost.
package fetchui

import (
	"context"
	"embed"
	"net/url"
	"time"

	"redhen/appliance/feature/backups/backupapi"
	"redhen/appliance/feature/backups/browse"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/files/audience"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/page"
	"redhen/appliance/i18n"
	"redhen/appliance/i18n/userinput"
	"redhen/provision/ident"
)

//go:embed templates
var templates embed.FS

const (
	pagePath     = "/backups/fetch"
	downloadPath = pagePath + "/download"
	liveListPath = "/live" + pagePath + "/list"
)

// Pages serves the pages for the files in the backups. All fields are required.
type Pages struct {
	HasBackups  func() bool
	FormatLevel func() uint64    // of the circle
	LocalTime   func() time.Time // in the box's time zone
	LastRestore func() rebuild.Record
	OpenFile    func(context.Context, ident.AccountID, backupapi.BackupItem) (*browse.File, error)
}

// Routes returns the handlers and templates of the pages.
func (p Pages) Routes() page.Routes {
	return page.Routes{
		Templates: templates,
		Authenticated: map[string]page.Handler{
			"GET " + pagePath:      p.handlePage,
			"POST " + pagePath:     page.WithForm(p.handleStart),
			"GET " + downloadPath:  p.handleDownload,
			"GET /live" + pagePath: p.handleLive,
			"GET " + liveListPath:  p.handleLiveList,
		},
		Settings: p.settings,
	}
}

// settings lists the page for keepers. Other users reach it from "Recently deleted" or the search.
func (p Pages) settings(q *page.Request) []page.Setting {
	if !p.HasBackups() {
		return nil
	}
	return []page.Setting{{
		Section: page.SectionBackups, Order: 30, Path: pagePath,
		Label: q.Translate("fetch.title"), KeywordsKey: "keywords.fetch", IsSearchOnly: !q.IsKeeper(),
	}}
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

func (p Pages) handlePage(q *page.Request) error { return p.render(q, q.NewForm()) }

func (p Pages) render(q *page.Request, f *page.Form) error {
	at := locationOf(q)
	v, err := p.listing(q, at)
	if err != nil {
		return err
	}
	v.Fetch, err = p.view(q)
	if err != nil {
		return err
	}
	v.ShowsFetch = v.Fetch.IsRunning || at == location{} || q.R.URL.Query().Has("fetched")
	v.CanLeaveOut = p.FormatLevel() >= audience.NotInPhotosMinFormatLevel
	return q.Render("fetch", page.Page{
		Title:           q.Translate("fetch.title"),
		ActiveTab:       "more",
		Form:            f,
		Body:            v,
		AutoUpdates:     v.IsRunning || v.Fetch.IsRunning,
		ExtraStylesheet: "files.css",
	})
}

func (p Pages) handleLive(q *page.Request) error {
	return q.ServeLiveFragment("fetch", "now", func() (any, <-chan struct{}, error) {
		v, err := p.view(q)
		return v, nil, err
	})
}

// handleLiveList updates a listing that is still growing, and reloads the page once it is complete.
func (p Pages) handleLiveList(q *page.Request) error {
	at := locationOf(q)
	v, err := p.listing(q, at)
	if err == nil && !v.IsRunning && q.RedirectScriptPoll(at.url(pagePath)) {
		return nil
	}
	isFresh := true
	return q.ServeLiveFragment("fetch", "list", func() (any, <-chan struct{}, error) {
		if !isFresh {
			v, err = p.listing(q, at)
		}
		isFresh = false
		return v, nil, err
	})
}

// handleStart gets back the chosen items. Without a choice, it takes a path and a day from the form.
func (p Pages) handleStart(q *page.Request, f *page.Form) error {
	r := backupapi.BackupFetchRequest{Before: p.LocalTime()}
	for _, token := range q.R.PostForm["item"] {
		r.Items = append(r.Items, parseItem(token))
	}
	at := locationOf(q)
	if len(r.Items) == 0 && at.IsPicking {
		return q.RedirectWithMessage(at.url(pagePath), q.Translate("backup-files.nothing-selected"))
	}
	if len(r.Items) == 0 {
		var isValid bool
		r.Path = f.Get("folder")
		r.Before, isValid = p.endOfTypedDay(f)
		if !isValid {
			f.SetError(i18n.NewError("fetch.bad-day"))
			return p.render(q, f)
		}
	}
	if err := page.Run(q, backupapi.StartBackupFetch, r); err != nil {
		return q.RenderFormError(f, err, func(f *page.Form) error { return p.render(q, f) })
	}
	at.IsPicking = false
	to := at.url(pagePath)
	if at != (location{}) {
		to += "&fetched"
	}
	q.Redirect(to)
	return nil
}

// endOfTypedDay returns the time before which the backup must have been made.
func (p Pages) endOfTypedDay(f *page.Form) (_ time.Time, isValid bool) {
	day := p.LocalTime()
	if typed := f.Get("day"); typed != "" {
		if day, isValid = userinput.Date(typed); !isValid {
			return day, false
		}
	}
	before := time.Date(day.Year(), day.Month(), day.Day()+1, 0, 0, 0, 0, p.LocalTime().Location())
	if restore := p.LastRestore(); f.Get("before-restore") != "" && restore.LacksFiles && restore.RestoredAt.Before(before) {
		// On a box with a slow clock, the restore has the very time of its backup.
		before = restore.RestoredAt.Add(time.Millisecond).In(before.Location())
	}
	return before, true
}
