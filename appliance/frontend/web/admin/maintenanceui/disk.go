package maintenanceui

import (
	"context"
	"errors"
	"slices"

	"redhen/appliance/frontend/page"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
)

// diskNow is the part of the page that tells of a disk to which the data is to move.
type diskNow struct {
	page.Doing[string]
	Targets []datadisk.Target
	Words   string // why it ended
}

func (p *Pages) diskNow(q *page.Request) (now diskNow, change <-chan struct{}) {
	if p.Disks == nil {
		return now, nil
	}
	now.Doing, change = p.disk.Look()
	if !now.Begun || now.Err != nil {
		now.Targets = p.Disks.Targets()
	}
	if r, ok := errors.AsType[*flash.Refusal](now.Err); ok && r.Code != "" {
		now.Words = q.Say("disk.wrong."+r.Code, r.About...)
	} else if now.Err != nil {
		now.Words = q.Say("disk.failed")
	}
	return now, change
}

// beginDisk erases the disk whose name was typed, and has the box move there.
func (p *Pages) beginDisk(q *page.Request) error {
	if !q.KeepsThis() || p.Disks == nil {
		return q.NotYourBox()
	}
	f, err := q.Form()
	if err != nil {
		return err
	}
	again := func(f *page.Form) error { return p.showBox(q, f, "disk") }
	if !f.Needs("disk-name") {
		return again(f)
	}
	called := slices.DeleteFunc(slices.Clone(p.Disks.Targets()), func(t datadisk.Target) bool { return !t.Called(f.Get("disk-name")) })
	switch len(called) {
	case 0:
		f.Wrong("disk-name", "disk.name")
		return again(f)
	case 1:
	default: // one may have a box's files, and the other nothing
		f.Wrong("disk-name", "disk.alike")
		return again(f)
	}
	p.disk.Begin(q, called[0].Name, func(ctx context.Context, _ func(func(*string))) error {
		_, err := p.Disks.Choose(ctx, called[0].Device, f.Get("disk-name"))
		return err
	})
	q.Redirect("/box/care#disk")
	return nil
}

func (p *Pages) liveDisk(q *page.Request) error {
	if !q.KeepsThis() || p.Disks == nil {
		return q.NotYourBox()
	}
	return q.KeepUpToDate(func() (string, <-chan struct{}, error) {
		now, change := p.diskNow(q)
		html, err := q.Part("care", "disk", now)
		return html, change, err
	})
}
