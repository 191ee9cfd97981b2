package syncguard_test

import (
	"net/url"
	"testing"

	"redhen/appliance/frontend/nextcloud/syncguard"
	"redhen/provision/ident"
)

// box is a house with a person's own space, the records of the circle, and albums.
type box struct {
	*house // the records
	own    house
	albums map[ident.ShardID]syncguard.Space
}

func (b *box) Marks() (map[ident.ShardID]syncguard.Space, error) { return b.albums, nil }

func boxWith(album house) *box {
	return &box{house: &house{has: "r"}, albums: map[ident.ShardID]syncguard.Space{7: &album}}
}

// runs checks the fingerprint with which a run begins, "no" for none; "lost" stands for any of that kind.
func (p *program) runs(b *box, want string) {
	p.t.Helper()
	got := "no"
	_ = p.ask(&b.own, func(v *syncguard.Visit) error { // got tells
		v.Among(b)
		err := v.Admit(syncguard.Top)
		if err == nil {
			got = v.Fingerprint()
		}
		return err
	})()
	if got[:min(len(got), len(want))] != want {
		p.t.Errorf("the run begins with %q, want %q", got, want)
	}
}

func (p *program) in(b *box, id ident.ShardID, fn func(*syncguard.Visit) error) error {
	return p.ask(&b.own, func(v *syncguard.Visit) error {
		v.In(id, b.albums[id])
		return fn(v)
	})()
}

func (p *program) listsAlbum(b *box, id ident.ShardID, want bool) {
	p.t.Helper()
	if err := p.in(b, id, func(v *syncguard.Visit) error { return v.Admit(syncguard.List) }); (err == nil) != want {
		p.t.Errorf("the list of album %d: %v; want one: %v", id, err, want)
	}
}

func TestOlderRecordsGiveNoListOfAlbums(t *testing.T) {
	p, b := start(t, desktop), boxWith(house{})
	b.alone = true
	p.runs(b, "no")
	b.alone = false
	p.runs(b, syncguard.Usual)
	b.alone = true
	p.runs(b, syncguard.Usual)
	b.has = ""
	p.runs(b, "no")
}

func TestAnAlbumHoldsUpOnlyItself(t *testing.T) {
	p := start(t, desktop)
	p.listsAlbum(boxWith(house{alone: true}), 7, false)
	p.listsAlbum(boxWith(house{has: "a"}), 7, true)
	p.listsAlbum(boxWith(house{has: "a", alone: true}), 7, true)
	lags := boxWith(house{alone: true})
	p.runs(lags, syncguard.Usual)
	p.listsAlbum(lags, 7, false)
	p.lists(&lags.own, syncguard.List, syncguard.Usual)
}

func TestWhatBurntOfAnAlbumIsSentAgain(t *testing.T) {
	p, alone := start(t, desktop), boxWith(house{has: "A", alone: true})
	p.runs(alone, syncguard.Usual)
	if p.in(alone, 7, func(v *syncguard.Visit) error { return v.Stored(1) }) == nil {
		t.Error("the app counts on a file in one house under the usual fingerprint")
	}
	p.runs(alone, "alone")
	after := boxWith(house{lost: "a"})
	p.listsAlbum(after, 7, false)
	p.runs(after, "lost")
	p.listsAlbum(after, 7, true)
}

func TestTheCookiesOfManyAlbumsStaySmall(t *testing.T) {
	p, b := start(t, desktop), boxWith(house{has: "A"})
	p.listsAlbum(b, 7, true)
	for id := ident.ShardID(100); id < 200; id++ {
		b.albums[id] = &house{has: "a"}
		p.listsAlbum(b, id, true)
	}
	if n := len(p.jar.Cookies(&url.URL{Scheme: "http", Host: "hens.example"})); n > 28 {
		t.Errorf("%d cookies", n)
	}
	for id, has := range map[ident.ShardID]string{7: "A", 100: "a", 199: "a"} {
		b.albums[id] = &house{has: has, alone: true}
		p.listsAlbum(b, id, id != 100) // what is not decided, and what was used last, is remembered
	}
}
