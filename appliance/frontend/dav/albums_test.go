package dav

import (
	"context"
	"strings"
	"testing"

	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
)

// fakeAlbums gives the person two albums: to one they add, at the other they look.
type fakeAlbums struct{ fakeSpaces }

const wedding = "/Hochzeit%20&%20Fest"

func (fakeAlbums) Names(context.Context, ident.AccountID) ([]string, error) {
	return []string{"anna"}, nil
}

func (fakeAlbums) Of(ident.AccountID) ([]album.Album, error) {
	return []album.Album{{Name: "album.1", Folder: "Hochzeit & Fest"}, {Name: "album.2", Folder: "Garden"}}, nil
}

func (f fakeAlbums) Space(ctx context.Context, a ident.AccountID, name string) (*space.FS, error) {
	if name == "anna" || f.fakeSpaces[name] == nil {
		return f.fakeSpaces.Space(ctx, a, name)
	}
	return space.New(space.Config{Store: f.fakeSpaces[name], Account: a, OwnOnly: true, ReadOnly: name == "album.2"}), nil
}

// withAlbums returns a client of /dav/ itself, and the first album as somebody else has it.
func withAlbums(t *testing.T) (d *door, added *space.FS) {
	all := fakeAlbums{fakeSpaces{"anna": spacetest.New(t), "album.1": spacetest.New(t), "album.2": spacetest.New(t)}}
	d = serve(t, all.fakeSpaces["anna"], Config{Auth: NewPasswords(fakeSecrets{}, testRealm, nil), Spaces: all, Albums: all})
	d.url = strings.TrimSuffix(d.url, "/anna")
	others := func(name string) *space.FS {
		fs := space.New(space.Config{Store: all.fakeSpaces[name], Account: "bela"})
		if _, err := fs.Put(t.Context(), "/bela.jpg", strings.NewReader("of bela"), space.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		return fs
	}
	others("album.2")
	return d, others("album.1")
}

func TestAlbumsAreFoldersThatStay(t *testing.T) {
	d, _ := withAlbums(t)
	list := d.want(207, "PROPFIND", "/", "", "Depth: 1").body
	for _, href := range []string{"/dav/anna/", "/dav/Hochzeit%20&amp;%20Fest/", "/dav/Garden/"} {
		if !strings.Contains(list, ">"+href+"<") {
			t.Errorf("%s is not in %s", href, list)
		}
	}
	d.wantBody("/Garden/bela.jpg", "of bela")
	if said := d.want(403, "DELETE", wedding, "").body; !strings.Contains(said, "album") {
		t.Errorf("it says %q", said)
	}
	d.want(403, "MOVE", wedding+"/", "", "Destination: /dav/anna/mine")
	d.want(405, "MKCOL", wedding, "")
	d.want(201, "MKCOL", "/anna/a", "")
	d.want(403, "MOVE", "/anna/a", "", "Destination: /dav"+wedding)
	if said := d.want(403, "PUT", "/Garden/new.jpg", "new").body; !strings.Contains(said, "may read") {
		t.Errorf("it says %q", said)
	}
}

func TestFilesGoBetweenSpaces(t *testing.T) {
	d, added := withAlbums(t)
	big := strings.Repeat("x", 1<<20)
	d.want(201, "MKCOL", "/anna/a", "")
	d.want(201, "PUT", "/anna/a/big", big)
	d.want(207, "PROPPATCH", "/anna/a/big", `<propertyupdate xmlns="DAV:"><set><prop><favorite xmlns="http://owncloud.org/ns">1</favorite></prop></set></propertyupdate>`)
	d.want(403, "MOVE", "/anna/a", "", "Destination: /dav/Garden/a")
	d.want(412, "MOVE", "/anna/a/big", "", "Destination: /dav"+wedding+"/bela.jpg", "Overwrite: F")
	d.want(403, "MOVE", "/anna/a/big", "", "Destination: /dav"+wedding+"/bela.jpg")
	d.want(201, "MOVE", "/anna/a", "", "Destination: /dav"+wedding+"/a")
	d.wantBody(wedding+"/a/big", big)
	d.want(404, "GET", "/anna/a/big", "")
	if info, err := added.Stat(t.Context(), "/a/big"); err != nil || info.Props[space.StarProp] != nil {
		t.Errorf("the star went along: %v, %v", info.Props, err)
	}

	if _, err := added.Put(t.Context(), "/a/hers", strings.NewReader("hers"), space.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, notOwn := range []string{"/Garden/bela.jpg", wedding + "/bela.jpg", wedding + "/a"} {
		d.want(403, "MOVE", notOwn, "", "Destination: /dav/anna/taken")
		d.want(404, "PROPFIND", "/anna/taken", "", "Depth: 0")
	}
	d.want(201, "COPY", "/Garden", "", "Destination: /dav/anna/kept")
	d.wantBody("/anna/kept/bela.jpg", "of bela")
}

func TestALockHoldsAgainstAnotherSpace(t *testing.T) {
	d, _ := withAlbums(t)
	d.want(201, "PUT", "/anna/f", "new")
	const lock = `<lockinfo xmlns="DAV:"><lockscope><exclusive/></lockscope><locktype><write/></locktype></lockinfo>`
	token := d.want(201, "LOCK", wedding+"/f", lock).head.Get("Lock-Token")
	to := "/dav" + wedding + "/f"
	d.want(423, "COPY", "/anna/f", "", "Destination: "+to)
	d.want(204, "COPY", "/anna/f", "", "Destination: "+to, "If: <"+to+"> ("+token+")")
	d.wantBody(wedding+"/f", "new")
}
