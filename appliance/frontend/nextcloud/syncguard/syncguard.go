// Package syncguard keeps old lists from programs that sync. Such a program takes a name that is missing for
// removed, and removes its person's own copy; and the address that it asks may lead to any house.
//
// Every answer tells the program, in a cookie, a mark of what it has been shown. A house answers with a list when it
// has all that the marks cover, and has just made sure with the other houses that it lacks nothing they decided. A house
// that is alone cannot make sure: it answers only a program that has had such a list since it began to keep its cookies.
// The cookies end with the program, so none is older than what it knows.
//
// What was kept in one house can burn with it. The desktop apps have a word for that: where a server's
// fingerprint is not the one of their last run, they send again what is missing, and remove nothing.
package syncguard

import (
	"context"
	"errors"
	"net/http"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// barrierTimeout is how long the other houses are waited for.
const barrierTimeout = 4 * time.Second

// ErrTokenLost says that a mark covers something that this box will never have.
var ErrTokenLost = errors.New("seen: lost")

// ReadState is a space as this box knows it.
type ReadState interface {
	// Barrier returns nil when reads here have all that the houses have decided; at once an error when this one is alone.
	Barrier(ctx context.Context) error
	// ReadToken returns a mark for all that was read or answered here; open says that the houses have not decided all of it.
	ReadToken(ctx context.Context) (token string, uncommitted bool, err error)
	// CheckReadToken returns nil when reads here show all that a mark covers, ErrTokenLost when they never will.
	CheckReadToken(ctx context.Context, token string) error
}

// ListingKind says what a program does with a list.
type ListingKind int

// The lists.
const (
	// RegularListing is any: what is not in it may be removed.
	RegularListing ListingKind = iota
	// ChangePoll is a desktop app's look whether anything has changed: it removes nothing by it.
	ChangePoll
	// SyncRunStart is the list with which a desktop app begins a run, and reads the Fingerprint.
	SyncRunStart
)

// Guard is one request of a program that syncs. It is the http.ResponseWriter of that request, and adds the cookies.
type Guard struct {
	http.ResponseWriter
	ctx        context.Context
	readState  ReadState
	jar        *tokenJar
	accountJar *tokenJar // that of the account's own space, which has the doubt for all; jar, unless the visit is in an album
	state      clientState
	root       *rootListing // nil unless albums stand in the list

	uncovered   []string // the marks that it brought and of which something is missing here
	allLost     bool     // none of those will come
	ackWithheld bool     // Stored has said no
	wroteHeader bool
}

// NewGuard reads what the program of a request has seen of an account's space.
func NewGuard(w http.ResponseWriter, r *http.Request, account ident.AccountID, s ReadState) *Guard {
	v := &Guard{ResponseWriter: w, ctx: r.Context(), readState: s, jar: accountJar(r, account)}
	v.accountJar, v.state, v.uncovered = v.jar, v.jar.state, v.jar.tokens
	return v
}

// AdmitListing returns nil when a list that is read from now on may be the answer, else space.ErrBoxBehindClient or space.ErrSpaceLost.
func (v *Guard) AdmitListing(kind ListingKind) error {
	ctx, cancel := context.WithTimeout(v.ctx, barrierTimeout)
	defer cancel()
	if err := v.admitAlbumList(ctx); err != nil {
		return err
	}
	err := v.readState.Barrier(ctx)
	if errors.Is(err, space.ErrSpaceLost) {
		return err
	}
	connected := err == nil
	v.checkTokens()
	switch covered := len(v.uncovered) == 0; {
	case !connected && (!covered || !v.state.tokensComplete):
		return space.ErrBoxBehindClient
	case covered:
	case kind == SyncRunStart:
		v.state.risk, v.state.detail, v.uncovered = riskLost, shortDigest(v.uncovered...), nil
	case kind == ChangePoll:
		return nil
	case v.allLost && v.jar.isDesktop, !v.allLost:
		return space.ErrBoxBehindClient
	default: // it knows no fingerprint, and to wait would never end
		v.uncovered = nil
	}
	v.state.tokensComplete = true
	if kind == SyncRunStart {
		v.beginSyncRun(connected, v.checkAlbums())
	}
	return nil
}

// checkTokens keeps those marks in unheld that this box does not cover.
func (v *Guard) checkTokens() {
	var uncovered []string
	v.allLost = true
	for _, token := range v.uncovered {
		if err := v.readState.CheckReadToken(v.ctx, token); err != nil {
			uncovered, v.allLost = append(uncovered, token), v.allLost && errors.Is(err, ErrTokenLost)
		}
	}
	v.uncovered = uncovered
}

// WriteHeader tells the program what it has seen now, and sends the status.
func (v *Guard) WriteHeader(status int) {
	if !v.wroteHeader {
		v.wroteHeader = true
		v.writeCookies(status)
	}
	v.ResponseWriter.WriteHeader(status)
}

func (v *Guard) writeCookies(status int) {
	defer v.saveState()
	inAlbum := v.jar != v.accountJar
	// Nothing was shown. But the next run must know in which album its file waits.
	if status == http.StatusServiceUnavailable && !(inAlbum && v.ackWithheld) {
		return
	}
	v.checkTokens()
	token, uncommitted, err := v.readState.ReadToken(v.ctx)
	if err != nil { // it has seen what no mark covers
		v.state.tokensComplete = false
	} else {
		v.jar.setTokens(v.Header(), append(v.uncovered, token))
	}
	if inAlbum {
		v.touchAlbum(uncommitted || len(v.uncovered) > 0)
	}
	v.saveAlbumTokens()
}

func (v *Guard) saveState() {
	s := v.state
	if v.jar != v.accountJar {
		s.tokensComplete = v.accountJar.state.tokensComplete
	}
	v.accountJar.setState(v.Header(), s)
}

// Write sends a part of the body.
func (v *Guard) Write(b []byte) (int, error) {
	if !v.wroteHeader {
		v.WriteHeader(http.StatusOK)
	}
	return v.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (v *Guard) Unwrap() http.ResponseWriter { return v.ResponseWriter }
