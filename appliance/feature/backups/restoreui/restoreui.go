// Package restoreui serves the pages on which a blank box restores a circle from a backup, the reminder
// to review credentials afterwards, and the page on which an old box rejoins the restored circle.
package restoreui

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/feature/backups/format"
	"redhen/appliance/feature/backups/rebuild"
	"redhen/appliance/feature/backups/usb"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
)

//go:embed templates
var templates embed.FS

// reminderPeriod is how long users are reminded to review their credentials.
const reminderPeriod = 90 * 24 * time.Hour

// Pages serves the pages. All fields but Disks are required.
type Pages struct {
	Manager    *rebuild.Manager
	Records    rebuild.Records
	Disks      *usb.Disks
	ClaimGuard page.ClaimGuard
	IsGift     func() bool // the box is about to join its giver's circle
	// CanSetClock means that the box sets a clock that is behind the backup by itself.
	CanSetClock bool
	TotalMemory func() int64 // of the box in bytes, or 0 if that is unknown
	// Rejoin makes this box ask to rejoin the restored circle that has issued a ticket.
	Rejoin func(ctx context.Context, ticket string) error
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	blank := map[string]page.Handler{
		"GET /restore":         page.WithForm(p.renderSource),
		"POST /restore/ticket": page.WithForm(p.renderSource),
		"POST /restore/photo":  p.handlePhoto,
		"POST /restore":        page.WithForm(p.handleSource),
		"GET /restore/{id}":    page.WithForm(p.handleChoice),
		"POST /restore/{id}":   page.WithForm(p.handleChoice),
		"POST /restore/cancel": page.WithForm(p.handleCancel),
		"GET /live/restore":    p.handleLive,
	}
	for pattern, handle := range blank {
		blank[pattern] = func(q *page.Request) error {
			if !p.Manager.IsClaimed() && (!p.IsGift() || p.Manager.Status().CircleName != "") {
				return handle(q)
			}
			q.Redirect("/")
			return nil
		}
	}
	return page.Routes{
		Templates: templates, Sessionless: blank, Cards: page.Cards{page.CardsRestore: p.actionCards},
		SetupPath:     p.setupPath,
		Authenticated: map[string]page.Handler{"POST /me/restored": page.WithCommitTimeout(p.handleReviewed)},
		BoxKeeper:     map[string]page.Handler{"GET /box/rejoin": page.WithForm(p.handleRejoin), "POST /box/rejoin": page.WithForm(p.handleRejoin)},
	}
}

// body is the template data of the pages of a blank box.
type body struct {
	rebuild.Status
	NeedsSetupCode bool
	ErrorText      string
	HasUSB         bool
	Disks          []usb.Volume
	Circle         *rebuild.Circle
	Days           []dayOfBackups
	Boxes          []option
	CannotEncrypt  bool

	HousesToAsk     string // the circle's houses and their keepers; empty if it had only one house
	OnlineHouses    string // the houses of the survivors
	SlowClock       string // the time on a clock that is behind the backup, and that the user must correct
	TwinDate        string // of the last backup that another copy of the circle has made in the same place
	ChosenDate      string
	MemoryWarning   string   // empty unless the box is too small for the number of files
	NewerIncomplete string   // describes a backup that is newer than the default one, and incomplete
	DamageNotes     []string // what damage to the chosen backup costs the whole circle
}

type option struct {
	Value, Text string
	Selected    bool
}

func (p *Pages) newBody(q *page.Request) body {
	b := body{Status: p.Manager.Status(), NeedsSetupCode: p.ClaimGuard.NeedsCode(q.R.Context()), HasUSB: p.Disks != nil}
	if b.ID != cmp.Or(q.R.PathValue("id"), q.R.FormValue("id")) {
		b.Status = rebuild.Status{} // somebody else's attempt
	}
	if b.CircleName != "" && b.Err != nil {
		b.ErrorText = q.ErrorMessage(b.Err)
	}
	return b
}

func render(q *page.Request, name string, f *page.Form, b body) error {
	return q.Render(name, page.Page{Title: q.Translate("rebuild.title"), Form: f, Body: b, AutoUpdates: name == "restore-progress"})
}

