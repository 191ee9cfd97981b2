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

// boxBody is the page of a keeper's own box.
type boxBody struct {
	page.ThisBox
	Calls       []deed // about who keeps it
	Used, Given string // Given is in gigabytes, empty for no limit
	Known       bool
	Use         string // how what is given is used
	Confirm     bool   // the figure waits for the keeper's yes
	Upload      string // in megabits a second, empty for no limit
	From, To    string // when the limit holds, "08:00"; both empty: always
	Visitors    string // what they got of the line
	Rests       string // says that they have had all, if so
	Wifi        bool   // it has a radio
	People      []hosted
	OwnName     string // of the box, empty when it is called as its house
	Naming      bool   // the form is that of the names
}

// hosted is somebody whose files the box holds, or does not.
type hosted struct {
	Login, Name string
	Refused     bool
	Warning     string // where one house keeps them, or would without this box
}

func (q *request) boxPage() error { return q.showBox(q.NewForm()) }

func (q *request) showBox(f *page.Form) error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	wishes, err := q.cfg.Circle.BoxWishes()
	if err != nil {
		return err
	}
	accounts, err := q.cfg.Circle.Accounts()
	if err != nil {
		return err
	}
	body := boxBody{ThisBox: q.ThisBox(), Calls: q.keeperDeeds(), Wifi: q.cfg.Wifi != nil, Naming: q.R.URL.Path == "/box/names"}
	if body.Box != body.House {
		body.OwnName = body.Box
	}
	if wishes.Given > 0 {
		body.Given = circle.Gigabytes(wishes.Given)
	}
	if wishes.UploadKBps > 0 {
		body.Upload = strconv.FormatFloat(math.Round(100*float64(wishes.UploadKBps)/megabit)/100, 'f', -1, 64)
	}
	if wishes.LimitFrom != wishes.LimitTo {
		body.From, body.To = clock(wishes.LimitFrom), clock(wishes.LimitTo)
	}
	body.Visitors, body.Rests = q.visitorsGot()
	r, _ := q.cfg.Status.Report(q.R.Context()) // an empty one tells nothing
	names := page.People(accounts)
	for _, a := range accounts {
		if a.ID != q.Who.Account {
			refused := slices.Contains(wishes.Refuses, a.ID)
			if f.Failed() && !body.Naming { // as it was ticked
				refused = !slices.Contains(q.R.Form["hold"], a.Name)
			}
			body.People = append(body.People, hosted{a.Name, names[a.ID], refused, cmp.Or(evictionui.Beside(q.Request, r, a.ID), q.warning(r, a.Name))})
		}
	}
	b := r.BoxOf(q.cfg.Box)
	body.Used, body.Known = q.Words.Bytes(b.Used), b.Measured()
	body.Use, body.Confirm = r.GivenWords(q.Words, b.ID), b.Unconfirmed && r.Room.Waiting(q.Words) == ""
	return q.Show("mybox", page.Page{Title: q.Say("box.title"), Tab: "me", Form: f, Body: body})
}

// wishes notes what the keeper decided: room, and whose files are not held.
func (q *request) wishes() error {
	if !q.KeepsThis() {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	given, ok := circle.ParseRoom(cmp.Or(f.Get("given"), "0"))
	if !ok {
		f.Wrong("given", "need.given")
		return q.showBox(f)
	}
	upload, ok := parseUpload(f.Get("upload"))
	if !ok {
		f.Wrong("upload", "need.upload")
		return q.showBox(f)
	}
	from, to, ok := parseHours(f.Get("from"), f.Get("until"))
	if !ok {
		f.Wrong("from", "need.hours")
		return q.showBox(f)
	}
	refuses, err := q.refused(q.R.Form["hold"])
	if err != nil {
		return err
	}
	err = q.cfg.Circle.Wish(q.R.Context(), q.Who.Account, func(s *circlestate.BoxSettings) {
		s.Given, s.Refuses = given, refuses
		s.GivenHolds = s.GivenHolds || f.Get("confirm") != ""
		s.UploadKBps, s.LimitFrom, s.LimitTo = upload, from, to
	})
	if err != nil {
		return q.Blamed(f, err, q.showBox)
	}
	q.Tell("/box", q.wished())
	return nil
}

// warning says what hangs on the tick beside a person.
func (q *request) warning(r status.Report, login string) string {
	switch s, _ := r.Space(login); {
	case s.Last != "":
		return q.Say("box.people.last", "house", s.Last)
	case s.LastBeside != "":
		return q.Say("box.people.beside", "house", s.LastBeside)
	}
	return ""
}

// wished says that a keeper's word is noted, and what others lack by it.
func (q *request) wished() page.Note {
	n := page.Note{Text: q.Say("box.done")}
	r, _ := q.cfg.Status.Report(q.R.Context()) // an empty one tells nothing
	refusedHere := func(name string) bool {
		s, _ := r.Space(name)
		return slices.Contains(s.Unwilling, r.House)
	}
	for _, f := range r.Faults {
		if last := f.Code == status.CodeLastCopy || f.Code == status.CodeLastNotice; (last || f.Code == status.CodeRefused || f.Code == status.CodeNotice) && slices.ContainsFunc(f.Spaces, refusedHere) {
			n.Bad, n.Lines = n.Bad || last, append(n.Lines, f.What+" "+f.Lost)
		}
	}
	if n.Bad {
		n.Lines = append(n.Lines, q.Say("box.done.last"))
	}
	return n
}

// refused are the accounts whose names were not ticked, but for the keeper's own.
func (q *request) refused(ticked []string) (list []ident.AccountID, err error) {
	accounts, err := q.cfg.Circle.Accounts()
	for _, a := range accounts {
		if a.ID != q.Who.Account && !slices.Contains(ticked, a.Name) {
			list = append(list, a.ID)
		}
	}
	return list, err
}

// megabit is how many units of 1,000 bytes are in one.
const megabit = 125

// minUpload is the least that a box gives of its uplink: with less, no picture arrives.
const minUpload = 0.1 // megabits a second

// parseUpload reads megabits a second; nothing, or 0, is no limit.
func parseUpload(s string) (kbps int64, ok bool) {
	if s == "" || s == "0" {
		return 0, true
	}
	n, err := strconv.ParseFloat(strings.Replace(s, ",", ".", 1), 64)
	if err != nil || math.IsNaN(n) || n < minUpload || n > 1e6 {
		return 0, false
	}
	return int64(n * megabit), true
}

// parseHours reads from when to when, in minutes after midnight; two of nothing are always.
func parseHours(from, to string) (a, b int, ok bool) {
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

// clock writes minutes after midnight.
func clock(minutes int) string { return fmt.Sprintf("%02d:%02d", minutes/60, minutes%60) }

// setCopies says in how many houses a person wants their files.
func (q *request) setCopies() error {
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return q.showMe(f, "copies") }
	n, err := strconv.Atoi(f.Get("copies"))
	if err != nil || n < 1 || n > circlestate.MaxCopies {
		f.Wrong("copies", "need.copies")
		return again(f)
	}
	if err := q.cfg.Circle.SetCopies(q.R.Context(), q.Who.Name, n); err != nil {
		return q.Blamed(f, err, again)
	}
	q.Tell("/me", page.Note{Text: q.Say("me.copies.done", "n", n)})
	return nil
}
