//go:build !race || long

package album_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/album"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// family is one box with four people, each named for what they may in the albums that it makes.
type family struct {
	*appliancetest.Box
	t   *testing.T
	ids map[string]ident.AccountID
}

func inFamily(t *testing.T, fn func(f family)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{})
		f := family{w.Box("oak", "Oak Street", w.Net.Spot()), t, map[string]ident.AccountID{}}
		f.Found("Henhouse", "owner")
		for _, login := range []string{"owner", "carer", "adder", "looker"} {
			if login != "owner" {
				f.AddAccount(login)
			}
			acc, err := f.Circle().Account(login)
			f.must(err)
			f.ids[login] = acc.ID
		}
		w.Until("there are albums", time.Minute, func() bool { return f.Albums().Ready() == nil })
		fn(f)
	})
}

func (f family) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f family) make(title string) album.Album {
	f.t.Helper()
	a, err := f.Albums().Make(f.t.Context(), f.ids["owner"], album.Wish{Title: title, People: []circlestate.Member{
		{Account: f.ids["looker"], May: circlestate.Look}, {Account: f.ids["adder"], May: circlestate.Add}, {Account: f.ids["carer"], May: circlestate.Care},
	}})
	f.must(err)
	return a
}

// view is the one that the doors get.
func (f family) view(login, name string) *space.FS {
	f.t.Helper()
	fs, err := f.Space(f.t.Context(), f.ids[login], name)
	f.must(err)
	return fs
}

// put writes a file, and the folders above it.
func (f family) put(fs *space.FS, path, text string) space.Info {
	f.t.Helper()
	dir, _ := space.Split(path)
	_, err := fs.ArriveFolder(f.t.Context(), dir)
	f.must(err)
	a, err := fs.Put(f.t.Context(), path, strings.NewReader(text), space.PutOptions{})
	f.must(err)
	return a.Info
}