// renderSource asks for the backup and its code, or shows the progress of a download.
func (p *Pages) renderSource(q *page.Request, f *page.Form) error {
	b := p.newBody(q)
	if b.CircleName != "" {
		return render(q, "restore-progress", f, b)
	} else if p.Disks != nil {
		b.Disks = slices.DeleteFunc(p.Disks.Volumes(), func(v usb.Volume) bool { return len(v.Backups) == 0 })
	}
	return render(q, "restore-source", f, b)
}

func (p *Pages) handlePhoto(q *page.Request) error {
	f, text := q.ParseQRPhotoForm()
	f.Values["ticket"] = cmp.Or(text, f.Get("ticket"))
	return p.renderSource(q, f)
}

func (p *Pages) handleSource(q *page.Request, f *page.Form) error {
	at := rebuild.Location{Ticket: f.Get("ticket"), Dir: f.Get("folder")}
	if at.Dir == "" {
		at.VolumeID = f.Get("disk")
	}
	if at == (rebuild.Location{}) {
		f.Error = q.Translate("rebuild.source.none")
	}
	code, err := format.ParseCode(f.Get("backup-code"))
	if f.Require("backup-code") && err != nil {
		f.AddError("backup-code", "rebuild.text", "text", q.ErrorMessage(err))
	}
	if f.Failed() {
		return p.renderSource(q, f)
	}
	var id string
	if err = p.ClaimGuard.Check(q.R.Context(), f.Get("code")); err == nil {
		id, err = p.Manager.Connect(at, code)
	}
	if err == nil { // a disk answers at once, and the form can then show its error
		q.WaitUntilVisible(func(context.Context) bool {
			s := p.Manager.Status()
			return s.Backup != nil || s.Err != nil || s.Words != nil
		})
		err = p.Manager.Status().Err
	}
	if err != nil {
		return q.RenderFormError(f, err, func(f *page.Form) error { return p.renderSource(q, f) }, "code", "ticket")
	}
	q.Redirect("/restore/" + id)
	return nil
}

// handleChoice asks for the date and the keeper once the backup is open, and starts the download.
func (p *Pages) handleChoice(q *page.Request, f *page.Form) (err error) {
	b := p.newBody(q)
	switch {
	case b.ID == "":
		q.Redirect("/restore")
		return nil
	case b.Err != nil:
		f.Values["ticket"], f.Values["folder"], f.Error = b.Location.Ticket, b.Location.Dir, q.ErrorMessage(b.Err)
		return p.renderSource(q, f)
	case b.Backup == nil:
		return render(q, "restore-progress", f, b)
	}
	chosen := format.DefaultIndex(b.Backup.Snapshots)
	if i, err := strconv.Atoi(q.R.FormValue("backup")); err == nil && i >= 0 && i < len(b.Backup.Snapshots) {
		chosen = i
	}
	b.addDates(q, chosen)
	if twin, ok := format.TwinOfNewest(b.Backup.Snapshots); ok {
		b.TwinDate = q.FormatTime(twin.Time)
	}
	f.Values["backup"], f.Values["heir"] = strconv.Itoa(chosen), q.R.FormValue("heir")
	if b.Circle, err = b.Backup.ReadCircle(q.R.Context(), b.Backup.Snapshots[chosen]); err != nil {
		f.Error = q.ErrorMessage(err)
		return render(q, "restore-choice", f, b)
	}
	r := rebuild.Request{IsHeir: f.Get("heir") != "", Place: circle.BoxLocation{HouseName: f.Get("house")}, AllowUnencrypted: f.Get("unencrypted") != ""}
	r.IgnoreSurvivors = f.Get("anyway") != ""
	p.addWarnings(q, &b)
	b.MemoryWarning = b.Circle.MemoryWarning(q.R.Context(), q.Translator, p.TotalMemory())
	for _, box := range b.Circle.Roster.ActiveBoxes() {
		house, _ := b.Circle.Roster.House(box.House)
		o := option{"stolen-" + string(box.ID), q.Translator.FormatBoxAndHouse(box.Name, house.Name), f.Get("stolen-"+string(box.ID)) != ""}
		if b.Boxes = append(b.Boxes, o); o.Selected {
			r.Stolen = append(r.Stolen, string(box.ID))
		}
	}
	if q.R.Method != "POST" || !f.Require("password") || r.IsHeir && !f.Require("person", "login") {
		return render(q, "restore-choice", f, b)
	}
	if b.SlowClock != "" && f.Get("clock-is-right") == "" {
		f.SetError(rebuild.ErrSlowClock)
		return render(q, "restore-choice", f, b)
	}
	r.Keeper = circle.UserDetails{FullName: f.Get("person"), LoginName: f.Get("login"), Password: f.Get("password")}
	if err := p.Manager.Start(q.R.Context(), b.ID, b.Circle, r); err != nil {
		p.addWarnings(q, &b) // a survivor may have answered meanwhile
		b.CannotEncrypt = errors.Is(err, rebuild.ErrCannotEncrypt)
		return q.RenderFormError(f, err, func(f *page.Form) error { return render(q, "restore-choice", f, b) }, "login", "password", "house")
	}
	q.Redirect("/restore")
	return nil
}

