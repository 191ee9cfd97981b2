package web

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/web/admin/evictionui"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// boxSettingsBody is the page of a keeper's own box.
type boxSettingsBody struct {
	page.BoxNames
	ActionCards        []actionCard // about who keeps it
	Used, QuotaGB      string       // Given is in gigabytes, empty for no limit
	Known              bool
	QuotaUsage         string // how what is given is used
	QuotaNeedsConfirm  bool   // the figure waits for the keeper's yes
	UploadLimitMbps    string // in megabits a second, empty for no limit
	From, To           string // when the limit holds, "08:00"; both empty: always
	VisitorUsage       string // what they got of the line
	VisitorLimitNotice string // says that they have had all, if so
	Wifi               bool   // it has a radio
	People             []hostedUserRow
	CustomBoxName      string // of the box, empty when it is called as its house
	Naming             bool   // the form is that of the names
}

// hostedUserRow is somebody whose files the box holds, or does not.
type hostedUserRow struct {
	Login, Name string
	Refused     bool
	Warning     string // where one house keeps them, or would without this box
}

func (q *request) handleBoxSettingsPage() error { return q.renderBoxSettings(q.NewForm()) }

func (q *request) renderBoxSettings(f *page.Form) error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	settings, err := q.cfg.Circle.BoxSettings()
	if err != nil {
		return err
	}
	accounts, err := q.cfg.Circle.Accounts()
	if err != nil {
		return err
	}
	body := boxSettingsBody{BoxNames: q.LocalBoxNames(), ActionCards: q.handoverCards(), Wifi: q.cfg.Wifi != nil, Naming: q.R.URL.Path == "/box/names"}
	if body.Box != body.House {
		body.CustomBoxName = body.Box
	}
	if settings.CircleQuota > 0 {
		body.QuotaGB = circle.FormatGigabytes(settings.CircleQuota)
	}
	if settings.UploadKBps > 0 {
		body.UploadLimitMbps = strconv.FormatFloat(math.Round(100*float64(settings.UploadKBps)/kilobytesPerMegabit)/100, 'f', -1, 64)
	}
	if settings.UploadLimitStart != settings.UploadLimitEnd {
		body.From, body.To = formatTimeOfDay(settings.UploadLimitStart), formatTimeOfDay(settings.UploadLimitEnd)
	}
	body.VisitorUsage, body.VisitorLimitNotice = q.visitorBandwidthText()
	r, _ := q.cfg.Status.Report(q.R.Context()) // an empty one tells nothing
	names := page.DisplayNames(accounts)
	for _, a := range accounts {
		if a.ID != q.User.Account {
			refused := slices.Contains(settings.RefusedAccounts, a.ID)
			if f.Failed() && !body.Naming { // as it was ticked
				refused = !slices.Contains(q.R.Form["hold"], a.Name)
			}
			body.People = append(body.People, hostedUserRow{a.Name, names[a.ID], refused, cmp.Or(evictionui.DescribeUserEvictions(q.Request, r, a.ID), q.lastCopyWarning(r, a.Name))})
		}
	}
	b := r.BoxByID(q.cfg.Box)
	body.Used, body.Known = q.Translator.FormatBytes(b.UsedBytes), b.HasUsage()
	body.QuotaUsage, body.QuotaNeedsConfirm = r.DescribeBoxQuota(q.Translator, b.ID), b.QuotaUnconfirmed && r.Quotas.DescribePendingUpdates(q.Translator) == ""
	return q.Render("mybox", page.Page{Title: q.Translate("box.title"), ActiveTab: "me", Form: f, Body: body})
}

// handleSaveBoxSettings notes what the keeper decided: room, and whose files are not held.
func (q *request) handleSaveBoxSettings() error {
	if !q.IsKeeperOfThisBox() {
		return q.RenderNotYourBox()
	}
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	quotaBytes, ok := circle.ParseGigabytes(cmp.Or(f.Get("given"), "0"))
	if !ok {
		f.AddError("given", "need.given")
		return q.renderBoxSettings(f)
	}
	upload, ok := parseUploadLimit(f.Get("upload"))
	if !ok {
		f.AddError("upload", "need.upload")
		return q.renderBoxSettings(f)
	}
	from, to, ok := parseTimeRange(f.Get("from"), f.Get("until"))
	if !ok {
		f.AddError("from", "need.hours")
		return q.renderBoxSettings(f)
	}
	refuses, err := q.uncheckedAccounts(q.R.Form["hold"])
	if err != nil {
		return err
	}
	err = q.cfg.Circle.UpdateBoxSettings(q.R.Context(), q.User.Account, func(s *circlestate.BoxSettings) {
		s.CircleQuota, s.RefusedAccounts = quotaBytes, refuses
		s.QuotaConfirmed = s.QuotaConfirmed || f.Get("confirm") != ""
		s.UploadKBps, s.UploadLimitStart, s.UploadLimitEnd = upload, from, to
	})
	if err != nil {
		return q.RenderFormError(f, err, q.renderBoxSettings)
	}
	q.RedirectFlash("/box", q.settingsSavedFlash())
	return nil
}

