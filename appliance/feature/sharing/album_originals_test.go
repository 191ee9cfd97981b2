//go:build !race || long

package sharing_test

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/files/export"
	"redhen/appliance/files/photolib"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/provision/testtier"
	"redhen/provision/testtier/testkit"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

func (e *sheetEnv) albumView(login string, a album.Album) *space.FS {
	return testkit.Value(albumsOf(e).UserFS(ident.AccountID(e.id(login)), a.SpaceName))
}

func TestAlbumUpload_TakesNoSharedFileAsTheOriginal(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		a := e.newAlbum("ada", "Trip", nil)
		add := "/albums/" + a.SpaceName + "/add"
		e.MustWrite("ada", "/Taxes/shared.jpg", testPhoto(7))
		e.send("/share?pick=/Taxes", "bert")
		for _, name := range []string{"new.jpg", "again.jpg"} {
			e.ada.Get("/photos")
			time.Sleep(time.Minute)
			e.ada.Get("/photos")
			e.ada.Upload(add, "files", name, string(testPhoto(7)))
			e.wantInFolder("ada", "/Album uploads", "new.jpg")
		}
		e.ada.PostForm("/photo/"+a.SpaceName+"/new.jpg", "what", "caption", "caption", "Only for the album")
		if caption := e.propOf("ada", "/Taxes/shared.jpg", photometa.CaptionProp); caption != "" {
			e.t.Errorf("Bert reads the caption %q", caption)
		}

		// A partner who gets all folders would see a new file too, and the page has said so.
		e.ada.PostForm("/photos/partner", "who", e.id("carl"), "what", "share", "folders", "all")
		e.ada.Upload(add, "files", "known.jpg", string(testPhoto(1)))
		e.wantInFolder("ada", "/Album uploads", "new.jpg")
	})
}

func TestAlbumEdit_RejectedEditLeavesTheOriginal(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		e.ada.PostForm("/photo/ada/a.jpg", "what", "caption", "caption", "Lake")
		a := e.newAlbum("ada", "Trip", []string{"/a.jpg"}, e.member("bert", circlestate.PermissionManage))
		_, _, err := e.albumView("bert", a).Lock(e.t.Context(), "/a.jpg", space.LockOptions{Timeout: time.Hour})
		must(e.t, err)
		e.ada.PostForm("/photo/"+a.SpaceName+"/a.jpg", "what", "caption", "caption", "Pond").WantText("@problem.locked.what")
		if caption := e.propOf("ada", "/a.jpg", photometa.CaptionProp); caption != "Lake" {
			e.t.Errorf("the original has the caption %q", caption)
		}
	})
}

// keepOneCopy reduces a space to one replica. It returns the box that has it, and one that has none.
func keepOneCopy(v appliancetest.WebCircle, id ident.ShardID) (holder, other *appliancetest.Box) {
	boxes := v.Boxes()
	node := boxes[0].RaftNode()
	sp := circlestate.Read(node, func(v circlestate.View) circlestate.Space { sp, _ := v.Space(id); return sp })
	sp.DesiredCopyCount = 1
	update := &circlestate.UpdateSpace{Space: sp, IfVersion: sp.ModifiedAtIndex}
	testkit.Value(node.ProposeCommand(v.T.Context(), circlestate.Command{UpdateSpace: update}))
	var p circlestate.Placement
	v.WaitUntil("one replica is left", 10*time.Minute, func() bool {
		circlestate.Inspect(node, func(v circlestate.View) { p, _ = v.Placement(id) })
		return len(p.Replicas) == 1
	})
	v.WaitSettled()
	i := slices.IndexFunc(boxes, func(b *appliancetest.Box) bool { return b.ID() == p.Replicas[0].Box })
	return boxes[i], boxes[(i+1)%len(boxes)]
}