// addWarnings adds what the user must know before restoring b.Circle.
func (p *Pages) addWarnings(q *page.Request, b *body) {
	if members := b.Circle.Roster; len(members.ActiveHouses()) > 1 {
		b.HousesToAsk = b.Circle.DescribeHouses(q.Translator, members.ActiveBoxes())
	}
	b.DamageNotes = describeDamage(q, b.Circle)
	current := p.newBody(q)
	b.IsSearching = current.IsSearching
	if len(current.Survivors) > 0 {
		b.OnlineHouses = current.NewestCircle.DescribeHouses(q.Translator, current.Survivors)
	}
	if !p.CanSetClock && q.Now().Before(b.Circle.Snapshot.Time) {
		b.SlowClock = q.Translator.FormatLongDate(q.Now())
	}
}

func describeDamage(q *page.Request, c *rebuild.Circle) (notes []string) {
	if !c.Damage.SkippedTime.IsZero() {
		notes = append(notes, q.Translate("rebuild.damage.date", "date", q.FormatTime(c.Snapshot.Time)))
	}
	if !c.Damage.AccountsTime.IsZero() {
		notes = append(notes, q.Translate("rebuild.damage.accounts-date", "date", q.FormatTime(c.Damage.AccountsTime)))
	}
	if c.Damage.AreAccountsDamaged {
		notes = append(notes, q.Translate("rebuild.damage.accounts"))
	}
	if names := c.Damage.DamagedAccounts; len(names) > 0 {
		notes = append(notes, q.Translate("rebuild.damage.passwords", "names", q.Translator.JoinList(names)))
	}
	return notes
}

func (p *Pages) handleLive(q *page.Request) error {
	if b := p.newBody(q); b.CircleName == "" && (b.ID == "" || b.Backup != nil || b.Err != nil) && q.RedirectScriptPoll("/restore") {
		return nil
	}
	return q.ServeLiveFragment("restore-progress", "live", func() (any, <-chan struct{}, error) {
		return p.newBody(q), nil, nil
	})
}

func (p *Pages) handleCancel(q *page.Request, f *page.Form) (err error) {
	if p.newBody(q).ID == "" {
		err = p.ClaimGuard.Check(q.R.Context(), f.Get("code"))
	}
	if err != nil {
		return q.RenderFormError(f, err, func(f *page.Form) error { return p.renderSource(q, f) }, "code")
	} else if err := p.Manager.Cancel(); err != nil {
		return err
	}
	q.Redirect("/restore")
	return nil
}

