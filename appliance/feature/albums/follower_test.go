//go:build long

package albums_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/rewind"
	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/visibility"
)

// followEnv is a user's own space and an album to which the user adds photos.
type followEnv struct {
	testEnv
	own, album *space.FS
}

func (e testEnv) follow(login string, a album.Album) followEnv {
	e.WaitSettled()
	return followEnv{e, e.userFS(login, login), e.userFS(login, a.SpaceName)}
}

// add writes a file whose content is its path, and copies it into the album.
func (e followEnv) add(path string) space.Info {
	e.t.Helper()
	info := e.writeFile(e.own, path, path)
	_, err := album.CopyFiles(e.t.Context(), e.album, "/", e.own, path)
	e.must(err)
	return info
}

func (e followEnv) done(_ space.WriteResult, err error) { e.t.Helper(); e.must(err) }

func (e followEnv) remove(path string) {
	e.t.Helper()
	e.done(e.own.Remove(e.t.Context(), path, space.WriteOptions{}))
}

func (e followEnv) set(fs *space.FS, path, prop string, value []byte) {
	e.t.Helper()
	e.done(fs.SetProps(e.t.Context(), path, map[string][]byte{prop: value}, space.WriteOptions{}))
}

// want checks a property of files in the album after three seconds.
func (e followEnv) want(prop string, byPath map[string]string) {
	e.t.Helper()
	time.Sleep(3 * time.Second)
	for path, want := range byPath {
		if info, err := e.album.Stat(e.t.Context(), path); err != nil || string(info.Props[prop]) != want {
			e.t.Errorf("%s: %s is %q, error %v; want %q", path, prop, info.Props[prop], err, want)
		}
	}
}

func (e followEnv) wantVisibility(path, want string) {
	e.t.Helper()
	e.want(photometa.VisibilityProp, map[string]string{path: want})
}

func TestFollower_PassesOnChanges(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		a := f.createAlbum("Summer")
		e, ctx := f.follow("adder", a), f.t.Context()
		e.add("/Trip/a.jpg")
		e.add("/b.jpg")
		folder, err := e.own.Stat(ctx, "/Trip")
		e.must(err)

		e.remove("/Trip")
		e.want(photometa.VisibilityProp, map[string]string{"/a.jpg": "deleted", "/b.jpg": ""})
		time.Sleep(time.Hour)
		e.done(e.own.RestoreFromTrash(ctx, folder.NodeID, space.WriteOptions{}))
		e.wantVisibility("/a.jpg", "")
		for _, step := range [][2]string{{"hidden", "hidden"}, {"archived", ""}} {
			e.set(e.own, "/b.jpg", photometa.VisibilityProp, []byte(step[0]))
			e.wantVisibility("/b.jpg", step[1])
		}

		e.set(e.album, "/b.jpg", photometa.CaptionProp, []byte("written in the album"))
		e.set(e.own, "/b.jpg", photometa.RotationProp, []byte("1 6"))
		e.set(e.own, "/Trip/a.jpg", photometa.CaptionProp, []byte("Lake"))
		e.want(photometa.CaptionProp, map[string]string{"/a.jpg": "Lake", "/b.jpg": "written in the album"})
		e.want(photometa.RotationProp, map[string]string{"/b.jpg": "1 6"})

		e.done(e.own.Move(ctx, "/b.jpg", "/Trip/renamed.jpg", space.MoveOptions{}))
		e.wantVisibility("/b.jpg", "")
		_, err = e.own.EnsureFolder(ctx, "/.Trash-1000")
		e.must(err)
		e.done(e.own.Move(ctx, "/Trip/renamed.jpg", "/.Trash-1000/b.jpg", space.MoveOptions{}))
		e.wantVisibility("/b.jpg", "deleted")
		if list, err := album.ListDeletedCopies(ctx, e.album); len(list) != 1 || err != nil {
			f.t.Errorf("deleted copies: %v, %v", list, err)
		}
		e.done(album.KeepCopy(ctx, e.album, "/b.jpg"))
		e.remove("/.Trash-1000")
		e.wantVisibility("/b.jpg", "")

		// A former member can still withdraw a photo, but no longer writes captions.
		e.must(albumsOf(f).Leave(ctx, f.accountIDs["adder"], a.SpaceName))
		e.album = f.userFS("owner", a.SpaceName)
		e.set(e.own, "/Trip/a.jpg", photometa.CaptionProp, []byte("Sea"))
		e.want(photometa.CaptionProp, map[string]string{"/a.jpg": "Lake"})
		e.remove("/Trip/a.jpg")
		time.Sleep(3 * time.Second)
		f.wantErr("the withdrawn photo", errOf(e.album.Stat(ctx, "/a.jpg")), space.ErrNotFound)
	})
}