func TestAlbum_WorksWhileTheOwnFilesAreOffline(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithDatedCircle(t, testFeatures, []string{"anna", "bela", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, ctx := v.T, v.T.Context()
		robin := testkit.Value(boxes[0].Circle().Account("robin"))
		options := album.CreateOptions{Title: "Trip", Members: []circlestate.SpaceMember{{Account: robin.ID, Permission: circlestate.PermissionAdd}}}
		a := testkit.Value(albumsOf(boxes[0]).CreateAlbum(ctx, appliancetest.MustAccountID(t, boxes[0], "anna"), options))
		v.WaitForReplication(3, 5*time.Minute)
		holder, other := keepOneCopy(v, robin.PersonalSpace)
		grid, viewer, browser := "/albums/"+a.SpaceName, "/photo/"+a.SpaceName, other.LoggedInBrowser("robin")
		browser.Upload(grid+"/add", "files", "mine.jpg", string(testPhoto(1)), "disputed.jpg", string(testPhoto(2)))
		v.WaitSettled()

		holder.Stop()
		time.Sleep(time.Minute)
		browser.Get(grid).WantText("@album.uploads.only")
		browser.Upload(grid+"/add", "files", "only.jpg", string(testPhoto(3))).WantStatus(http.StatusOK)
		browser.Get("/get/" + a.SpaceName + "/only.jpg").WantStatus(http.StatusOK)
		for _, name := range []string{"/mine.jpg", "/disputed.jpg"} {
			browser.PostForm(viewer+name, "what", "caption", "caption", "Lake").WantStatus(http.StatusOK)
		}
		browser.PostForm(viewer+"/mine.jpg", "what", "place", "place", "Oslo").WantStatus(http.StatusOK)
		other.LoggedInBrowser("anna").PostForm(viewer+"/disputed.jpg", "what", "caption", "caption", "Pond").WantStatus(http.StatusOK)

		holder.Start()
		v.WaitSettled()
		time.Sleep(time.Minute)
		browser.Get("/photo/robin/Album%20uploads/mine.jpg").WantText("Lake", "Oslo")
		browser.Get("/photo/robin/Album%20uploads/disputed.jpg").WantNo("Pond")
		browser.Get(viewer + "/mine.jpg").WantText("Lake")
		browser.Get(viewer + "/only.jpg").Submit("@album.out").WantText("@only-copy.keep.remove")
		browser.PostForm("/photo/robin/Album%20uploads/mine.jpg", "what", "caption", "caption", "")
		time.Sleep(time.Minute)
		browser.Get(viewer + "/mine.jpg").WantNo("Lake")
	})
}

func TestAlbumUpload_CountsOnceAgainstAMembersLimit(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		const size = 200_000
		ctx, bert := e.t.Context(), ident.AccountID(e.id("bert"))
		a := e.newAlbum("ada", "Trip", nil, e.member("bert", circlestate.PermissionAdd))
		must(e.t, e.Circle().UpdateBoxSettings(ctx, ident.AccountID(e.id("ada")), func(s *circlestate.BoxSettings) {
			s.AccountQuotas = map[ident.AccountID]int64{bert: 2*size + size/2}
		}))
		e.WaitSettled()
		wantAsMember := func(want int64) {
			e.t.Helper()
			time.Sleep(time.Minute)
			if got := e.RaftNode().UserQuotas()[bert]; got.BytesAsMember != want {
				e.t.Errorf("Bert's quota is %+v, want %d bytes as a member", got, want)
			}
		}
		for _, name := range []string{"1", "2"} {
			e.LoggedInBrowser("bert").Upload("/albums/"+a.SpaceName+"/add", "files", name+".mp4", string(bytes.Repeat([]byte(name), size)))
			e.ada.Get("/get/" + a.SpaceName + "/" + name + ".mp4").WantStatus(http.StatusOK)
		}
		wantAsMember(0)

		// A copy counts again once its original no longer has the content.
		e.MustWrite("bert", "/Album uploads/1.mp4", []byte("cut"))
		wantAsMember(size)
	})
}

// A keeper's own files have no limit at their own box, so the copy must count there.
func TestAlbumUpload_CountsAtTheUploadersOwnBox(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		const size = 200_000
		ada := ident.AccountID(e.id("ada"))
		a := e.newAlbum("bert", "Trip", nil, e.member("ada", circlestate.PermissionAdd))
		must(e.t, e.Circle().UpdateBoxSettings(e.t.Context(), ada, func(s *circlestate.BoxSettings) {
			s.AccountQuotas = map[ident.AccountID]int64{ada: 10 * size}
		}))
		e.WaitSettled()
		e.ada.Upload("/albums/"+a.SpaceName+"/add", "files", "1.mp4", string(bytes.Repeat([]byte("1"), size)))
		time.Sleep(time.Minute)
		if got := e.RaftNode().UserQuotas()[ada]; got.BytesAsMember != size {
			e.t.Errorf("Ada's quota is %+v, want %d bytes as a member", got, size)
		}
	})
}

