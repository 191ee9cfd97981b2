//go:build long

package albums_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/circlestate"
)

// TestAccess_EnforcesRights checks every operation against every right. Each operation runs in a
// separate folder, in which the user "adder" wrote "mine" and the owner wrote "theirs".
func TestAccess_EnforcesRights(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		ctx, a, none := f.t.Context(), f.createAlbum("Wedding"), space.WriteOptions{}
		owner, adder := f.userFS("owner", a.SpaceName), f.userFS("adder", a.SpaceName)
		var fs *space.FS
		var dir string
		var old map[string]space.Info
		errOnly := func(_ space.WriteResult, err error) error { return err }
		put := func(p string) func() error {
			return func() error { return errOnly(fs.Put(ctx, dir+p, strings.NewReader("new"), space.PutOptions{})) }
		}
		remove := func(p string) func() error { return func() error { return errOnly(fs.Remove(ctx, dir+p, none)) } }
		move := func(p, to string) func() error {
			return func() error { return errOnly(fs.Move(ctx, dir+p, dir+to, space.MoveOptions{Overwrite: true})) }
		}
		copyTo := func(p, to string) func() error {
			return func() error { return errOnly(fs.Copy(ctx, dir+p, dir+to, space.CopyOptions{Overwrite: true})) }
		}
		props := func(p string) func() error {
			return func() error { return errOnly(fs.SetProps(ctx, dir+p, map[string][]byte{"x": {1}}, none)) }
		}
		touch := func(p string) func() error {
			return func() error { return errOnly(fs.SetPropsAndModTime(ctx, dir+p, nil, time.Unix(1e9, 0), none)) }
		}
		lock := func(p string) func() error {
			return func() error {
				_, _, err := fs.Lock(ctx, dir+p, space.LockOptions{Recursive: true, Timeout: time.Minute})
				return err
			}
		}
		restore := func(p string) func() error {
			return func() error { return errOnly(fs.RestoreVersion(ctx, dir+p, old[p].VersionID, none)) }
		}
		undo := func(p string, by *space.FS) func() error {
			return func() error {
				f.must(errOnly(by.Remove(ctx, dir+p, none)))
				err := errOnly(fs.RestoreFromTrash(ctx, old[p].NodeID, none))
				if errors.Is(err, space.ErrNotFound) { // the item is hidden in this user's trash listing
					return space.ErrReadOnly
				}
				return err
			}
		}
		const add, care = circlestate.PermissionAdd, circlestate.PermissionManage
		for i, op := range []struct {
			name  string
			do    func() error
			needs circlestate.Permission
		}{
			{"add a file", put("/new"), add},
			{"add a folder", func() error { return errOnly(fs.Mkdir(ctx, dir+"/new", none)) }, add},
			{"add to their folder", put("/their folder/new"), add},
			{"change mine", put("/mine"), add},
			{"change theirs", put("/theirs"), care},
			{"remove mine", remove("/mine"), add},
			{"remove theirs", remove("/theirs"), care},
			{"remove my folder", remove("/my folder"), add},
			{"remove my folder with theirs deep in it", remove("/mixed"), care},
			{"remove their folder", remove("/their folder"), care},
			{"move mine", move("/mine", "/their folder/mine"), add},
			{"move mine onto mine", move("/mine", "/my folder/a"), add},
			{"move mine onto theirs", move("/mine", "/theirs"), care},
			{"move my folder onto one with theirs in it", move("/my folder", "/mixed"), care},
			{"move theirs", move("/theirs", "/new"), care},
			{"move a folder with theirs in it", move("/mixed", "/new"), care},
			{"copy theirs", copyTo("/theirs", "/new"), add},
			{"copy onto theirs", copyTo("/mine", "/theirs"), care},
			{"copy onto a folder with theirs in it", copyTo("/my folder", "/mixed"), care},
			{"a property of mine", props("/mine"), add},
			{"a property of theirs", props("/theirs"), care},
			{"a property of the top", func() error { return errOnly(fs.SetProps(ctx, "/", map[string][]byte{"x": {1}}, none)) }, care},
			{"the time of mine", touch("/mine"), add},
			{"the time of theirs", touch("/theirs"), care},
			{"lock mine", lock("/my folder"), add},
			{"lock theirs", lock("/theirs"), care},
			{"lock a folder with theirs in it", lock("/mixed"), care},
			{"an older version of mine", restore("/mine"), add},
			{"an older version of theirs", restore("/theirs"), care},
			{"bring back what the adder took out", undo("/mine", adder), add},
			{"bring back mine, which the owner took out", undo("/mine", owner), add},
			{"bring back the owner's, which the owner took out", undo("/theirs", owner), care + 1},
		} {
			for login, right := range map[string]circlestate.Permission{"looker": circlestate.PermissionView, "adder": add, "carer": care} {
				dir, fs = fmt.Sprint("/", i, login), f.userFS(login, a.SpaceName)
				old = map[string]space.Info{"/theirs": f.writeFile(owner, dir+"/theirs", "1"), "/mine": f.writeFile(adder, dir+"/mine", "1")}
				for _, p := range []string{"/mine", "/my folder/a", "/mixed/deep/a"} {
					f.writeFile(adder, dir+p, "2")
				}
				for _, p := range []string{"/theirs", "/their folder/a", "/mixed/deep/b"} {
					f.writeFile(owner, dir+p, "2")
				}
				var want error
				if right < op.needs {
					want = space.ErrReadOnly
				}
				if got := op.do(); !errors.Is(got, want) {
					f.t.Errorf("%s, by the %s: %v; want %v", op.name, login, got, want)
				}
			}
		}
		if got := f.writeFile(f.userFS("carer", a.SpaceName), "/by", "x"); got.Author != f.accountIDs["carer"] {
			f.t.Errorf("the author is %s; want who wrote", got.Author)
		}
	})
}

