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

// testEnv is one box with four users. Each user is named after the right that createAlbum gives
// them.
type testEnv struct {
	*appliancetest.Box
	t          *testing.T
	accountIDs map[string]ident.AccountID
}

func withTestEnv(t *testing.T, fn func(f testEnv)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{})
		f := testEnv{w.StartBox("oak", "Oak Street", w.Net.AddMachine()), t, map[string]ident.AccountID{}}
		f.CreateCircle("Henhouse", "owner")
		for _, login := range []string{"owner", "carer", "adder", "looker"} {
			if login != "owner" {
				f.AddAccount(login)
			}
			acc, err := f.Circle().Account(login)
			f.must(err)
			f.accountIDs[login] = acc.ID
		}
		w.WaitUntil("there are albums", time.Minute, func() bool { return f.Albums().CheckCanCommit() == nil })
		fn(f)
	})
}

func (f testEnv) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f testEnv) createAlbum(title string) album.Album {
	f.t.Helper()
	a, err := f.Albums().CreateAlbum(f.t.Context(), f.accountIDs["owner"], album.CreateOptions{Title: title, Members: []circlestate.SpaceMember{
		{Account: f.accountIDs["looker"], Permission: circlestate.PermissionView}, {Account: f.accountIDs["adder"], Permission: circlestate.PermissionAdd}, {Account: f.accountIDs["carer"], Permission: circlestate.PermissionManage},
	}})
	f.must(err)
	return a
}

// userFS returns the view of an album that the frontends get for this user.
func (f testEnv) userFS(login, name string) *space.FS {
	f.t.Helper()
	fs, err := f.Space(f.t.Context(), f.accountIDs[login], name)
	f.must(err)
	return fs
}

// writeFile writes a file and creates its parent folders.
func (f testEnv) writeFile(fs *space.FS, path, text string) space.Info {
	f.t.Helper()
	dir, _ := space.Split(path)
	_, err := fs.EnsureFolder(f.t.Context(), dir)
	f.must(err)
	a, err := fs.Put(f.t.Context(), path, strings.NewReader(text), space.PutOptions{})
	f.must(err)
	return a.Info
}