func TestFollower_HidesRestoredCopyOfFormerMember(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		a := f.createAlbum("Summer")
		e, ownersView, ctx := f.follow("adder", a), f.userFS("owner", a.SpaceName), f.t.Context()
		e.add("/a.jpg")
		photo, err := ownersView.Stat(ctx, "/a.jpg")
		e.must(err)
		e.done(ownersView.Remove(ctx, photo.Path, space.WriteOptions{}))
		e.must(albumsOf(f).Leave(ctx, f.accountIDs["adder"], a.SpaceName))
		time.Sleep(11 * time.Minute)
		e.done(ownersView.RestoreFromTrash(ctx, photo.NodeID, space.WriteOptions{}))
		e.must(errOf(ownersView.Stat(ctx, "/a.jpg")))
		time.Sleep(3 * time.Second)
		root, err := e.own.Stat(ctx, "/")
		e.must(err)
		if got := album.AdditionsIn(root); len(got) != 1 {
			f.t.Errorf("the former member's list of albums with their photos is %v, want this album", got)
		}

		e.set(e.own, "/a.jpg", photometa.VisibilityProp, []byte("hidden"))
		time.Sleep(3 * time.Second)
		f.wantErr("the hidden photo", errOf(ownersView.Stat(ctx, "/a.jpg")), space.ErrNotFound)
	})
}

// The former member changes nothing after the restore, so only the album can wake their follower.
func TestFollower_HidesCopyThatReturnsWithItsFolder(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		a := f.createAlbum("Summer")
		e, ownersView, ctx := f.follow("adder", a), f.userFS("owner", a.SpaceName), f.t.Context()
		e.writeFile(e.own, "/a.jpg", "a")
		e.done(e.album.Mkdir(ctx, "/Day 1", space.WriteOptions{}))
		e.must(errOf(album.CopyFiles(ctx, e.album, "/Day 1", e.own, "/a.jpg")))
		folder, err := ownersView.Stat(ctx, "/Day 1")
		e.must(err)
		e.done(ownersView.Remove(ctx, folder.Path, space.WriteOptions{}))
		e.must(albumsOf(f).Leave(ctx, f.accountIDs["adder"], a.SpaceName))
		e.set(e.own, "/a.jpg", photometa.VisibilityProp, []byte("hidden"))
		time.Sleep(11 * time.Minute)

		e.done(ownersView.RestoreFromTrash(ctx, folder.NodeID, space.WriteOptions{}))
		time.Sleep(3 * time.Second)
		f.wantErr("the hidden photo", errOf(ownersView.Stat(ctx, "/Day 1/a.jpg")), space.ErrNotFound)
	})
}

// Uploads change the folder of the originals, so the follower relies on the names that have changed.
func TestFollower_FindsRandomEditsAmongUploads(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		a := f.createAlbum("Summer")
		e, ownersView := f.follow("adder", a), f.userFS("owner", a.SpaceName)
		rng := rand.New(rand.NewPCG(1, 1))
		names := []string{"/a.jpg", "/b.jpg", "/c.jpg"}
		for _, name := range names {
			e.add("/Camera" + name)
		}
		time.Sleep(time.Minute)
		for n := range 60 {
			upload := fmt.Sprint("/Camera/", n, ".jpg")
			e.writeFile(e.own, upload, upload)
			switch rng.IntN(8) {
			case 0, 1, 2:
				value := []string{"hidden", "archived"}[rng.IntN(2)]
				e.set(e.own, "/Camera"+names[rng.IntN(len(names))], photometa.VisibilityProp, []byte(value))
			case 3:
				e.rewindAs("adder", "adder", time.Now().Add(-10*time.Second))
			case 4: // a former member can still withdraw a photo
				member := circlestate.SpaceMember{Account: f.accountIDs["adder"], Permission: circlestate.Permission(2 * rng.IntN(2))}
				_ = albumsOf(f).SetMemberPermission(f.t.Context(), f.accountIDs["owner"], a.SpaceName, member) // that may be no change
			}
			time.Sleep(3 * time.Second)
			for _, name := range names {
				original, err := e.own.Stat(f.t.Context(), "/Camera"+name)
				e.must(err)
				_, err = ownersView.Stat(f.t.Context(), name)
				if isHidden := visibility.IsConcealed(original.Props); isHidden != (err != nil) {
					f.t.Fatalf("step %d: %s is hidden: %v, but a lookup of its copy gives %v", n, name, isHidden, err)
				}
			}
		}
	})
}

