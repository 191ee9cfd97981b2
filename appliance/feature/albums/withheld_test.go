//go:build long

package albums_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// everythingShown describes all that a user can read of an album, given the files that it once had.
func (e testEnv) everythingShown(login string, a album.Album, since time.Time, files []space.Info) string {
	ctx, fs := e.t.Context(), e.userFS(login, a.SpaceName)
	text := fmt.Sprintln(fs.List(ctx, "/")) + fmt.Sprintln(fs.Search(ctx, "jpg", 9)) + fmt.Sprintln(fs.ListTrash(ctx, "", 9))
	for info := range fs.Find(ctx, "/", catalog.FileQuery{}) {
		text += info.Path
	}
	for _, file := range files {
		text += fmt.Sprintln(fs.Locate(ctx, file.NodeID[:])) + fmt.Sprintln(fs.Versions(ctx, file.Path))
		if _, err := fs.Stat(ctx, file.Path); err == nil {
			text += file.Path
		}
	}
	provider := e.Core().Spaces
	if purge, err := provider.TrashPurger(time.Now).Preview(ctx, e.accountIDs[login], a.SpaceName, []catalog.NodeID{catalog.RootNodeID}); err == nil {
		text += fmt.Sprint(purge.Items)
	}
	if sp, err := provider.NewRewindService().Open(e.accountIDs[login], a.SpaceName); err == nil {
		preview, err := sp.Preview(ctx, rewind.Request{To: since, Reopen: catalog.Withdrawals{Deleted: true, Hidden: true}})
		e.must(err)
		text += fmt.Sprint(preview)
	}
	return text
}

func TestAlbum_WithholdsWhatTheOwnerDeletedOrHid(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		a, ctx, none := f.createAlbum("Summer"), f.t.Context(), space.WriteOptions{}
		e, names := f.follow("owner", a), []string{"deleted", "hidden", "removed", "trashed"}
		var copies []space.Info
		for _, name := range append(names, "kept") {
			e.add("/" + name + ".jpg")
			info, err := e.album.Stat(ctx, "/"+name+".jpg")
			f.must(err)
			copies = append(copies, info)
		}
		time.Sleep(time.Hour)
		since := time.Now().Add(-time.Minute)
		e.done(e.album.Remove(ctx, "/removed.jpg", none))
		e.remove("/deleted.jpg")
		e.set(e.own, "/hidden.jpg", photometa.VisibilityProp, []byte("hidden"))
		e.done(f.userFS("adder", a.SpaceName).Mkdir(ctx, "/dir", none))
		e.wantVisibility("/deleted.jpg", "deleted")
		e.done(f.userFS("carer", a.SpaceName).Remove(ctx, "/trashed.jpg", none))
		e.remove("/trashed.jpg")
		for _, login := range []string{"owner", "carer", "adder", "looker"} {
			shown := f.everythingShown(login, a, since, copies)
			for _, name := range append(names, "kept") {
				got, want := strings.Contains(shown, "/"+name+".jpg"), login == "owner" || name == "kept"
				if got != want {
					t.Errorf("%s sees %s: %v", login, name, got)
				}
			}
		}
		carer := f.userFS("carer", a.SpaceName)
		for _, gone := range copies[:4] {
			f.wantErr("restoring "+gone.Path, errOf(carer.RestoreFromTrash(ctx, gone.NodeID, none)), space.ErrNotFound)
		}

		// A manager's rewind undoes their removal of a copy only if the original still exists.
		e.done(carer.Remove(ctx, "/kept.jpg", none))
		time.Sleep(time.Second)
		sp, err := f.Core().Spaces.NewRewindService().Open(f.accountIDs["carer"], a.SpaceName)
		f.must(err)
		f.must(errOf(sp.Rewind(ctx, rewind.Request{To: since, Reopen: catalog.Withdrawals{Deleted: true}}, func(int, int) {})))
		f.wantErr("the copy of a deleted photo", errOf(e.album.Stat(ctx, "/trashed.jpg")), space.ErrNotFound)
		f.must(errOf(carer.Stat(ctx, "/kept.jpg")))

		// Another user's file of the same name and content neither vanishes nor replaces the copy.
		if info := f.writeFile(carer, "/deleted.jpg", "/deleted.jpg"); info.Path != "/deleted.jpg" || info.NodeID == copies[0].NodeID {
			t.Errorf("the upload became %+v", info)
		}
		e.wantVisibility("/deleted (2).jpg", "deleted")
		e.writeFile(e.own, "/deleted.jpg", "/deleted.jpg")
		e.set(e.own, "/hidden.jpg", photometa.VisibilityProp, nil)
		e.wantVisibility("/hidden.jpg", "")
		f.must(errOf(carer.Stat(ctx, "/hidden.jpg")))
	})
}

func TestFollower_HidesCopiesInAFolderFromASelection(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		ctx, own := f.t.Context(), f.userFS("owner", "owner")
		f.WaitSettled()
		for want, paths := range map[string][]string{"deleted": {"/a.pdf", "/b.pdf"}, "": {"/single.pdf"}} {
			var files []space.Info
			for _, path := range paths {
				files = append(files, f.writeFile(own, path, path))
			}
			selection := &circlestate.Selection{SourceFilesDigest: album.SelectionDigest(files)}
			folder, err := albumsOf(f).CreateAlbum(ctx, f.accountIDs["owner"], album.CreateOptions{Title: "Sent", IsSharedFolder: true, Selection: selection})
			f.must(err)
			e := f.follow("owner", folder)
			f.must(errOf(album.CopyFiles(ctx, e.album, "/", own, paths...)))
			e.remove(paths[0])
			e.wantVisibility(paths[0], want)
		}
	})
}
