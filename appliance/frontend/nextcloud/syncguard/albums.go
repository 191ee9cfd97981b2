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

// Each album has its own read tokens, so an unreachable album does not block any other. A client
// keeps the tokens of the albums that it used most recently. For any other album it is treated like
// a client that has just started. The list of albums has a read token too.

const (
	maxAlbumsInCookies   = 12 // about 200 bytes of cookies each
	maxUncommittedAlbums = 24 // applies to albums whose tokens cover uncommitted writes

	// albumCheckTimeout is how long a listing of the root folder waits for albums.
	albumCheckTimeout = 1500 * time.Millisecond

	// riskUncommitted is the value in an album's state cookie if the album's read tokens cover
	// writes that only one house may have. In the state cookie of an album, the detail field is a
	// use counter.
	riskUncommitted lossRisk = "open"
)

// AlbumSet is the set of albums of an account. Its ReadState methods refer to the circle state,
// which records which albums exist.
type AlbumSet interface {
	ReadState
	// AlbumStates returns the read state of each album, according to the same circle state.
	AlbumStates() (map[ident.ShardID]ReadState, error)
}

// rootListing is the album-related state of a request that lists the root folder.
type rootListing struct {
	albums        AlbumSet
	jar           *tokenJar
	isAdmitted    bool
	renewedTokens map[*tokenJar][]string // the new tokens of each album
}

// EnterAlbum makes the guard apply to an album instead of the account's own space. It must be
// called before any other method.
func (v *Guard) EnterAlbum(id ident.ShardID, album ReadState) {
	v.readState, v.jar = album, v.accountJar.albumJar(id.String())
	v.uncoveredTokens, v.state.tokensComplete = v.jar.readTokens, v.jar.state.tokensComplete && len(v.jar.readTokens) > 0
}

// IncludeAlbums declares that the listing to be admitted includes the albums.
func (v *Guard) IncludeAlbums(albums AlbumSet) {
	v.rootListing = &rootListing{albums: albums, jar: v.accountJar.withName(v.accountJar.cookieName + ".albums"), renewedTokens: map[*tokenJar][]string{}}
}

func (j *tokenJar) albumJar(id string) *tokenJar { return j.withName(j.cookieName + "_" + id) }

// albumJars returns the cookie jars of the albums for which the client sent cookies, most recently
// used first.
func (j *tokenJar) albumJars() (jars []*tokenJar) {
	known := map[string]bool{}
	for _, c := range j.requestCookies {
		rest, ok := strings.CutPrefix(c.Name, j.cookieName+"_")
		if id, _, _ := strings.Cut(rest, "-"); ok && !known[id] && len(jars) < 4*maxUncommittedAlbums {
			known[id], jars = true, append(jars, j.albumJar(id))
		}
	}
	slices.SortFunc(jars, func(a, b *tokenJar) int {
		return cmp.Or(cmp.Compare(b.useCounter(), a.useCounter()), strings.Compare(a.cookieName, b.cookieName))
	})
	return jars
}

// useCounter returns the use counter of an album's jar. The most recently used album has the
// highest value.
func (j *tokenJar) useCounter() int {
	n, _ := strconv.Atoi(j.state.detail) // zero on error, which sorts as the oldest
	return n
}

// deleteCookies tells the client to delete all cookies of the jar.
func (j *tokenJar) deleteCookies(h http.Header) {
	j.setTokens(h, nil)
	j.setCookie(h, j.cookieName, "")
}

// touchAlbum records the album of the request as the most recently used one, and deletes the
// cookies of the least recently used albums.
func (v *Guard) touchAlbum(uncommitted bool) {
	others := slices.DeleteFunc(v.accountJar.albumJars(), func(o *tokenJar) bool { return o.cookieName == v.jar.cookieName })
	use := v.jar.useCounter()
	for i, o := range others {
		if use = max(use, o.useCounter()+1); i+1 >= maxUncommittedAlbums || i+1 >= maxAlbumsInCookies && o.state.risk != riskUncommitted {
			o.deleteCookies(v.Header())
		}
	}
	s := clientState{tokensComplete: v.state.tokensComplete, detail: strconv.Itoa(use)}
	if uncommitted {
		s.risk = riskUncommitted
	}
	v.jar.setState(v.Header(), s)
}

// admitAlbumList returns [space.ErrBoxBehindClient] if the local circle state may lack an album
// that the client has.
func (v *Guard) admitAlbumList(ctx context.Context) error {
	t := v.rootListing
	if t == nil {
		return nil
	}
	if t.albums.Barrier(ctx) != nil && (len(t.jar.readTokens) == 0 || len(uncoveredTokens(v.ctx, t.albums, t.jar.readTokens)) > 0) {
		return space.ErrBoxBehindClient
	}
	t.isAdmitted = true
	return nil
}

// uncoveredTokens returns those of the read tokens that record writes which this box's reads of s
// do not include.
func uncoveredTokens(ctx context.Context, s ReadState, tokens []string) []string {
	return slices.DeleteFunc(slices.Clone(tokens), func(token string) bool { return s.CheckReadToken(ctx, token) == nil })
}

// albumTokenCheck is the result of checking a client's album tokens.
type albumTokenCheck struct {
	tokens         []string // the current read tokens of the albums at this box
	hasUncommitted bool     // those tokens cover uncommitted writes, or their state is unknown
	lostTokens     []string // the client's read tokens for writes that the houses lack
}

// checkAlbums checks the client's read tokens against their albums at the start of a sync run.
func (v *Guard) checkAlbums() (all albumTokenCheck) {
	if v.rootListing == nil {
		return all
	}
	albums, err := v.rootListing.albums.AlbumStates()
	if err != nil {
		return albumTokenCheck{hasUncommitted: true}
	}
	byName := map[string]ReadState{}
	for id, s := range albums {
		byName[v.accountJar.cookieName+"_"+id.String()] = s
	}
	ctx, cancel := context.WithTimeout(v.ctx, albumCheckTimeout)
	defer cancel()
	jars := v.accountJar.albumJars()
	checks := make([]albumTokenCheck, len(jars))
	var wg sync.WaitGroup
	for i, j := range jars {
		if s := byName[j.cookieName]; s != nil {
			wg.Go(func() { checks[i] = checkAlbum(ctx, s, j.readTokens) })
		}
	}
	wg.Wait()
	for i, s := range checks {
		if len(s.tokens) > 0 || byName[jars[i].cookieName] == nil {
			v.rootListing.renewedTokens[jars[i]] = s.tokens
		}
		all = albumTokenCheck{append(all.tokens, s.tokens...), all.hasUncommitted || s.hasUncommitted, append(all.lostTokens, s.lostTokens...)}
	}
	slices.Sort(all.tokens)
	slices.Sort(all.lostTokens)
	return all
}

// checkAlbum checks the client's read tokens for one album. A token counts as lost if the album
// does not cover it even after a successful read barrier. The sync run will upload the missing
// files again.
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
func (v *Guard) saveAlbumTokens() {
	t := v.rootListing
	if t == nil || !t.isAdmitted {
		return
	}
	if token, _, err := t.albums.ReadToken(v.ctx); err == nil {
		t.jar.setTokens(v.Header(), []string{token})
	} else {
		t.jar.setTokens(v.Header(), nil)
	}
	for j, tokens := range t.renewedTokens {
		if len(tokens) == 0 { // the user has lost access to the album
			j.deleteCookies(v.Header())
		} else {
			j.setTokens(v.Header(), tokens)
		}
	}
}
