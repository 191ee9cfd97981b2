package syncguard

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// A sync client keeps read tokens in cookies to record which writes it has seen. Each album has its
// own tokens, so an unreachable album does not block any other. The client keeps tokens only for
// the albums that it used most recently. For any other album it is treated like a client that has
// just started and has no tokens. The list of albums has a read token too.

const (
	maxAlbumsInCookies            = 12 // about 200 bytes of cookies each
	maxUncommittedAlbumsInCookies = 24 // higher limit for albums in which the client has seen uncommitted writes

	// albumCheckTimeout is how long a listing of the root folder waits for albums.
	albumCheckTimeout = 1500 * time.Millisecond

	// riskUncommitted marks an album in which the sync client has seen writes that only one house
	// may have. It is stored in the cookie that holds the client's state for that album.
	riskUncommitted missingFilesReason = "open"
)

// AlbumSet is the set of albums of an account. The embedded ReadState reports how up to date this
// box is with the circle's replicated state, which records which albums exist.
type AlbumSet interface {
	ReadState
	// AlbumStates returns a ReadState for each album of the account, which reports how up to date
	// this box is with that album. The albums come from the replicated state that the embedded
	// ReadState describes.
	AlbumStates() (map[ident.ShardID]ReadState, error)
}

// rootListingCheck holds what a Guard needs to check that a sync client's listing of the root folder is
// up to date for the user's albums, which appear there as folders.
type rootListingCheck struct {
	albums        AlbumSet
	albumListJar  *readTokenCookieJar
	isAdmitted    bool
	renewedTokens map[*readTokenCookieJar][]string // new read tokens to send to the client, for each album
}

// EnterAlbum makes the guard protect listings of the given album, instead of the account's own
// space, from being stale. It must be called before any other method.
func (g *Guard) EnterAlbum(id ident.ShardID, album ReadState) {
	g.readState, g.jar = album, g.accountJar.albumJar(id.String())
	g.tokensForMissingWrites, g.state.tokensCoverAllSeenWrites = g.jar.readTokens, g.jar.state.tokensCoverAllSeenWrites && len(g.jar.readTokens) > 0
}

// IncludeAlbums declares that the response will list the user's albums, so that AdmitListing also
// checks whether this box is up to date with them.
func (g *Guard) IncludeAlbums(albums AlbumSet) {
	g.rootListing = &rootListingCheck{albums: albums, albumListJar: g.accountJar.withName(g.accountJar.cookieName + ".albums"), renewedTokens: map[*readTokenCookieJar][]string{}}
}

func (j *readTokenCookieJar) albumJar(id string) *readTokenCookieJar {
	return j.withName(j.cookieName + "_" + id)
}

// albumJars groups the request's cookies by album and returns one readTokenCookieJar for each album, most
// recently used first. A sync client keeps separate cookies for each album, which record the writes
// to that album that it has seen.
func (j *readTokenCookieJar) albumJars() (jars []*readTokenCookieJar) {
	known := map[string]bool{}
	for _, c := range j.requestCookies {
		rest, ok := strings.CutPrefix(c.Name, j.cookieName+"_")
		if id, _, _ := strings.Cut(rest, "-"); ok && !known[id] && len(jars) < 4*maxUncommittedAlbumsInCookies {
			known[id], jars = true, append(jars, j.albumJar(id))
		}
	}
	slices.SortFunc(jars, func(a, b *readTokenCookieJar) int {
		return cmp.Or(cmp.Compare(b.useCounter(), a.useCounter()), strings.Compare(a.cookieName, b.cookieName))
	})
	return jars
}

// useCounter returns the counter in an album's cookie that orders the albums by when the client
// last used them. The most recently used album has the highest value.
func (j *readTokenCookieJar) useCounter() int {
	n, _ := strconv.Atoi(j.state.readTokensHash) // zero on error, which sorts as the oldest
	return n
}

// deleteCookies adds Set-Cookie headers to h that make the sync client delete all its cookies for
// one space, and so forget which writes to that space it has seen.
func (j *readTokenCookieJar) deleteCookies(h http.Header) {
	j.setTokens(h, nil)
	j.setCookie(h, j.cookieName, "")
}

// touchAlbum records in a cookie that the requested album is the client's most recently used one,
// and deletes the cookies of the least recently used albums. uncommitted says that the client has
// seen writes to the album that may not be committed, in which case its cookies are kept longer.
func (g *Guard) touchAlbum(uncommitted bool) {
	others := slices.DeleteFunc(g.accountJar.albumJars(), func(o *readTokenCookieJar) bool { return o.cookieName == g.jar.cookieName })
	use := g.jar.useCounter()
	for i, o := range others {
		if use = max(use, o.useCounter()+1); i+1 >= maxUncommittedAlbumsInCookies || i+1 >= maxAlbumsInCookies && o.state.dataLossRisk != riskUncommitted {
			o.deleteCookies(g.Header())
		}
	}
	s := clientState{tokensCoverAllSeenWrites: g.state.tokensCoverAllSeenWrites, readTokensHash: strconv.Itoa(use)}
	if uncommitted {
		s.dataLossRisk = riskUncommitted
	}
	g.jar.setState(g.Header(), s)
}

