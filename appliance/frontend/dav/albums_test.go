package dav

import (
	"context"
	"strings"
	"testing"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/ident"
)

// fakeAlbums gives the user two albums. The user may add to the first and only view the second.
type fakeAlbums struct{ fakeSpaces }

const weddingAlbumPath = "/Hochzeit%20&%20Fest"

func (fakeAlbums) SpaceNames(context.Context, ident.AccountID) ([]string, error) {
	return []string{"anna"}, nil
}

func (fakeAlbums) ListForUser(ident.AccountID) ([]RootFolder, error) {
	return []RootFolder{{SpaceName: "album.1", Name: "Hochzeit & Fest"}, {SpaceName: "album.2", Name: "Garden"}}, nil
}

func (f fakeAlbums) Space(ctx context.Context, a ident.AccountID, name string) (*space.FS, error) {
	if name == "anna" || f.fakeSpaces[name] == nil {
		return f.fakeSpaces.Space(ctx, a, name)
	}
	return space.New(space.Config{Store: f.fakeSpaces[name], Account: a, OwnFilesOnly: true, ReadOnly: name == "album.2"}), nil
}

// newServerWithAlbums returns a client for /dav/ itself, and another user's view of the first
// album.
func newServerWithAlbums(t *testing.T) (d *testServer, otherUsersView *space.FS) {
	all := fakeAlbums{fakeSpaces{"anna": spacetest.New(t), "album.1": spacetest.New(t), "album.2": spacetest.New(t)}}
	d = startTestServer(t, all.fakeSpaces["anna"], Config{Auth: NewPasswordAuthenticator(fakeCredentials{}, testRealm, nil), SpaceProvider: all, Hooks: Hooks{ListAlbums: all.ListForUser}})
	d.url = strings.TrimSuffix(d.url, "/anna")
	addOtherUsersFile := func(name string) *space.FS {
		fs := space.New(space.Config{Store: all.fakeSpaces[name], Account: "bela"})
		if _, err := fs.Put(t.Context(), "/bela.jpg", strings.NewReader("of bela"), space.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		return fs
	}
	addOtherUsersFile("album.2")
	return d, addOtherUsersFile("album.1")
}

func TestAlbums_AreFoldersThatCannotBeRemoved(t *testing.T) {
	d, _ := newServerWithAlbums(t)
	list := d.expectStatus(207, "PROPFIND", "/", "", "Depth: 1").Body
	for _, href := range []string{"/dav/anna/", "/dav/Hochzeit%20&amp;%20Fest/", "/dav/Garden/"} {
		pagetest.Want(t, list, ">"+href+"<")
	}
	d.expectBody("/Garden/bela.jpg", "of bela")
	d.expectStatus(403, "DELETE", weddingAlbumPath, "").WantHTML("@problem.album-stays.what")
	d.expectStatus(403, "MOVE", weddingAlbumPath+"/", "", "Destination: /dav/anna/mine")
	d.expectStatus(405, "MKCOL", weddingAlbumPath, "")
	d.expectStatus(201, "MKCOL", "/anna/a", "")
	d.expectStatus(403, "MOVE", "/anna/a", "", "Destination: /dav"+weddingAlbumPath)
	d.expectStatus(403, "PUT", "/Garden/new.jpg", "new").WantHTML("@problem.read-only.what")
}

func TestCopyAndMove_AcrossSpaces(t *testing.T) {
	d, otherUsersView := newServerWithAlbums(t)
	big := strings.Repeat("x", 1<<20)
	d.expectStatus(201, "MKCOL", "/anna/a", "")
	d.expectStatus(201, "PUT", "/anna/a/big", big)
	d.expectStatus(207, "PROPPATCH", "/anna/a/big", `<propertyupdate xmlns="DAV:"><set><prop><favorite xmlns="http://owncloud.org/ns">1</favorite></prop></set></propertyupdate>`)
	d.expectStatus(403, "MOVE", "/anna/a", "", "Destination: /dav/Garden/a")
	d.expectStatus(412, "MOVE", "/anna/a/big", "", "Destination: /dav"+weddingAlbumPath+"/bela.jpg", "Overwrite: F")
	d.expectStatus(403, "MOVE", "/anna/a/big", "", "Destination: /dav"+weddingAlbumPath+"/bela.jpg")
	d.expectStatus(201, "MOVE", "/anna/a", "", "Destination: /dav"+weddingAlbumPath+"/a")
	d.expectBody(weddingAlbumPath+"/a/big", big)
	d.expectStatus(404, "GET", "/anna/a/big", "")
	if info, err := otherUsersView.Stat(t.Context(), "/a/big"); err != nil || info.Props[space.FavouriteProp] != nil {
		t.Errorf("the star went along: %v, %v", info.Props, err)
	}

	if _, err := otherUsersView.Put(t.Context(), "/a/hers", strings.NewReader("hers"), space.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, notOwn := range []string{"/Garden/bela.jpg", weddingAlbumPath + "/bela.jpg", weddingAlbumPath + "/a"} {
		d.expectStatus(403, "MOVE", notOwn, "", "Destination: /dav/anna/taken")
		d.expectStatus(404, "PROPFIND", "/anna/taken", "", "Depth: 0")
	}
	d.expectStatus(201, "COPY", "/Garden", "", "Destination: /dav/anna/kept")
	d.expectBody("/anna/kept/bela.jpg", "of bela")
}

func TestLock_BlocksCopyFromAnotherSpace(t *testing.T) {
	d, _ := newServerWithAlbums(t)
	d.expectStatus(201, "PUT", "/anna/f", "new")
	const lock = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`
	token := d.expectStatus(201, "LOCK", weddingAlbumPath+"/f", lock).Header.Get("Lock-Token")
	to := "/dav" + weddingAlbumPath + "/f"
	d.expectStatus(423, "COPY", "/anna/f", "", "Destination: "+to)
	d.expectStatus(204, "COPY", "/anna/f", "", "Destination: "+to, "If: <"+to+"> ("+token+")")
	d.expectBody(weddingAlbumPath+"/f", "new")
}
