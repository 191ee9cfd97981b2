// Package syncguard prevents two-way sync clients from receiving stale directory listings. Such a
// client treats a missing entry as a deletion and deletes the user's local copy. The address that
// it connects to may lead to any house, including one that lacks recent writes.
//
// Every response gives the client a read token in a cookie. The token records which writes to a
// space (a replicated file tree) the client has seen. A box serves a listing if it has all writes
// that the client's tokens record, and has just confirmed with the other houses that it lacks no
// committed write. A box that is cut off from the other houses cannot confirm that. It serves only
// a client that has received such a confirmed listing since it began to keep its cookies. The
// cookies expire when the client exits, so they are never older than what the client knows.
//
// A write that exists in only one house can be lost with that house. The Nextcloud and ownCloud
// desktop apps have a mechanism for this case, the data fingerprint. If the server's fingerprint
// differs from the one of their last sync run, they upload the missing files again and delete
// nothing.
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

// ErrTokenLost means that a client's read token records that the client has seen a write that this
// box will never have.
var ErrTokenLost = errors.New("syncguard: read token covers a lost write")

// ReadState reports how up to date this box is with a space.
type ReadState interface {
	// Barrier returns nil once local reads include every write that the houses have committed. It
	// fails immediately if this box is partitioned.
	Barrier(ctx context.Context) error
	// ReadToken returns a token that records all writes to the space that this box has read or
	// acknowledged so far. uncommitted reports that the houses have not committed all of those
	// writes.
	ReadToken(ctx context.Context) (token string, uncommitted bool, err error)
	// CheckReadToken returns nil if reads on this box include all writes that are recorded in
	// token, which ReadToken returned on this or another box. It returns ErrTokenLost if they never
	// will.
	CheckReadToken(ctx context.Context, token string) error
}

// ListingKind says how a client uses a directory listing.
type ListingKind int

// The kinds of listing.
const (
	// RegularListing is an ordinary listing. The client may delete whatever it does not contain.
	RegularListing ListingKind = iota
	// ChangePoll is a listing with which a desktop app only checks whether anything has changed.
	// The app deletes no local files based on it.
	ChangePoll
	// SyncRunStart is the listing with which a desktop app starts a sync run. The app reads the
	// oc:data-fingerprint property from it to learn whether the server may have lost data.
	SyncRunStart
)

// Guard protects one request of a sync client from a stale directory listing, which would make the
// client delete local files. It wraps the request's http.ResponseWriter and adds cookies that
// record which writes the client has seen.
type Guard struct {
	http.ResponseWriter
	// BeforeReupload, if set, is called before a desktop app is told to upload again what it has seen in
	// the account's own space and this box lacks. After an error, the app gets no listing.
	BeforeReupload func(context.Context) error

	ctx         context.Context
	readState   ReadState
	jar         *readTokenCookieJar
	accountJar  *readTokenCookieJar // cookies for the user's own space, which also record a risk of data loss in albums; equals jar outside albums
	state       clientState
	rootListing *rootListingCheck // nil unless the listing includes the albums

	tokensForMissingWrites []string // the client's read tokens for writes that this box lacks
	areMissingWritesLost   bool     // this box will never have the writes in uncoveredTokens
	isUploadAckWithheld    bool     // AcknowledgeWrite has returned an error
	wroteHeader            bool
}

// NewGuard returns the Guard for a request. It reads from the cookies what the client has seen of
// the account's space.
func NewGuard(w http.ResponseWriter, r *http.Request, account ident.AccountID, s ReadState) *Guard {
	g := &Guard{ResponseWriter: w, ctx: r.Context(), readState: s}
	g.useAccountJar(accountJar(r, account))
	return g
}

// useAccountJar makes the guard start from the cookies for the account's own space.
func (g *Guard) useAccountJar(jar *readTokenCookieJar) {
	g.jar = jar
	g.accountJar = jar
	g.state = jar.state
	g.tokensForMissingWrites = jar.readTokens
}