func TestAccess_OpenViewLosesRevokedRight(t *testing.T) {
	withTestEnv(t, func(f testEnv) {
		ctx, a := f.t.Context(), f.createAlbum("Wedding")
		adder, manager := f.userFS("adder", a.SpaceName), f.userFS("carer", a.SpaceName)
		if err := albumsOf(f).SoftDelete(ctx, f.accountIDs["adder"], a.SpaceName); !errors.Is(err, space.ErrReadOnly) {
			f.t.Errorf("the adder ends it: %v", err)
		}
		f.must(albumsOf(f).SetMemberPermission(ctx, f.accountIDs["carer"], a.SpaceName, circlestate.SpaceMember{Account: f.accountIDs["adder"]}))
		if _, err := adder.Mkdir(ctx, "/x", space.WriteOptions{}); !errors.Is(err, space.ErrNotFound) {
			f.t.Errorf("who was taken out writes: %v", err)
		}
		if _, err := f.Space(ctx, f.accountIDs["adder"], a.SpaceName); !errors.Is(err, space.ErrNotFound) {
			f.t.Errorf("who was taken out looks: %v", err)
		}
		if _, err := f.Space(ctx, f.accountIDs["carer"], "owner"); !errors.Is(err, space.ErrNotFound) {
			f.t.Errorf("the owner's own files: %v", err)
		}
		f.writeFile(manager, "/stays", "x")
		f.must(albumsOf(f).SoftDelete(ctx, f.accountIDs["carer"], a.SpaceName))
		_, errView := f.Space(ctx, f.accountIDs["owner"], a.SpaceName)
		_, errWrite := manager.Mkdir(ctx, "/x", space.WriteOptions{})
		if list, _ := albumsOf(f).ListForUser(f.accountIDs["owner"]); len(list) > 0 || !errors.Is(errView, space.ErrNotFound) || !errors.Is(errWrite, space.ErrNotFound) {
			f.t.Errorf("an ended album: %v, %v, %v", list, errView, errWrite)
		}
		f.must(albumsOf(f).Undelete(ctx, f.accountIDs["owner"], a.SpaceName))
		_, err := f.userFS("looker", a.SpaceName).Stat(ctx, "/stays")
		f.must(err)
	})
}