// admitAlbumList returns [space.ErrBoxBehindClient] if this box's list of albums may be missing an
// album that the client has already seen. A sync client would treat the missing album as deleted.
func (g *Guard) admitAlbumList(ctx context.Context) error {
	t := g.rootListing
	if t == nil {
		return nil
	}
	if t.albums.Barrier(ctx) != nil && (len(t.albumListJar.readTokens) == 0 || len(uncoveredTokens(g.ctx, t.albums, t.albumListJar.readTokens)) > 0) {
		return space.ErrBoxBehindClient
	}
	t.isAdmitted = true
	return nil
}

// uncoveredTokens returns those tokens that record writes that this box does not have, according to
// s. Each token is a read token, which records the writes to a space that a client has seen.
func uncoveredTokens(ctx context.Context, s ReadState, tokens []string) []string {
	return slices.DeleteFunc(slices.Clone(tokens), func(token string) bool { return s.CheckReadToken(ctx, token) == nil })
}

// albumTokenCheck is the result of comparing the writes that a client has seen in its albums, as
// recorded in its read tokens, with the writes that this box has.
type albumTokenCheck struct {
	currentReadTokens []string // the current read tokens of the albums at this box
	hasUncommitted    bool     // an album has uncommitted writes or could not be checked
	lostTokens        []string // the client's read tokens for writes that the houses lack
}

// checkAlbums checks, when a desktop app starts a sync run, whether each album still has all the
// writes that the app has seen in it according to its read token cookies.
func (g *Guard) checkAlbums() (all albumTokenCheck) {
	if g.rootListing == nil {
		return all
	}
	albums, err := g.rootListing.albums.AlbumStates()
	if err != nil {
		return albumTokenCheck{hasUncommitted: true}
	}
	byName := map[string]ReadState{}
	for id, s := range albums {
		byName[g.accountJar.cookieName+"_"+id.String()] = s
	}
	ctx, cancel := context.WithTimeout(g.ctx, albumCheckTimeout)
	defer cancel()
	jars := g.accountJar.albumJars()
	checks := make([]albumTokenCheck, len(jars))
	var wg sync.WaitGroup
	for i, j := range jars {
		if s := byName[j.cookieName]; s != nil {
			wg.Go(func() { checks[i] = checkAlbum(ctx, s, j.readTokens) })
		}
	}
	wg.Wait()
	for i, s := range checks {
		if len(s.currentReadTokens) > 0 || byName[jars[i].cookieName] == nil {
			g.rootListing.renewedTokens[jars[i]] = s.currentReadTokens
		}
		all = albumTokenCheck{append(all.currentReadTokens, s.currentReadTokens...), all.hasUncommitted || s.hasUncommitted, append(all.lostTokens, s.lostTokens...)}
	}
	slices.Sort(all.currentReadTokens)
	slices.Sort(all.lostTokens)
	return all
}

// checkAlbum checks a client's read tokens for one album. The tokens record which writes the client
// has seen. A token counts as lost if this box lacks those writes even after catching up with the
// other houses. The client's sync run will then upload the missing files again.
func checkAlbum(ctx context.Context, album ReadState, tokens []string) albumTokenCheck {
	lost := uncoveredTokens(ctx, album, tokens)
	if len(lost) > 0 {
		if album.Barrier(ctx) != nil {
			return albumTokenCheck{hasUncommitted: true}
		}
		lost = uncoveredTokens(ctx, album, lost)
	}
	token, uncommitted, err := album.ReadToken(ctx)
	if err != nil {
		return albumTokenCheck{hasUncommitted: true}
	}
	return albumTokenCheck{[]string{token}, uncommitted, lost}
}

// saveAlbumTokens sets the cookies that record which state of each album the client has seen in the
// listing of the root folder.
func (g *Guard) saveAlbumTokens() {
	t := g.rootListing
	if t == nil || !t.isAdmitted {
		return
	}
	if token, _, err := t.albums.ReadToken(g.ctx); err == nil {
		t.albumListJar.setTokens(g.Header(), []string{token})
	} else {
		t.albumListJar.setTokens(g.Header(), nil)
	}
	for j, tokens := range t.renewedTokens {
		if len(tokens) == 0 { // the user has lost access to the album
			j.deleteCookies(g.Header())
		} else {
			j.setTokens(g.Header(), tokens)
		}
	}
}