// lastCopyWarning says what hangs on the tick beside a person.
func (q *request) lastCopyWarning(r status.Report, login string) string {
	switch s, _ := r.SpaceByName(login); {
	case s.LastHouse != "":
		return q.Translate("box.people.last", "house", s.LastHouse)
	case s.LastHouseIfLeaving != "":
		return q.Translate("box.people.beside", "house", s.LastHouseIfLeaving)
	}
	return ""
}

// settingsSavedFlash says that a keeper's word is noted, and what others lack by it.
func (q *request) settingsSavedFlash() page.Flash {
	n := page.Flash{Text: q.Translate("box.done")}
	r, _ := q.cfg.Status.Report(q.R.Context()) // an empty one tells nothing
	refusedHere := func(name string) bool {
		s, _ := r.SpaceByName(name)
		return slices.Contains(s.UnwillingHouses, r.House)
	}
	for _, f := range r.Faults {
		if last := f.Code == status.CodeLastCopy || f.Code == status.CodeLastCopyEvictionPending; (last || f.Code == status.CodeReplicasRefused || f.Code == status.CodeEvictionPending) && slices.ContainsFunc(f.Spaces, refusedHere) {
			n.IsError, n.Details = n.IsError || last, append(n.Details, f.Description+" "+f.DataLoss)
		}
	}
	if n.IsError {
		n.Details = append(n.Details, q.Translate("box.done.last"))
	}
	return n
}

// uncheckedAccounts are the accounts whose names were not ticked, but for the keeper's own.
func (q *request) uncheckedAccounts(checked []string) (list []ident.AccountID, err error) {
	accounts, err := q.cfg.Circle.Accounts()
	for _, a := range accounts {
		if a.ID != q.User.Account && !slices.Contains(checked, a.Name) {
			list = append(list, a.ID)
		}
	}
	return list, err
}

// kilobytesPerMegabit is how many units of 1,000 bytes are in one.
const kilobytesPerMegabit = 125

// minUploadMbps is the least that a box gives of its uplink: with less, no picture arrives.
const minUploadMbps = 0.1 // megabits a second

// parseUploadLimit reads megabits a second; nothing, or 0, is no limit.
func parseUploadLimit(s string) (kbps int64, ok bool) {
	if s == "" || s == "0" {
		return 0, true
	}
	n, err := strconv.ParseFloat(strings.Replace(s, ",", ".", 1), 64)
	if err != nil || math.IsNaN(n) || n < minUploadMbps || n > 1e6 {
		return 0, false
	}
	return int64(n * kilobytesPerMegabit), true
}

// parseTimeRange reads from when to when, in minutes after midnight; two of nothing are always.
func parseTimeRange(from, to string) (a, b int, ok bool) {
	if from == "" && to == "" {
		return 0, 0, true
	}
	var err [2]error
	read := func(s string) (int, error) {
		t, err := time.Parse("15:04", s)
		return t.Hour()*60 + t.Minute(), err
	}
	a, err[0] = read(from)
	b, err[1] = read(to)
	return a, b, err[0] == nil && err[1] == nil
}

// formatTimeOfDay writes minutes after midnight.
func formatTimeOfDay(minutes int) string { return fmt.Sprintf("%02d:%02d", minutes/60, minutes%60) }

// handleSetCopies says in how many houses a person wants their files.
func (q *request) handleSetCopies() error {
	f, err := q.ParseForm()
	if err != nil {
		return err
	}
	rerender := func(f *page.Form) error { return q.renderAccount(f, "copies") }
	n, err := strconv.Atoi(f.Get("copies"))
	if err != nil || n < 1 || n > circlestate.MaxCopies {
		f.AddError("copies", "need.copies")
		return rerender(f)
	}
	if err := q.cfg.Circle.SetWantedCopies(q.R.Context(), q.User.LoginName, n); err != nil {
		return q.RenderFormError(f, err, rerender)
	}
	q.RedirectFlash("/me", page.Flash{Text: q.Translate("me.copies.done", "n", n)})
	return nil
}
