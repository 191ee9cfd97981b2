// Package calendars keeps the calendars and address books of users, and serves them with CalDAV and CardDAV.
package calendars

import (
	"context"
	"strings"

	"redhen/appliance/core"
	"redhen/appliance/feature/apps"
	"redhen/appliance/feature/calendars/caldav"
	"redhen/appliance/feature/calendars/calendarui"
	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/feature/files"
	"redhen/appliance/feature/sharing"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Module is the feature.
type Module struct {
	core.Feature
	Organizer *organizer.Organizer
}

// New returns the feature. It adds calendars and address books to the features that it is given.
func New(c *core.Core, file *files.Module, share *sharing.Module, app *apps.Module) *Module {
	o := organizer.New()
	o.TempDir = c.DataDir
	o.Circle = organizerCircle{c.Spaces, c.Node}
	o.OnEditConflict = func(ctx context.Context, who ident.AccountID, title string) { logEditConflict(ctx, c, who, title) }
	m := &Module{Organizer: o, Feature: core.Feature{Name: "calendars"}}
	server := caldav.NewHandler(o)
	app.Frontend.ServeCalendars(server)
	m.Protocol.WebDAV.Guard = server.FileGuard
	pages := &calendarui.Pages{SpaceOpener: c.Spaces, Organizer: o, LinkManager: share.Links, WorkingPublicDomain: c.WorkingDomain}
	m.Pages = core.PagesOf(pages)
	addToFiles(file, o)
	m.addToSharing(share, pages)
	return m
}

// logEditConflict records in the event log that two edits of an item were both kept.
func logEditConflict(ctx context.Context, c *core.Core, who ident.AccountID, title string) {
	if c.Node.Partitioned() { // skip the event log while the circle is unreachable; the conflict copy of the file informs the user
		return
	}
	event := circlestate.FileEvent{Kind: circlestate.EditConflict, OwnerID: who, FileNames: []string{strings.ReplaceAll(title, "/", "-")}}
	if _, err := c.Node.ProposeCommand(ctx, circlestate.Command{LogEvent: event.ToEvent()}); err != nil {
		c.Log.Warn("cannot record conflict copy in the event log", "err", err)
	}
}