// AdmitListing checks that this box is up to date enough to give a sync client a directory listing.
// If it returns nil, a listing that is read after the call may be sent. Otherwise it returns
// [space.ErrBoxBehindClient] or [space.ErrSpaceLost].
func (g *Guard) AdmitListing(kind ListingKind) error {
	ctx, cancel := context.WithTimeout(g.ctx, readBarrierTimeout)
	defer cancel()
	if err := g.admitAlbumList(ctx); err != nil {
		return err
	}
	err := g.readState.Barrier(ctx)
	if errors.Is(err, space.ErrSpaceLost) {
		return err
	}
	connected := err == nil
	g.checkTokens()
	switch covered := len(g.tokensForMissingWrites) == 0; {
	case !connected && (!covered || !g.state.tokensCoverAllSeenWrites):
		return space.ErrBoxBehindClient
	case covered:
	case g.jar.isFileProvider && g.areMissingWritesLost:
		return ErrSeenWritesLost
	case g.jar.isFileProvider:
		return ErrSeenWritesAwaited
	case kind == SyncRunStart:
		if g.BeforeReupload != nil && g.jar == g.accountJar && g.BeforeReupload(ctx) != nil {
			return space.ErrBoxBehindClient
		}
		g.state.dataLossRisk, g.state.readTokensHash, g.tokensForMissingWrites = riskWritesLost, shortDigest(g.tokensForMissingWrites...), nil
	case kind == ChangePoll:
		return nil
	case g.areMissingWritesLost && g.jar.isDesktopApp, !g.areMissingWritesLost:
		return space.ErrBoxBehindClient
	default: // the writes that this client saw are lost; only desktop apps can recover, so do not refuse it forever
		g.tokensForMissingWrites = nil
	}
	g.state.tokensCoverAllSeenWrites = true
	if kind == SyncRunStart {
		g.beginSyncRun(connected, g.checkAlbums())
	}
	return nil
}

// checkTokens rechecks the client's read tokens, which record the writes that it has seen. It keeps
// in g.uncoveredTokens only those whose writes this box lacks, and records whether all of those
// writes are permanently lost.
func (g *Guard) checkTokens() {
	var uncovered []string
	g.areMissingWritesLost = true
	for _, token := range g.tokensForMissingWrites {
		if err := g.readState.CheckReadToken(g.ctx, token); err != nil {
			uncovered, g.areMissingWritesLost = append(uncovered, token), g.areMissingWritesLost && errors.Is(err, ErrTokenLost)
		}
	}
	g.tokensForMissingWrites = uncovered
}

// WriteHeader sets the cookies that record what the client has now seen, and sends the status.
func (g *Guard) WriteHeader(status int) {
	if !g.wroteHeader {
		g.wroteHeader = true
		g.writeCookies(status)
	}
	g.ResponseWriter.WriteHeader(status)
}

func (g *Guard) writeCookies(status int) {
	defer g.saveState()
	inAlbum := g.jar != g.accountJar
	// A 503 response reveals no data to the client, so its read token cookies need no update. The
	// exception is a 503 for an album upload that is not replicated yet. The cookies must then tell
	// the next sync run which album holds that file.
	if status == http.StatusServiceUnavailable && !(inAlbum && g.isUploadAckWithheld) {
		return
	}
	g.checkTokens()
	token, uncommitted, err := g.readState.ReadToken(g.ctx)
	if err != nil { // without a read token, the cookies cannot record which writes this response shows the client
		g.state.tokensCoverAllSeenWrites = false
	} else {
		g.jar.setTokens(g.Header(), append(g.tokensForMissingWrites, token))
	}
	if inAlbum {
		g.touchAlbum(uncommitted || len(g.tokensForMissingWrites) > 0)
	}
	g.saveAlbumTokens()
}

func (g *Guard) saveState() {
	s := g.state
	if g.jar != g.accountJar {
		s.tokensCoverAllSeenWrites = g.accountJar.state.tokensCoverAllSeenWrites
	}
	g.accountJar.setState(g.Header(), s)
}

// Write writes to the response body. It sends the header first if necessary.
func (g *Guard) Write(b []byte) (int, error) {
	if !g.wroteHeader {
		g.WriteHeader(http.StatusOK)
	}
	return g.ResponseWriter.Write(b)
}

// Unwrap returns the underlying writer for http.ResponseController.
func (g *Guard) Unwrap() http.ResponseWriter { return g.ResponseWriter }
