package syncguard_test

import (
	"net/url"
	"testing"

	"redhen/appliance/feature/apps/nextcloud/syncguard"
	"redhen/provision/ident"
)

// fakeBox fakes how up to date one box is with a user's own space, with each album, and with the
// circle's replicated state, which lists the albums.
type fakeBox struct {
	*fakeHouse // fakes the circle's replicated state, which lists the albums
	personal   fakeHouse
	albums     map[ident.ShardID]syncguard.ReadState
}

func (b *fakeBox) AlbumStates() (map[ident.ShardID]syncguard.ReadState, error) { return b.albums, nil }

func boxWithAlbum(album fakeHouse) *fakeBox {
	return &fakeBox{fakeHouse: &fakeHouse{writes: "r"}, albums: map[ident.ShardID]syncguard.ReadState{7: &album}}
}

// assertSyncRun simulates the start of a desktop app's sync run at the box b, and checks that the
// reported oc:data-fingerprint value is want. want is "no" if the listing must be refused, and
// "lost" matches any fingerprint with that prefix.
func (s *syncClient) assertSyncRun(b *fakeBox, want string) {
	s.t.Helper()
	got := "no"
	_ = s.sendRequest(&b.personal, func(v *syncguard.Guard) error { // got records the outcome
		v.IncludeAlbums(b)
		err := v.AdmitListing(syncguard.SyncRunStart)
		if err == nil {
			got = v.DataFingerprint()
		}
		return err
	})()
	if got[:min(len(got), len(want))] != want {
		s.t.Errorf("the run begins with %q, want %q", got, want)
	}
}

func (s *syncClient) requestInAlbum(b *fakeBox, id ident.ShardID, fn func(*syncguard.Guard) error) error {
	return s.sendRequest(&b.personal, func(v *syncguard.Guard) error {
		v.EnterAlbum(id, b.albums[id])
		return fn(v)
	})()
}

func (s *syncClient) assertAlbumListing(b *fakeBox, id ident.ShardID, want bool) {
	s.t.Helper()
	if err := s.requestInAlbum(b, id, func(v *syncguard.Guard) error { return v.AdmitListing(syncguard.RegularListing) }); (err == nil) != want {
		s.t.Errorf("the list of album %d: %v; want one: %v", id, err, want)
	}
}

func TestGuard_StaleCircleStateRefusesRootListing(t *testing.T) {
	p, b := newSyncClient(t, desktopAgent), boxWithAlbum(fakeHouse{})
	b.partitioned = true
	p.assertSyncRun(b, "no")
	b.partitioned = false
	p.assertSyncRun(b, syncguard.DefaultFingerprint)
	b.partitioned = true
	p.assertSyncRun(b, syncguard.DefaultFingerprint)
	b.writes = ""
	p.assertSyncRun(b, "no")
}

func TestGuard_LaggingAlbumBlocksOnlyItself(t *testing.T) {
	p := newSyncClient(t, desktopAgent)
	p.assertAlbumListing(boxWithAlbum(fakeHouse{partitioned: true}), 7, false)
	p.assertAlbumListing(boxWithAlbum(fakeHouse{writes: "a"}), 7, true)
	p.assertAlbumListing(boxWithAlbum(fakeHouse{writes: "a", partitioned: true}), 7, true)
	lagging := boxWithAlbum(fakeHouse{partitioned: true})
	p.assertSyncRun(lagging, syncguard.DefaultFingerprint)
	p.assertAlbumListing(lagging, 7, false)
	p.assertListing(&lagging.personal, syncguard.RegularListing, syncguard.DefaultFingerprint)
}

func TestGuard_LostAlbumWritesChangeFingerprint(t *testing.T) {
	p, partitioned := newSyncClient(t, desktopAgent), boxWithAlbum(fakeHouse{writes: "A", partitioned: true})
	p.assertSyncRun(partitioned, syncguard.DefaultFingerprint)
	if p.requestInAlbum(partitioned, 7, func(v *syncguard.Guard) error { return v.AcknowledgeWrite(1) }) == nil {
		t.Error("the app counts on a file in one house under the usual fingerprint")
	}
	p.assertSyncRun(partitioned, "alone")
	after := boxWithAlbum(fakeHouse{lost: "a"})
	p.assertAlbumListing(after, 7, false)
	p.assertSyncRun(after, "lost")
	p.assertAlbumListing(after, 7, true)
}

func TestGuard_LimitsAlbumCookies(t *testing.T) {
	p, b := newSyncClient(t, desktopAgent), boxWithAlbum(fakeHouse{writes: "A"})
	p.assertAlbumListing(b, 7, true)
	for id := ident.ShardID(100); id < 200; id++ {
		b.albums[id] = &fakeHouse{writes: "a"}
		p.assertAlbumListing(b, id, true)
	}
	if n := len(p.jar.Cookies(&url.URL{Scheme: "http", Host: "hens.example"})); n > 28 {
		t.Errorf("%d cookies", n)
	}
	for id, has := range map[ident.ShardID]string{7: "A", 100: "a", 199: "a"} {
		b.albums[id] = &fakeHouse{writes: has, partitioned: true}
		p.assertAlbumListing(b, id, id != 100) // only album 100, neither recently used nor with uncommitted writes, has lost its cookies and is refused
	}
}