func TestFollower_TellsMovesFromDeletions(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		e, ctx := f.follow("owner", f.createAlbum("Summer")), f.t.Context()
		for _, path := range []string{"/twin.jpg", "/late.jpg", "/again.jpg"} {
			e.add(path)
		}
		e.writeFile(e.own, "/twin 2.jpg", "/twin.jpg")
		e.writeFile(e.own, "/moved.jpg", "moved")
		e.done(e.album.MoveFrom(ctx, e.own, "/moved.jpg", "/moved.jpg", space.MoveOptions{}))
		e.writeFile(e.own, "/copied.jpg", "copied")
		e.done(e.album.CopyFrom(ctx, e.own, "/copied.jpg", "/copied.jpg", space.CopyOptions{}))
		e.writeFile(e.own, "/synced.jpg", "synced")
		e.writeFile(e.album, "/synced.jpg", "synced") // a client moves it by uploading and deleting
		e.wantVisibility("/synced.jpg", "")
		for _, path := range []string{"/twin.jpg", "/late.jpg", "/again.jpg", "/copied.jpg", "/synced.jpg"} {
			e.remove(path)
		}
		e.want(photometa.VisibilityProp, map[string]string{"/twin.jpg": "", "/moved.jpg": "", "/synced.jpg": "", "/late.jpg": "deleted", "/copied.jpg": "deleted"})
		e.writeFile(e.own, "/late 2.jpg", "/late.jpg")
		content, err := e.own.Stage(ctx, strings.NewReader("copied"))
		e.must(err)
		e.done(e.own.AddUniqueWithProps(ctx, "/from the phone.jpg", content, time.Now(), visibility.ReuploadedProps(content.Size)))
		e.remove("/twin 2.jpg")
		e.want(photometa.VisibilityProp, map[string]string{"/twin.jpg": "deleted", "/late.jpg": "", "/copied.jpg": "deleted"})

		time.Sleep(time.Hour)
		e.writeFile(e.own, "/again.jpg", "/again.jpg")
		e.wantVisibility("/again.jpg", "deleted")
		e.add("/again.jpg")
		e.wantVisibility("/again.jpg", "")
		e.remove("/again.jpg")
		e.wantVisibility("/again.jpg", "deleted")
	})
}

func TestFollower_MatchesEarlierCopies(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		a, ctx := f.createAlbum("Summer"), f.t.Context()
		folder, err := albumsOf(f).CreateAlbum(ctx, f.accountIDs["owner"], album.CreateOptions{Title: "Recipes", IsSharedFolder: true, Members: a.Members[1:]})
		f.must(err)
		e := f.follow("owner", a)
		for _, path := range []string{"/a.jpg", "/gone.jpg", "/theirs.jpg"} {
			e.writeFile(e.own, path, path)
		}
		time.Sleep(time.Second)
		e.writeFile(e.album, "/a.jpg", "/a.jpg") // like a copy from level 3, it names no original
		e.writeFile(e.album, "/gone.jpg", "/gone.jpg")
		e.writeFile(f.userFS("adder", a.SpaceName), "/theirs.jpg", "/theirs.jpg")
		e.remove("/gone.jpg")
		f.follow("owner", folder).add("/cake.jpg")
		f.Stop()
		f.Start()
		e = f.follow("owner", a)
		time.Sleep(20 * time.Second)
		for _, path := range []string{"/a.jpg", "/theirs.jpg", "/cake.jpg"} {
			e.remove(path)
		}
		e.want(photometa.VisibilityProp, map[string]string{"/a.jpg": "deleted", "/gone.jpg": "", "/theirs.jpg": ""})
		f.follow("owner", folder).wantVisibility("/cake.jpg", "")
	})
}