func TestAlbum_FormerMemberCannotTakeAPhotoWhoseFirstVersionIsGone(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		ctx, ada := e.t.Context(), ident.AccountID(e.id("ada"))
		a := e.newAlbum("ada", "Trip", []string{"/a.jpg"}, e.member("bert", circlestate.PermissionManage))
		view := e.albumView("bert", a)
		first := testkit.Value(view.Stat(ctx, "/a.jpg"))
		e.putInAlbum("bert", a, "/a.jpg", 11)
		testkit.Value(view.RestoreVersion(ctx, "/a.jpg", first.VersionID, space.WriteOptions{})) // Ada's photo, in Bert's name
		expire := catalog.Op{Kind: catalog.Purge, PurgeRefs: []catalog.TrashRef{{Node: first.NodeID, LocationVersion: first.VersionID, VersionNumber: 1}}}
		_, _, err := e.RaftNode().Space(a.ID).Write(ctx, ada, expire, 0)
		must(e.t, err)
		must(e.t, albumsOf(e).SetMemberPermission(ctx, ada, a.SpaceName, e.member("bert", circlestate.PermissionNone)))
		e.ada.PostForm("/photo/ada/a.jpg", "what", "hide")
		time.Sleep(time.Minute)

		bert := e.LoggedInBrowser("bert")
		bert.Get("/albums/yours").WantNo("a.jpg")
		bert.PostForm("/albums/yours", "album", a.ID.String(), "all", "yes")
		e.wantInFolder("bert", "/Album uploads")
	})
}

func TestAlbumExport_HasTheDescription(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		ctx, a := e.t.Context(), e.newAlbum("ada", "Trip", nil)
		view := e.albumView("ada", a)
		wantFiles := func(tree export.Space, want ...string) {
			e.t.Helper()
			var got []string
			for _, entry := range testkit.Value(tree.List(ctx, "/", "")) {
				file, size, err := tree.Open(ctx, entry.Path, false)
				must(e.t, err)
				got = append(got, entry.Name+": "+string(testkit.Value(io.ReadAll(file))))
				file.Close()
				if size != entry.Size {
					e.t.Errorf("%s has %d bytes, but is listed with %d", entry.Name, size, entry.Size)
				}
			}
			if !slices.Equal(got, want) {
				e.t.Errorf("the export has %q, want %q", got, want)
			}
		}
		tree := export.Space{FS: view, AlbumTitle: a.Title}
		wantFiles(tree)
		must(e.t, photolib.SetDescription(ctx, view, "Zu Fuß\nand by bike"))
		wantFiles(tree, "description.txt: Zu Fuß\nand by bike\n")
		wantFiles(export.Space{FS: view})
		testkit.Value(view.Put(ctx, "/Description.txt", bytes.NewReader([]byte("a file")), space.PutOptions{}))
		wantFiles(tree, "Description.txt: a file", "description (2).txt: Zu Fuß\nand by bike\n")
	})
}

func TestPhotos_DeletingFromAPhonesOwnFolderNeedsNoQuestion(t *testing.T) {
	runWithSheet(t, func(e *sheetEnv) {
		e.AddAccount("robin")
		phone, robin := appliancetest.ConnectPhone(e.t, e.Box, "Pixel"), e.LoggedInBrowser("robin")
		for i, path := range []string{"Pixel/2024/06/old.jpg", "Pixel/2024/07/a.jpg", "Pixel/2024/07/b.jpg", "Pixel/2024/07/c.jpg", "Taxes/receipt.jpg"} {
			phone.Send(http.MethodPut, path, testPhoto(i+1)).WantStatus(http.StatusCreated)
		}
		e.MustWrite("robin", "/Pixel/2024/07/passport.jpg", testPhoto(9))
		time.Sleep(time.Minute)
		for _, path := range []string{"Taxes/receipt.jpg", "Pixel/2024/07/passport.jpg"} {
			robin.Get("/photo/robin/" + path).Submit("@files.remove").WantText("@photos.filed.hint")
		}
		for _, path := range []string{"Pixel/2024/07/c.jpg", "Pixel/2024/07/b.jpg", "Pixel/2024/06/old.jpg"} {
			robin.Get("/photo/robin/" + path).Submit("@files.remove").WantText("@photos.removed.one")
		}
	})
}
