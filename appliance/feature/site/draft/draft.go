// Package draft changes what a site shows in one step: it lays a draft, publishes it, and takes that back.
//
// A folder is laid where nobody sees it, and gets the name site.Next or site.Public by one move when
// it is whole. All refusals have words in space.ExplainIn.
package draft

import (
	"context"
	"errors"
	"strings"
	"time"

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// Draft is the coming and going of one site's pages, for one maker.
type Draft struct{ fs *space.FS }

// Of returns that of a maker's view.
func Of(fs *space.FS) Draft { return Draft{fs} }

// State is how a site stands.
type State struct {
	// Files and Bytes are what visitors get. Front says that a front page is among them.
	Files int
	Bytes int64
	Front bool
	// Published is when the last publishing or Undo was, and By who did it; zero when there was none.
	Published time.Time
	By        ident.AccountID
	// Undone says that it was an Undo: the next Undo puts back what that took away.
	Undone bool
	// CanUndo says that the site as it was before is kept. WasEmpty says that it had no files.
	CanUndo, WasEmpty bool
	// Mark names what is published, for Undo.
	Mark string
	// Drafted says that there is a draft, Differs that it is not the same as what is published.
	Drafted, Differs bool
	// Origin is the folder that the site was made of, nil when it was not.
	Origin *Origin
	// Aside are whole sites or drafts that came in the same moment as another, or from a house that
	// was cut off. Resume makes one the draft.
	Aside []space.Info
}

// Result tells what a change did.
type Result struct {
	// Same says that visitors get this already, and nothing was changed.
	Same bool
	// Kept is the number of houses that have it.
	Kept int
	// Files and Bytes are what the site or the draft has now. Front says that a front page is among them.
	Files int
	Bytes int64
	Front bool
	// Drafted says that what was taken back is the draft.
	Drafted bool
	// Records is how many came back from an export.
	Records int
	// LeftOut are hidden files and folders, such as ".git", and Unveiled the photos and films that were left
	// out because the place where they were taken could not be taken out of them.
	LeftOut, Unveiled []string
	// Carried are files that were changed in site.Public after the draft was begun, and stay so. Replaced are
	// those that the draft had changed too: it has won, and Undo brings the others back.
	Carried, Replaced []string
}

// State returns how the site stands.
func (d Draft) State(ctx context.Context) (State, error) {
	ctx = site.Working(ctx)
	public, err := d.read(ctx, site.Public)
	if err != nil {
		return State{}, err
	}
	last := stampOf(public.top)
	s := State{Files: len(public.files), Bytes: public.bytes(), Front: public.front(), Published: last.time(), By: last.By,
		Undone: last.Undo, WasEmpty: last.WasEmpty, Mark: markOf(public.top), Origin: originOf(public.top)}
	if s.CanUndo, err = d.kept(ctx, last.Before); err != nil {
		return s, err
	}
	if s.Aside, err = d.aside(ctx); err != nil {
		return s, err
	}
	next, err := d.read(ctx, site.Next)
	if s.Drafted = next.there(); err != nil || !s.Drafted {
		return s, err
	}
	b, err := d.baseOf(ctx, next, public)
	if err != nil {
		return s, err
	}
	same, err := d.equal(ctx, next, public, b)
	s.Differs = !same
	return s, err
}

// Begin makes a draft of what is published, unless there is a draft.
func (d Draft) Begin(ctx context.Context) error {
	ctx = site.Working(ctx)
	if _, err := d.fs.Stat(ctx, site.Next); !errors.Is(err, space.ErrNotFound) {
		return err
	}
	public, err := d.read(ctx, site.Public)
	if err != nil {
		return err
	}
	return d.laid(ctx, d.copyOf(public), func(laid tree) error {
		if err := d.note(ctx, laid, public, true); err != nil {
			return err
		}
		_, err := d.fs.Move(ctx, laid.path, site.Next, space.MoveOptions{})
		return ignore(err, space.ErrExists) // another maker began in the same moment: that draft is everybody's
	})
}

// Discard removes the draft, if there is one. It is among the removed for 30 days, and comes back as one of State.Aside.
func (d Draft) Discard(ctx context.Context) error {
	err := d.remove(ctx, site.Next, site.Next+" (discarded)")
	if errors.Is(err, space.ErrPrecondition) {
		return refuse(err, "site-changed")
	}
	return ignore(err, space.ErrNotFound)
}

// Resume makes the draft of what has a name in State.Aside. A draft that is there is removed.
func (d Draft) Resume(ctx context.Context, name string) error {
	if !isAside(name) || space.CheckName(name) != nil {
		return space.ErrNotFound
	}
	_, err := d.place(ctx, "/"+name, site.Next)
	return err
}

func (d Draft) aside(ctx context.Context) (aside []space.Info, err error) {
	top, err := d.fs.List(ctx, "/")
	for _, info := range top {
		if info.Dir && isAside(info.Name) {
			aside = append(aside, info)
		}
	}
	return aside, err
}

func isAside(name string) bool {
	return strings.HasPrefix("/"+name, site.Public+" (") || strings.HasPrefix("/"+name, site.Next+" (")
}

// ignore returns nil for an error that says that there is nothing to do.
func ignore(err, harmless error) error {
	if errors.Is(err, harmless) {
		return nil
	}
	return err
}

func refuse(is error, code string, pairs ...any) error {
	return &space.Refusal{Is: is, Code: code, Pairs: pairs}
}