// rewind returns a space of the user "owner" to an earlier time, with the marks that
// the follower has set.
func (e followEnv) rewind(spaceName string, to time.Time) {
	e.t.Helper()
	e.rewindAs("owner", spaceName, to)
}

func (e followEnv) rewindAs(login, spaceName string, to time.Time) {
	e.t.Helper()
	sp, err := e.Core().Spaces.NewRewindService().Open(e.accountIDs[login], spaceName)
	e.must(err)
	e.must(errOf(sp.Rewind(e.t.Context(), rewind.Request{To: to, Reopen: catalog.Withdrawals{Hidden: true}}, func(int, int) {})))
}

func TestFollower_FollowsRewinds(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		a := f.createAlbum("Summer")
		e := f.follow("owner", a)
		e.add("/a.jpg")
		time.Sleep(time.Second)
		beforeDeletion := time.Now()
		time.Sleep(time.Second)
		e.remove("/a.jpg")
		time.Sleep(6 * time.Minute)
		e.rewind(a.SpaceName, beforeDeletion)
		e.wantVisibility("/a.jpg", "deleted")
		e.rewind("owner", beforeDeletion)
		e.wantVisibility("/a.jpg", "")
	})
}

// The rewind leaves copies that name no original, like those from level 3 that no pass has reached.
func TestFollower_MatchesOriginalsInTheTrash(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		a, ctx := f.createAlbum("Summer"), f.t.Context()
		e := f.follow("owner", a)
		file := e.writeFile(e.own, "/a.jpg", "/a.jpg")
		e.writeFile(e.own, "/Trip/Day 1/b.jpg", "/b.jpg")
		e.writeFile(e.own, "/moved.jpg", "/moved.jpg")
		folder, err := e.own.Stat(ctx, "/Trip")
		e.must(err)
		for _, path := range []string{"/a.jpg", "/b.jpg", "/c.jpg", "/moved.jpg"} {
			e.writeFile(e.album, path, path)
		}
		e.remove("/moved.jpg")
		time.Sleep(time.Second)
		beforeMatch := time.Now()
		time.Sleep(6 * time.Minute)
		e.writeFile(e.own, "/newer than the copy.jpg", "/c.jpg")
		for _, path := range []string{"/a.jpg", "/Trip", "/newer than the copy.jpg"} {
			e.remove(path)
		}
		time.Sleep(time.Minute)
		e.rewind(a.SpaceName, beforeMatch)
		time.Sleep(time.Minute)
		e.want(photometa.VisibilityProp, map[string]string{"/a.jpg": "deleted", "/b.jpg": "deleted", "/c.jpg": "", "/moved.jpg": ""})

		e.done(e.own.RestoreFromTrash(ctx, file.NodeID, space.WriteOptions{}))
		e.done(e.own.RestoreFromTrash(ctx, folder.NodeID, space.WriteOptions{}))
		e.want(photometa.VisibilityProp, map[string]string{"/a.jpg": "", "/b.jpg": ""})
		e.remove("/Trip/Day 1/b.jpg")
		e.wantVisibility("/b.jpg", "deleted")
	})
}

// A file that a takeover or a reset has lost leaves no trace in its space. The copy is then all that
// is left of it.
func TestFollower_LostOriginalHidesNothing(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		e := f.follow("owner", f.createAlbum("Summer"))
		info := e.writeFile(e.own, "/a.jpg", "photo")
		e.writeFile(e.album, "/lost.jpg", "lost")
		info.VersionID.Seq += 1000
		info.NodeID[0]++
		e.set(e.album, "/lost.jpg", space.OriginalProp, fmt.Appendf(nil, `{"space":%d,"node":%q,"version":%q}`, e.own.Identity().Shard, info.NodeID, info.VersionID))
		e.wantVisibility("/lost.jpg", "")
		info.VersionID.Seq -= 1000
		e.set(e.album, "/lost.jpg", space.OriginalProp, fmt.Appendf(nil, `{"space":%d,"node":%q,"version":%q}`, e.own.Identity().Shard, info.NodeID, info.VersionID))
		e.wantVisibility("/lost.jpg", "deleted")
	})
}

