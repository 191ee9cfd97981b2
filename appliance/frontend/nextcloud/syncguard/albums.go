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

// Each album has marks of its own, so one that is out of reach holds up no other. A program carries those of the albums
// that it used last; for any other it is as one that has just been started. Which albums there are has a mark, too.

const (
	maxCookieAlbums      = 12 // about 200 bytes each
	maxUncommittedAlbums = 24 // where the older ones cover what is not decided

	// albumCheckTimeout is how long the list of the top folder waits for albums.
	albumCheckTimeout = 1500 * time.Millisecond

	// riskUncommitted stands in the state of an album whose marks cover what one house may have alone. Its about counts the uses.
	riskUncommitted lossRisk = "open"
)

// AlbumSet is the albums of an account. As a Space it is the records that say which there are.
type AlbumSet interface {
	ReadState
	// AlbumStates returns the albums by the same records.
	AlbumStates() (map[ident.ShardID]ReadState, error)
}

// rootListing is what the list of the top folder has beside the account's own space.
type rootListing struct {
	albums        AlbumSet
	jar           *tokenJar
	admitted      bool
	renewedTokens map[*tokenJar][]string // the marks that albums have from now on
}

// EnterAlbum makes it a visit of an album. That comes before all else.
func (v *Guard) EnterAlbum(id ident.ShardID, album ReadState) {
	v.readState, v.jar = album, v.accountJar.albumJar(id.String())
	v.uncovered, v.state.tokensComplete = v.jar.tokens, v.jar.state.tokensComplete && len(v.jar.tokens) > 0
}

// IncludeAlbums says that albums stand in the list that is to be admitted.
func (v *Guard) IncludeAlbums(albums AlbumSet) {
	v.root = &rootListing{albums: albums, jar: v.accountJar.withName(v.accountJar.name + ".albums"), renewedTokens: map[*tokenJar][]string{}}
}

func (j *tokenJar) albumJar(id string) *tokenJar { return j.withName(j.name + "_" + id) }

// albumJars returns the jars of those that the program has cookies for, the one used last first.
func (j *tokenJar) albumJars() (jars []*tokenJar) {
	known := map[string]bool{}
	for _, c := range j.requestCookies {
		rest, ok := strings.CutPrefix(c.Name, j.name+"_")
		if id, _, _ := strings.Cut(rest, "-"); ok && !known[id] && len(jars) < 4*maxUncommittedAlbums {
			known[id], jars = true, append(jars, j.albumJar(id))
		}
	}
	slices.SortFunc(jars, func(a, b *tokenJar) int {
		return cmp.Or(cmp.Compare(b.useCounter(), a.useCounter()), strings.Compare(a.name, b.name))
	})
	return jars
}

func (j *tokenJar) useCounter() int {
	n, _ := strconv.Atoi(j.state.detail) // else it is the oldest
	return n
}

func (j *tokenJar) deleteCookies(h http.Header) {
	j.setTokens(h, nil)
	j.setCookie(h, j.name, "")
}

// touchAlbum notes the album of the visit as the one used last, and has the program forget the oldest.
func (v *Guard) touchAlbum(uncommitted bool) {
	others := slices.DeleteFunc(v.accountJar.albumJars(), func(o *tokenJar) bool { return o.name == v.jar.name })
	use := v.jar.useCounter()
	for i, o := range others {
		if use = max(use, o.useCounter()+1); i+1 >= maxUncommittedAlbums || i+1 >= maxCookieAlbums && o.state.risk != riskUncommitted {
			o.deleteCookies(v.Header())
		}
	}
	s := clientState{tokensComplete: v.state.tokensComplete, detail: strconv.Itoa(use)}
	if uncommitted {
		s.risk = riskUncommitted
	}
	v.jar.setState(v.Header(), s)
}

// admitAlbumList returns space.ErrBoxBehindClient where the records here may lack an album that the program has.
func (v *Guard) admitAlbumList(ctx context.Context) error {
	t := v.root
	if t == nil {
		return nil
	}
	if t.albums.Barrier(ctx) != nil && (len(t.jar.tokens) == 0 || len(uncoveredTokens(v.ctx, t.albums, t.jar.tokens)) > 0) {
		return space.ErrBoxBehindClient
	}
	t.admitted = true
	return nil
}

func uncoveredTokens(ctx context.Context, s ReadState, tokens []string) []string {
	return slices.DeleteFunc(slices.Clone(tokens), func(token string) bool { return s.CheckReadToken(ctx, token) == nil })
}

// albumCheck is how it stands with the albums that a program has marks of.
type albumCheck struct {
	tokens      []string // what this box shows of them
	uncommitted bool     // some of that is not decided, or nobody can tell
	lost        []string // the program's marks of what their houses lack
}

// checkAlbums holds the program's marks against their albums, as a run begins.
func (v *Guard) checkAlbums() (all albumCheck) {
	if v.root == nil {
		return all
	}
	albums, err := v.root.albums.AlbumStates()
	if err != nil {
		return albumCheck{uncommitted: true}
	}
	byName := map[string]ReadState{}
	for id, s := range albums {
		byName[v.accountJar.name+"_"+id.String()] = s
	}
	ctx, cancel := context.WithTimeout(v.ctx, albumCheckTimeout)
	defer cancel()
	jars := v.accountJar.albumJars()
	checks := make([]albumCheck, len(jars))
	var wg sync.WaitGroup
	for i, j := range jars {
		if s := byName[j.name]; s != nil {
			wg.Go(func() { checks[i] = checkAlbum(ctx, s, j.tokens) })
		}
	}
	wg.Wait()
	for i, s := range checks {
		if len(s.tokens) > 0 || byName[jars[i].name] == nil {
			v.root.renewedTokens[jars[i]] = s.tokens
		}
		all = albumCheck{append(all.tokens, s.tokens...), all.uncommitted || s.uncommitted, append(all.lost, s.lost...)}
	}
	slices.Sort(all.tokens)
	slices.Sort(all.lost)
	return all
}

// checkAlbum takes for lost what an album lacks although its houses are together: the run will send it again.
func checkAlbum(ctx context.Context, album ReadState, tokens []string) albumCheck {
	lost := uncoveredTokens(ctx, album, tokens)
	if len(lost) > 0 {
		if album.Barrier(ctx) != nil {
			return albumCheck{uncommitted: true}
		}
		lost = uncoveredTokens(ctx, album, lost)
	}
	token, uncommitted, err := album.ReadToken(ctx)
	if err != nil {
		return albumCheck{uncommitted: true}
	}
	return albumCheck{[]string{token}, uncommitted, lost}
}

// saveAlbumTokens tells the program what the list of the top folder has shown it of albums.
func (v *Guard) saveAlbumTokens() {
	t := v.root
	if t == nil || !t.admitted {
		return
	}
	if token, _, err := t.albums.ReadToken(v.ctx); err == nil {
		t.jar.setTokens(v.Header(), []string{token})
	} else {
		t.jar.setTokens(v.Header(), nil)
	}
	for j, tokens := range t.renewedTokens {
		if len(tokens) == 0 { // it is theirs no more
			j.deleteCookies(v.Header())
		} else {
			j.setTokens(v.Header(), tokens)
		}
	}
}
