// Package syncguard keeps stale directory listings from two-way sync clients. Such a client treats
// a missing entry as a deletion and deletes the user's local copy. The address that it connects to
// may lead to any house.
//
// Every response gives the client a read token in a cookie. The token records how much of a space
// (a replicated file tree) the client has seen. A box serves a listing if it has everything that
// the client's tokens cover, and has just confirmed with the other houses that it lacks no
// committed write. A partitioned box cannot confirm that. It serves only a client that has received
// such a confirmed listing since it began to keep its cookies. The cookies expire when the client
// exits, so they are never older than what the client knows.
//
// A write that exists in only one house can be lost with that house. The desktop apps have a
// mechanism for this case, the data fingerprint. If the server's fingerprint differs from the one
// of their last sync run, they upload the missing files again and delete nothing.
package syncguard

import (
	"context"
	"errors"
	"net/http"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// readBarrierTimeout is how long AdmitListing waits for the other houses.
const readBarrierTimeout = 4 * time.Second

// ErrTokenLost means that a read token covers a write that this box will never have.
var ErrTokenLost = errors.New("seen: lost")

// ReadState reports how up to date this box is with a space.
type ReadState interface {
	// Barrier returns nil once local reads include every write that the houses have committed. It
	// fails immediately if this box is partitioned.
	Barrier(ctx context.Context) error
	// ReadToken returns a token that covers everything that this box has read or acknowledged.
	// uncommitted reports that the houses have not committed all of it.
	ReadToken(ctx context.Context) (token string, uncommitted bool, err error)
	// CheckReadToken returns nil if local reads include everything that the token covers, and
	// ErrTokenLost if they never will.
	CheckReadToken(ctx context.Context, token string) error
}

// ListingKind says how a client uses a directory listing.
type ListingKind int

// The kinds of listing.
const (
	// RegularListing is an ordinary listing. The client may delete whatever it does not contain.
	RegularListing ListingKind = iota
	// ChangePoll is a desktop app's check whether anything has changed. The app deletes nothing
	// because of it.
	ChangePoll
	// SyncRunStart is the listing with which a desktop app starts a sync run and reads the data
	// fingerprint.
	SyncRunStart
)

// Guard protects one request of a sync client. It wraps the http.ResponseWriter of the request and
// adds the cookies to the response.
type Guard struct {
	http.ResponseWriter
	ctx         context.Context
	readState   ReadState
	jar         *tokenJar
	accountJar  *tokenJar // cookies of the account's own space, which hold the loss risk of all its spaces; equals jar outside albums
	state       clientState
	rootListing *rootListing // nil unless the listing includes the albums

	uncoveredTokens []string // the client's read tokens that this box does not cover
	allTokensLost   bool     // none of the uncovered tokens will ever be covered
	ackWithheld     bool     // AcknowledgeWrite has returned an error
	wroteHeader     bool
}

// NewGuard returns the Guard for a request. It reads from the cookies what the client has seen of
// the account's space.
func NewGuard(w http.ResponseWriter, r *http.Request, account ident.AccountID, s ReadState) *Guard {
	v := &Guard{ResponseWriter: w, ctx: r.Context(), readState: s, jar: accountJar(r, account)}
	v.accountJar, v.state, v.uncoveredTokens = v.jar, v.jar.state, v.jar.readTokens
	return v
}

// AdmitListing returns nil if a listing that is read after the call may be sent to the client.
// Otherwise it returns [space.ErrBoxBehindClient] or [space.ErrSpaceLost].
func (v *Guard) AdmitListing(kind ListingKind) error {
	ctx, cancel := context.WithTimeout(v.ctx, readBarrierTimeout)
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
	switch covered := len(v.uncoveredTokens) == 0; {
	case !connected && (!covered || !v.state.tokensComplete):
		return space.ErrBoxBehindClient
	case covered:
	case kind == SyncRunStart:
		v.state.risk, v.state.detail, v.uncoveredTokens = riskWritesLost, shortDigest(v.uncoveredTokens...), nil
	case kind == ChangePoll:
		return nil
	case v.allTokensLost && v.jar.isDesktop, !v.allTokensLost:
		return space.ErrBoxBehindClient
	default: // the client ignores fingerprints, and would wait forever
		v.uncoveredTokens = nil
	}
	v.state.tokensComplete = true
	if kind == SyncRunStart {
		v.beginSyncRun(connected, v.checkAlbums())
	}
	return nil
}

// checkTokens drops the read tokens that this box covers from the guard's list of uncovered tokens,
// and records whether all remaining tokens are lost.
func (v *Guard) checkTokens() {
	var uncovered []string
	v.allTokensLost = true
	for _, token := range v.uncoveredTokens {
		if err := v.readState.CheckReadToken(v.ctx, token); err != nil {
			uncovered, v.allTokensLost = append(uncovered, token), v.allTokensLost && errors.Is(err, ErrTokenLost)
		}
	}
	v.uncoveredTokens = uncovered
}

// WriteHeader sets the cookies that record what the client has now seen, and sends the status.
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
	// A 503 response shows the client nothing. However, the next sync run must know which album
	// holds its unacknowledged file.
	if status == http.StatusServiceUnavailable && !(inAlbum && v.ackWithheld) {
		return
	}
	v.checkTokens()
	token, uncommitted, err := v.readState.ReadToken(v.ctx)
	if err != nil { // the client has seen data that no token covers
		v.state.tokensComplete = false
	} else {
		v.jar.setTokens(v.Header(), append(v.uncoveredTokens, token))
	}
	if inAlbum {
		v.touchAlbum(uncommitted || len(v.uncoveredTokens) > 0)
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

// Write writes to the response body. It sends the header first if necessary.
func (v *Guard) Write(b []byte) (int, error) {
	if !v.wroteHeader {
		v.WriteHeader(http.StatusOK)
	}
	return v.ResponseWriter.Write(b)
}

// Unwrap returns the underlying writer for http.ResponseController.
func (v *Guard) Unwrap() http.ResponseWriter { return v.ResponseWriter }