func TestFollower_SurvivesFireAndPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, testFeatures, appliancetest.Config{})
		oak := w.StartBox("oak", "Oak Street", w.Net.AddMachine())
		oak.CreateCircle("Henhouse", "owner")
		for _, name := range []string{"elm", "ash"} {
			w.StartBox(name, name+" street", w.Net.AddMachine()).Join(oak, name)
		}
		w.WaitSettled()
		acc, err := oak.Circle().Account("owner")
		f := testEnv{oak, t, map[string]ident.AccountID{"owner": acc.ID}}
		f.must(err)
		a, err := albumsOf(oak).CreateAlbum(t.Context(), acc.ID, album.CreateOptions{Title: "Summer"})
		f.must(err)
		e := f.follow("owner", a)
		e.add("/a.jpg")
		e.add("/b.jpg")
		w.WaitForReplication(3, 5*time.Minute)

		boxes := w.Boxes()
		leader := slices.IndexFunc(boxes, func(b *appliancetest.Box) bool { return b.RaftNode().Space(acc.PersonalSpace).IsLeader() })
		boxes[leader].Destroy()
		f.Box = boxes[(leader+1)%3]
		e = followEnv{f, f.userFS("owner", "owner"), f.userFS("owner", a.SpaceName)}
		e.remove("/a.jpg")
		time.Sleep(time.Minute)
		e.want(photometa.VisibilityProp, map[string]string{"/a.jpg": "deleted", "/b.jpg": ""})

		boxes[(leader+2)%3].Crash()
		time.Sleep(time.Minute)
		e.remove("/b.jpg")
		e.wantVisibility("/b.jpg", "deleted")
	})
}

// The box that is cut off hides copies at once, and leaves all other changes until the circle is back.
func TestFollower_OnlyHidesInAPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, testFeatures, appliancetest.Config{})
		oak := w.StartBox("oak", "Oak Street", w.Net.AddMachine())
		oak.CreateCircle("Henhouse", "owner")
		for _, name := range []string{"elm", "ash"} {
			w.StartBox(name, name+" street", w.Net.AddMachine()).Join(oak, name)
		}
		w.WaitSettled()
		acc, err := oak.Circle().Account("owner")
		f := testEnv{oak, t, map[string]ident.AccountID{"owner": acc.ID}}
		f.must(err)
		a, err := albumsOf(oak).CreateAlbum(t.Context(), acc.ID, album.CreateOptions{Title: "Summer"})
		f.must(err)
		e := f.follow("owner", a)
		for _, path := range []string{"/Camera/a.jpg", "/Camera/b.jpg", "/Camera/c.jpg"} {
			e.add(path)
		}
		w.WaitForReplication(3, 5*time.Minute)

		others := slices.DeleteFunc(slices.Clone(w.Boxes()), func(b *appliancetest.Box) bool { return b == oak })
		for _, b := range others {
			b.Crash()
		}
		time.Sleep(time.Minute)
		want := map[string]string{"/a.jpg": "", "/b.jpg": "", "/c.jpg": ""}
		e.set(e.own, "/Camera/c.jpg", photometa.CaptionProp, []byte("Lake"))
		for i, name := range []string{"/a.jpg", "/b.jpg"} { // the follower must find each among pending uploads
			e.writeFile(e.own, fmt.Sprint("/Camera/", i, ".jpg"), fmt.Sprint(i))
			e.want(photometa.VisibilityProp, want)
			e.set(e.own, "/Camera"+name, photometa.VisibilityProp, []byte("hidden"))
			want[name] = "hidden"
			e.want(photometa.VisibilityProp, want)
		}
		e.set(e.own, "/Camera/a.jpg", photometa.VisibilityProp, nil)
		e.want(photometa.VisibilityProp, want)
		e.want(photometa.CaptionProp, map[string]string{"/c.jpg": ""})

		for _, b := range others {
			b.Start()
		}
		time.Sleep(2 * time.Minute)
		want["/a.jpg"] = ""
		e.want(photometa.VisibilityProp, want)
		e.want(photometa.CaptionProp, map[string]string{"/c.jpg": "Lake"})
	})
}
