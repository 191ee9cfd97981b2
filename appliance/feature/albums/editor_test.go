//go:build long

package albums_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

func errOf(_ any, err error) error { return err }

func (e testEnv) wantErr(what string, got, want error) {
	e.t.Helper()
	if !errors.Is(got, want) {
		e.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

// setAdder gives the user "adder" the right to add, or to edit.
func (e testEnv) setAdder(a album.Album, canEdit bool) {
	e.t.Helper()
	e.WaitSettled()
	m := circlestate.SpaceMember{Account: e.accountIDs["adder"], Permission: circlestate.PermissionAdd, CanEdit: canEdit}
	e.must(albumsOf(e).SetMemberPermission(e.t.Context(), e.accountIDs["owner"], a.SpaceName, m))
}

// shareFolder shares a new folder of the owner with the user "looker".
func (e testEnv) shareFolder(path string) (album.Album, error) {
	e.WaitSettled()
	e.must(errOf(e.userFS("owner", "owner").EnsureFolder(e.t.Context(), path)))
	looker := circlestate.SpaceMember{Account: e.accountIDs["looker"], Permission: circlestate.PermissionView}
	return albumsOf(e).ShareFolder(e.t.Context(), e.accountIDs["owner"], path, []circlestate.SpaceMember{looker})
}

func TestEditor_ChangesEverythingButManagesNothing(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		ctx, none, editorID := f.t.Context(), space.WriteOptions{}, f.accountIDs["adder"]
		share, err := f.shareFolder("/Recipes")
		f.must(err)
		for _, a := range []album.Album{f.createAlbum("Wedding"), share} {
			owner := f.userFS("owner", a.SpaceName)
			doc, gone := f.writeFile(owner, "/dir/doc", "first"), f.writeFile(owner, "/gone", "gone")
			f.must(errOf(owner.Remove(ctx, "/gone", none)))
			f.setAdder(a, false)
			f.wantErr("adder", errOf(f.userFS("adder", a.SpaceName).Remove(ctx, "/dir/doc", none)), space.ErrNotAuthor)
			f.wantErr("looker", errOf(f.userFS("looker", a.SpaceName).Remove(ctx, "/dir/doc", none)), space.ErrReadOnly)

			f.setAdder(a, true)
			editor := f.userFS("adder", a.SpaceName)
			f.writeFile(editor, "/dir/doc", "second")
			f.must(errOf(editor.RestoreVersion(ctx, "/dir/doc", doc.VersionID, none)))
			moved, err := editor.Move(ctx, "/dir", "/moved", space.MoveOptions{})
			f.must(err)
			f.must(errOf(editor.Remove(ctx, "/moved", none)))
			f.must(errOf(editor.RestoreFromTrash(ctx, moved.Info.NodeID, none)))

			f.wantErr("the owner's trash", errOf(editor.RestoreFromTrash(ctx, gone.NodeID, none)), space.ErrNotFound)
			f.wantErr("the root", errOf(editor.SetProps(ctx, "/", map[string][]byte{"x": {1}}, none)), space.ErrNotAuthor)
			carer := circlestate.SpaceMember{Account: f.accountIDs["carer"], Permission: circlestate.PermissionView}
			f.wantErr("sharing on", albumsOf(f).SetMemberPermission(ctx, editorID, a.SpaceName, carer), space.ErrReadOnly)
			provider := f.Core().Spaces
			if errOf(provider.NewRewindService().Open(editorID, a.SpaceName)) == nil || errOf(provider.TrashPurger(time.Now).Preview(ctx, editorID, a.SpaceName, []catalog.NodeID{gone.NodeID})) == nil {
				t.Error("an editor can rewind or purge")
			}

			f.setAdder(a, false)
			f.wantErr("a view that is still open", errOf(editor.Remove(ctx, "/moved", none)), space.ErrNotAuthor)
		}
	})
}

func TestEditor_CannotEraseThroughTheirOwnTrash(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		ctx, a, own := f.t.Context(), f.createAlbum("Wedding"), f.userFS("adder", "adder")
		f.writeFile(f.userFS("owner", a.SpaceName), "/theirs", "precious")
		f.setAdder(a, true)
		f.writeFile(f.userFS("adder", a.SpaceName), "/theirs", "bait")
		f.writeFile(f.userFS("adder", a.SpaceName), "/mine", "bait")
		bait := f.writeFile(own, "/bait", "bait")
		f.must(errOf(own.Remove(ctx, "/bait", space.WriteOptions{})))
		preview, err := f.Core().Spaces.TrashPurger(time.Now).Preview(ctx, f.accountIDs["adder"], "adder", []catalog.NodeID{bait.NodeID})
		f.must(err)
		if got := preview.AffectedAlbums[0].RemovableFiles; len(got) != 1 || got[0].Name != "mine" {
			t.Errorf("the editor can erase %v", got)
		}
	})
}

func TestShareFolder_ListsAndRefusals(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		ctx, albums, owner, looker := f.t.Context(), albumsOf(f), f.accountIDs["owner"], f.accountIDs["looker"]
		for _, path := range []string{"/", "/Calendars", "/contacts/Family"} {
			f.wantErr(path, errOf(f.shareFolder(path)), album.ErrFolderNotShareable)
		}
		a, err := f.shareFolder("/Recipes")
		f.must(err)
		f.writeFile(f.userFS("owner", "owner"), "/Recipes/soup", "soup")
		f.writeFile(f.userFS("owner", "owner"), "/cake.jpg", "cake")
		f.wantErr("a photo", errOf(albums.ShareFolder(ctx, owner, "/cake.jpg", nil)), album.ErrFolderNotShareable)
		f.wantErr("a stranger", errOf(f.Space(ctx, f.accountIDs["carer"], a.SpaceName)), space.ErrNotFound)
		f.wantErr("the owner's space", errOf(f.Space(ctx, looker, "owner")), space.ErrNotFound)
		f.wantErr("a manager", albums.SetMemberPermission(ctx, owner, a.SpaceName, circlestate.SpaceMember{Account: looker, Permission: circlestate.PermissionManage}), space.ErrReadOnly)
		f.wantErr("a heart", album.NewReactionStore(albums, time.Now).HeartsForUser(looker, a.SpaceName).SetHeart(ctx, "/soup", true), space.ErrReadOnly)
		describe := func() string {
			var text strings.Builder
			for _, list := range []func() ([]album.Album, error){
				func() ([]album.Album, error) { return albums.ListForUser(owner) }, func() ([]album.Album, error) { return albums.SharedByUser(owner) },
				func() ([]album.Album, error) { return albums.ListForUser(looker) }, func() ([]album.Album, error) { return albums.SharedByUser(looker) },
			} {
				all, err := list()
				f.must(err)
				text.WriteByte(byte('0' + len(all)))
			}
			return text.String()
		}
		before := describe()
		f.must(albums.Leave(ctx, looker, a.SpaceName))
		if after := describe(); before != "0110" || after != "0000" {
			t.Errorf("the lists have %s entries, and %s after the member has left", before, after)
		}
		f.MustHaveFile("owner", "/Recipes/soup", []byte("soup"))
	})
}
