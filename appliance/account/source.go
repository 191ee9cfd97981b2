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
	knownBrowserSignaturePurpose = "redhen known browser"
	maxKnownBrowserTokens        = 16 // of one request that are looked at
)

type requestSourceKey struct{}

// requestSource is where a request comes from, for the slowing of guesses.
type requestSource struct {
	addr          netip.Addr
	forwarded     bool
	browserTokens []string
}

func sourceFromContext(ctx context.Context) requestSource {
	s, _ := ctx.Value(requestSourceKey{}).(requestSource)
	return s
}

// WithSourceAddr notes from which address a request comes. Without it a request counts as one
// of a program on this machine.
func WithSourceAddr(ctx context.Context, addr netip.Addr) context.Context {
	s := sourceFromContext(ctx)
	s.addr = addr
	return context.WithValue(ctx, requestSourceKey{}, s)
}

// WithForwarded notes that a request came through the door of another box, or a relay.
func WithForwarded(ctx context.Context) context.Context {
	s := sourceFromContext(ctx)
	s.forwarded = true
	return context.WithValue(ctx, requestSourceKey{}, s)
}

// WithKnownBrowserTokens notes what a browser shows of earlier log-ins: marks (see Session.KnownBrowserToken), and
// tokens of sessions, which may be over.
func WithKnownBrowserTokens(ctx context.Context, tokens []string) context.Context {
	s := sourceFromContext(ctx)
	s.browserTokens = tokens[:min(len(tokens), maxKnownBrowserTokens)]
	return context.WithValue(ctx, requestSourceKey{}, s)
}

// newAttempt describes a guess at the password of a person, who is zero when the name is nobody's.
func (a *Authenticator) newAttempt(ctx context.Context, name string, user circlestate.Account) throttle.Attempt {
	s := sourceFromContext(ctx)
	return throttle.Attempt{SecretName: throttleKey(name, user), IsDecoy: user.ID == "", ClientAddr: s.addr, Forwarded: s.forwarded, KnownBrowserID: a.knownBrowserID(s.browserTokens, user.ID)}
}

// knownBrowserID names the browser that shows the marks, if the account was logged in there.
func (a *Authenticator) knownBrowserID(tokens []string, id ident.AccountID) string {
	for _, purpose := range []string{knownBrowserSignaturePurpose, sessionSignaturePurpose} {
		for _, token := range tokens {
			if c, err := decodeSignedClaims(purpose, token); err == nil && c.Account == id && a.isCircleBox(c.IssuingBox) {
				return fmt.Sprint(purpose, id, c.sessionID())
			}
		}
	}
	return ""
}

// isCircleBox reports whether a box is this one, is in the circle, or was until it burnt.
func (a *Authenticator) isCircleBox(id ident.BoxID) bool {
	var box roster.Box
	known := false
	err := a.readCircleState(func(v circlestate.View) {
		if r := v.Roster(); r != nil {
			box, known = r.Box(id)
		}
	})
	return id == a.cfg.Key.BoxID() || err == nil && known && (box.Status == roster.StatusActive || box.Status == roster.StatusLost)
}
