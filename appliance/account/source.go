package account

import (
	"context"
	"fmt"
	"net/netip"

	"redhen/appliance/account/throttle"
	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

const (
	markPurpose = "redhen known browser"
	maxMarks    = 16 // of one request that are looked at
)

type sourceKey struct{}

// source is where a request comes from, for the slowing of guesses.
type source struct {
	from    netip.Addr
	brought bool
	marks   []string
}

func sourceOf(ctx context.Context) source {
	s, _ := ctx.Value(sourceKey{}).(source)
	return s
}

// WithSource notes from which address a request comes. Without it a request counts as one
// of a program on this machine.
func WithSource(ctx context.Context, from netip.Addr) context.Context {
	s := sourceOf(ctx)
	s.from = from
	return context.WithValue(ctx, sourceKey{}, s)
}

// Brought notes that a request came through the door of another box, or a relay.
func Brought(ctx context.Context) context.Context {
	s := sourceOf(ctx)
	s.brought = true
	return context.WithValue(ctx, sourceKey{}, s)
}

// WithMarks notes what a browser shows of earlier log-ins: marks (see Session.Mark), and
// tokens of sessions, which may be over.
func WithMarks(ctx context.Context, marks []string) context.Context {
	s := sourceOf(ctx)
	s.marks = marks[:min(len(marks), maxMarks)]
	return context.WithValue(ctx, sourceKey{}, s)
}

// try describes a guess at the password of a person, who is zero when the name is nobody's.
func (a *Accounts) try(ctx context.Context, name string, person circlestate.Account) throttle.Try {
	s := sourceOf(ctx)
	return throttle.Try{Secret: whose(name, person), Decoy: person.ID == "", From: s.from, Brought: s.brought, Browser: a.browser(s.marks, person.ID)}
}

// browser names the browser that shows the marks, if the account was logged in there.
func (a *Accounts) browser(marks []string, id ident.AccountID) string {
	for _, purpose := range []string{markPurpose, sessionPurpose} {
		for _, mark := range marks {
			if c, err := decodeSigned(purpose, mark); err == nil && c.Account == id && a.ours(c.Box) {
				return fmt.Sprint(purpose, id, c.number())
			}
		}
	}
	return ""
}

// ours reports whether a box is this one, is in the circle, or was until it burnt.
func (a *Accounts) ours(id ident.BoxID) bool {
	var box roster.Box
	known := false
	err := a.look(func(v circlestate.View) {
		if r := v.Roster(); r != nil {
			box, known = r.Box(id)
		}
	})
	return id == a.cfg.Key.BoxID() || err == nil && known && (box.Status == roster.StatusActive || box.Status == roster.StatusGone)
}
