//go:build !race || long

package album_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/circlestate"
)

// Each deed is done in a folder of its own, where the adder wrote "mine" and the owner "theirs".
func TestWhoMayDoWhat(t *testing.T) {
	inFamily(t, func(f family) {
		ctx, a, none := f.t.Context(), f.make("Wedding"), space.WriteOptions{}
		owner, adder := f.view("owner", a.Name), f.view("adder", a.Name)
		var fs *space.FS
		var dir string
		var old map[string]space.Info
		why := func(_ space.Answer, err error) error { return err }
		put := func(p string) func() error {
			return func() error { return why(fs.Put(ctx, dir+p, strings.NewReader("new"), space.PutOptions{})) }
		}
		remove := func(p string) func() error { return func() error { return why(fs.Remove(ctx, dir+p, none)) } }
		move := func(p, to string) func() error {
			return func() error { return why(fs.Move(ctx, dir+p, dir+to, space.MoveOptions{Overwrite: true})) }
		}
		copyTo := func(p, to string) func() error {
			return func() error { return why(fs.Copy(ctx, dir+p, dir+to, space.CopyOptions{Overwrite: true})) }
		}
		props := func(p string) func() error {
			return func() error { return why(fs.SetProps(ctx, dir+p, map[string][]byte{"x": {1}}, none)) }
		}
		touch := func(p string) func() error {
			return func() error { return why(fs.SetTime(ctx, dir+p, nil, time.Unix(1e9, 0), none)) }
		}
		lock := func(p string) func() error {
			return func() error {
				_, _, err := fs.Lock(ctx, dir+p, space.LockOptions{Deep: true, For: time.Minute})
				return err
			}
		}
		restore := func(p string) func() error {
			return func() error { return why(fs.Restore(ctx, dir+p, old[p].Version, none)) }
		}
		undo := func(p string, by *space.FS) func() error {
			return func() error {
				f.must(why(by.Remove(ctx, dir+p, none)))
				err := why(fs.Undo(ctx, old[p].Node, none))
				if errors.Is(err, space.ErrNotFound) { // it is not shown among the removed
					return space.ErrReadOnly
				}
				return err
			}
		}
		const add, care = circlestate.Add, circlestate.Care
		for i, deed := range []struct {
			name  string
			do    func() error
			needs circlestate.Right
		}{
			{"add a file", put("/new"), add},
			{"add a folder", func() error { return why(fs.Mkdir(ctx, dir+"/new", none)) }, add},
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
			{"a property of the top", func() error { return why(fs.SetProps(ctx, "/", map[string][]byte{"x": {1}}, none)) }, care},
			{"the time of mine", touch("/mine"), add},
			{"the time of theirs", touch("/theirs"), care},
			{"lock mine", lock("/my folder"), add},
			{"lock theirs", lock("/theirs"), care},
			{"lock a folder with theirs in it", lock("/mixed"), care},
			{"an older version of mine", restore("/mine"), add},
			{"an older version of theirs", restore("/theirs"), care},
			{"bring back what the adder took out", undo("/mine", adder), add},
			{"bring back what the owner took out", undo("/mine", owner), care},
		} {
			for login, may := range map[string]circlestate.Right{"looker": circlestate.Look, "adder": add, "carer": care} {
				dir, fs = fmt.Sprint("/", i, login), f.view(login, a.Name)
				old = map[string]space.Info{"/theirs": f.put(owner, dir+"/theirs", "1"), "/mine": f.put(adder, dir+"/mine", "1")}
				for _, p := range []string{"/mine", "/my folder/a", "/mixed/deep/a"} {
					f.put(adder, dir+p, "2")
				}
				for _, p := range []string{"/theirs", "/their folder/a", "/mixed/deep/b"} {
					f.put(owner, dir+p, "2")
				}
				var want error
				if may < deed.needs {
					want = space.ErrReadOnly
				}
				if got := deed.do(); !errors.Is(got, want) {
					f.t.Errorf("%s, by the %s: %v; want %v", deed.name, login, got, want)
				}
			}
		}
		if got := f.put(f.view("carer", a.Name), "/by", "x"); got.Author != f.ids["carer"] {
			f.t.Errorf("the author is %s; want who wrote", got.Author)
		}
	})
}

func TestAViewEndsWithTheRight(t *testing.T) {
	inFamily(t, func(f family) {
		ctx, a := f.t.Context(), f.make("Wedding")
		adder, carer := f.view("adder", a.Name), f.view("carer", a.Name)
		if err := f.Albums().End(ctx, f.ids["adder"], a.Name); !errors.Is(err, space.ErrReadOnly) {
			f.t.Errorf("the adder ends it: %v", err)
		}
		f.must(f.Albums().Allow(ctx, f.ids["carer"], a.Name, circlestate.Member{Account: f.ids["adder"]}))
		if _, err := adder.Mkdir(ctx, "/x", space.WriteOptions{}); !errors.Is(err, space.ErrNotFound) {
			f.t.Errorf("who was taken out writes: %v", err)
		}
		if _, err := f.Space(ctx, f.ids["adder"], a.Name); !errors.Is(err, space.ErrNotFound) {
			f.t.Errorf("who was taken out looks: %v", err)
		}
		if _, err := f.Space(ctx, f.ids["carer"], "owner"); !errors.Is(err, space.ErrNotFound) {
			f.t.Errorf("the owner's own files: %v", err)
		}
		f.put(carer, "/stays", "x")
		f.must(f.Albums().End(ctx, f.ids["carer"], a.Name))
		_, errLook := f.Space(ctx, f.ids["owner"], a.Name)
		_, errWrite := carer.Mkdir(ctx, "/x", space.WriteOptions{})
		if list, _ := f.Albums().Of(f.ids["owner"]); len(list) > 0 || !errors.Is(errLook, space.ErrNotFound) || !errors.Is(errWrite, space.ErrNotFound) {
			f.t.Errorf("an ended album: %v, %v, %v", list, errLook, errWrite)
		}
		f.must(f.Albums().BringBack(ctx, f.ids["owner"], a.Name))
		_, err := f.view("looker", a.Name).Stat(ctx, "/stays")
		f.must(err)
	})
}