// actionCards asks each user to review their credentials, because a restore revives revoked ones.
// If the restore has lost files, a card about them comes first, until they are back or the review is
// dismissed.
func (p *Pages) actionCards(q *page.Request, report status.Report) []page.ActionCard {
	r := p.Records.Get()
	if q.Now().Sub(r.RestoredAt) > reminderPeriod || slices.Contains(r.ReviewedBy, q.UserSession.Account) {
		return nil
	}
	date := q.Translator.FormatLongDate(r.BackupTime.In(q.Now().Location()))
	text := []string{q.Translate("rebuild.review.text", "date", date)}
	var cards []page.ActionCard
	switch {
	case !r.LacksFiles:
	case len(r.DamagedLists) == 0 && !slices.ContainsFunc(report.Spaces, mayLackFiles):
		// The status knows only current files that are listed, so a damaged list keeps the card.
		text = append(text, q.Translate("rebuild.review.old-versions"))
	default:
		text = []string{q.Translate("rebuild.review.credentials")}
		cards = append(cards, page.ActionCard{
			Key:         "restore losses " + r.RestoredAt.String(),
			Urgency:     page.UrgencyDanger,
			Heading:     q.Translate("rebuild.review.losses"),
			Text:        strings.Join(describeLosses(q, r, date), " "),
			ButtonPath:  "/backups/fetch?before-restore=yes",
			ButtonLabel: q.Translate("rebuild.review.fetch.button"),
		})
	}
	if q.IsKeeper() {
		text = append(text, q.TranslateWithLinks("rebuild.review.keeper"), q.TranslateWithLinks("rebuild.review.targets"))
	}
	return append(cards, page.ActionCard{
		Key: "restored " + r.RestoredAt.String(), Heading: q.Translate("rebuild.review"), Text: strings.Join(text, " "),
		ButtonPath: "/me/security", ButtonLabel: q.Translate("home.waiting.link"), DismissURL: "/me/restored",
	})
}

// mayLackFiles reports whether a space is not known to have the contents of all its current files.
func mayLackFiles(s status.Space) bool {
	return s.MayHaveLostFiles || len(s.HousesWithCompleteCopy) == 0
}

// describeLosses says what a restore has lost, and how to get it from another backup. Only its owner
// learns the name of a damaged list.
func describeLosses(q *page.Request, r rebuild.Record, date string) []string {
	text := []string{q.Translate("rebuild.review.incomplete", "date", date)}
	if !r.IsBackupDamaged() {
		text = []string{q.Translate("rebuild.review.unfinished", "date", date)}
	}
	lost, damaged := 0, 0
	for _, list := range r.DamagedLists {
		switch {
		case list.Owner == q.UserSession.Account && list.IsLost:
			text = append(text, q.Translate("rebuild.review.lost", "name", list.Name))
		case list.Owner == q.UserSession.Account:
			text = append(text, q.Translate("rebuild.review.damaged", "name", list.Name))
		}
		if list.IsLost {
			lost++
		} else {
			damaged++
		}
	}
	if q.IsKeeper() && lost > 0 {
		text = append(text, q.Translate("rebuild.review.lost.keeper", "n", lost))
	}
	if q.IsKeeper() && damaged > 0 {
		text = append(text, q.Translate("rebuild.review.damaged.keeper", "n", damaged))
	}
	return append(text, q.TranslateWithLinks("rebuild.review.fetch"))
}

func (p *Pages) handleReviewed(q *page.Request) error {
	err := p.Records.Update(q.R.Context(), func(r *rebuild.Record) {
		r.ReviewedBy = slices.Compact(slices.Sorted(slices.Values(append(r.ReviewedBy, q.UserSession.Account))))
	})
	if err == nil {
		q.Redirect("/")
	}
	return err
}

func (p *Pages) handleRejoin(q *page.Request, f *page.Form) (err error) {
	show := func(f *page.Form) error {
		return q.Render("restore-rejoin", page.Page{Title: q.Translate("rebuild.rejoin"), ActiveTab: "more", Form: f})
	}
	if q.R.Method != "POST" || !f.Require("ticket") {
		return show(f)
	} else if err = q.Confirm(); err == nil {
		err = p.Rejoin(q.R.Context(), f.Get("ticket"))
	}
	if err != nil {
		return q.RenderFormError(f, err, show, "ticket", "password")
	}
	return q.RedirectWithMessage("/circle", q.Translate("rebuild.rejoin.done"))
}

// setupPath leads from the first page of a blank box to a restore that is in progress.
func (p *Pages) setupPath() string {
	if p.Manager.Status().CircleName == "" {
		return ""
	}
	return "/restore"
}
