package account

import (
	"context"
	"encoding/hex"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// AppPasswordObserver is told which app password has authenticated a request. It must not block.
type AppPasswordObserver func(id ident.AccountID, appPasswordID string)

type appPasswordObserverKey struct{}

// WithAppPasswordObserver returns a request context in which every successful use of an app
// password is reported to observe, and to the observers that ctx already has.
func WithAppPasswordObserver(ctx context.Context, observe AppPasswordObserver) context.Context {
	if outer, ok := ctx.Value(appPasswordObserverKey{}).(AppPasswordObserver); ok {
		inner := observe
		observe = func(id ident.AccountID, appPasswordID string) {
			outer(id, appPasswordID)
			inner(id, appPasswordID)
		}
	}
	return context.WithValue(ctx, appPasswordObserverKey{}, observe)
}

// ReportDigestLogin tells the [AppPasswordObserver] in ctx, if there is one, that a request was
// authenticated with ha1, which is one of the hashes from [Authenticator.DigestHashes].
func (a *Authenticator) ReportDigestLogin(ctx context.Context, id ident.AccountID, ha1 string) {
	if user, err := a.accountByID(id); err == nil {
		notifyAppPasswordObserver(ctx, user, func(r appPasswordRecord) bool { return hex.EncodeToString(r.DigestHashMD5[:]) == ha1 })
	}
}

// notifyAppPasswordObserver reports the user's app password for which wasUsed returns true. The
// caller must already have verified the password.
func notifyAppPasswordObserver(ctx context.Context, user circlestate.Account, wasUsed func(appPasswordRecord) bool) {
	observe, hasObserver := ctx.Value(appPasswordObserverKey{}).(AppPasswordObserver)
	for _, p := range user.AppPasswords {
		if r, err := decodeAppPasswordRecord(p.PasswordRecord); err == nil && wasUsed(r) {
			recordUsedPassword(ctx, user, p.ID)
			if hasObserver {
				observe(user.ID, p.ID)
			}
			return
		}
	}
}
