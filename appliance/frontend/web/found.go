package web

import (
	"errors"

	"redhen/appliance/frontend/page"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

// foundBody is what the page about disks with the data of a box shows.
type foundBody struct {
	NeedsCode bool
	Disks     []foundDisk
}

// foundDisk is one of them. Two may have one name and one size.
type foundDisk struct {
	datadisk.Target
	Used string // until when, and for how much; empty: not known
}

// found lists the disks that this box may go on with: a fresh one, since what its card
// has goes.
func (q *request) found() []datadisk.Target {
	if q.cfg.Found == nil || q.cfg.Circle.Claimed() {
		return nil
	}
	return q.cfg.Found.Found()
}

func (q *request) foundPage() error {
	if q.cfg.Circle.Claimed() {
		return q.alreadyClaimed()
	}
	return q.showFound(q.NewForm())
}

func (q *request) showFound(f *page.Form) error {
	var disks []foundDisk
	for _, t := range q.found() {
		d := foundDisk{Target: t}
		if !t.Last.IsZero() {
			d.Used = q.Say("found.used", "size", q.Words.Bytes(t.Kept), "at", q.Words.LongDate(t.Last))
		}
		disks = append(disks, d)
	}
	if len(disks) == 0 {
		return q.nothingHere()
	}
	return q.Show("found", page.Page{Title: q.Say("found.title"), Form: f, Body: foundBody{q.cfg.Claim.NeedsCode(q.From()), disks}})
}

// goOn has the box be the one whose data a disk has. Whoever may claim the box may do it.
func (q *request) goOn() error {
	if q.cfg.Circle.Claimed() {
		return q.alreadyClaimed()
	}
	if q.cfg.Found == nil {
		return q.nothingHere()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	if err := q.cfg.Claim.Check(q.From(), f.Get("code")); err != nil {
		return q.Blamed(f, err, q.showFound, "code")
	}
	t, err := q.cfg.Found.GoOn(f.Get("disk"))
	if r, ok := errors.AsType[*flash.Refusal](err); ok && r.Code != "" {
		f.Error = q.Say("disk.wrong."+r.Code, r.About...)
		return q.showFound(f)
	}
	if err != nil {
		q.cfg.Logger.Warn("go on with disk", "disk", t.Name, "err", err)
		f.Error = q.Say("found.failed", "disk", t.Name)
		return q.showFound(f)
	}
	return q.Show("message", page.Page{Title: q.Say("found.title"), Body: page.Message{Title: q.Say("found.title"), Text: q.Say("found.done", "disk", t.Name),
		Link: "/", LinkText: q.Say("found.link"), Restarts: true}})
}
