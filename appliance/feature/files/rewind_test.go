package appliancetest_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/appliancetest"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/appliance/health/mail"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// rewindFiles is a space that a test damages and rewinds.
type rewindFiles struct {
	t *testing.T
	*space.FS
}

func (f rewindFiles) put(path, text string) (space.WriteResult, error) {
	return f.Put(f.t.Context(), path, strings.NewReader(text), space.PutOptions{})
}

func (f rewindFiles) mustPut(path, text string) {
	f.t.Helper()
	dir, _ := space.Split(path)
	_, errDir := f.EnsureFolder(f.t.Context(), dir)
	_, err := f.put(path, text)
	must(f.t, errors.Join(errDir, err))
}

// sizes returns the size of each file, by which these tests tell contents apart.
func (f rewindFiles) sizes() map[string]int64 {
	all := map[string]int64{}
	for info, err := range f.Find(f.t.Context(), "/", catalog.FileQuery{}) {
		must(f.t, err)
		all[info.Path] = info.Size
	}
	return all
}

func (f rewindFiles) wantSizes(what string, want map[string]int64) {
	f.t.Helper()
	if d := cmp.Diff(want, f.sizes()); d != "" {
		f.t.Fatalf("%s (-want +got):\n%s", what, d)
	}
}

// withRewindBox runs fn with one box at format level 4. Its keeper is ada, and zoe is a user.
func withRewindBox(t *testing.T, send func(context.Context, mail.Server, mail.Message) error, fn func(*testing.T, *appliancetest.Box, rewindFiles)) {
	synctest.Test(t, func(t *testing.T) {
		w := newSimulation(t, appliancetest.Config{EnableWebUI: true, SendMail: send, AlertHour: alertHour})
		box := w.StartBox("oak", "Oak Street", w.Net.AddMachine())
		box.CreateCircle("Henhouse", "ada")
		box.AddAccount("zoe")
		w.WaitUntil("level 4", time.Minute, func() bool { return box.RaftNode().CircleFormatLevel() >= 4 })
		fs, err := box.OpenUserSpace(t.Context(), "zoe")
		must(t, err)
		fn(t, box, rewindFiles{t, fs})
	})
}

func TestRewind_ChosenTimeCalendarsAndLateChanges(t *testing.T) {
	withRewindBox(t, nil, func(t *testing.T, box *appliancetest.Box, files rewindFiles) {
		paths := []string{"/<b> & #1/a", "/<b> & #1/b", "/Calendars/notes"}
		for _, path := range paths {
			files.mustPut(path, "1")
		}
		time.Sleep(2 * time.Second)
		inTokyo := time.Now().In(time.FixedZone("", 9*3600)).Format("2006-01-02T15:04:05")
		time.Sleep(time.Second)
		for _, path := range paths {
			files.mustPut(path, "22")
		}
		browser := box.LoggedInBrowser("zoe")
		browser.Get("/rewind/zoe?zone=UTC&to=" + inTokyo).WantText("@rewind.time.range")
		browser.Get("/rewind/zoe?to=soon").WantText("@rewind.time.invalid")
		browser.Get("/rewind/zoe/%3Cb%3E%20&%20%231?zone=Asia/Tokyo&to="+inTokyo).WantText("@rewind.reverted|count=2", paths[0]).WantNo("@rewind.calendars.omitted")
		preview := browser.Get("/rewind/zoe?zone=Asia/Tokyo&to=" + inTokyo).WantText("@rewind.reverted|count=2")
		time.Sleep(time.Second)
		files.mustPut(paths[1], "333")
		preview.Submit("@rewind.title").WantText("@rewind.skipped.one", paths[1])
		files.wantSizes("without calendars", map[string]int64{paths[0]: 1, paths[1]: 3, paths[2]: 2})
		preview.Click("@rewind.calendars.include").Submit("@rewind.title")
		files.wantSizes("with calendars", map[string]int64{paths[0]: 1, paths[1]: 1, paths[2]: 1})
		preview.Click("@rewind.calendars.include").WantText("@rewind.nothing")
	})
}

func TestRewind_SharedFolderNeedsManager(t *testing.T) {
	withRewindBox(t, nil, func(t *testing.T, box *appliancetest.Box, _ rewindFiles) {
		ada, zoe := mustAccountID(t, box, "ada"), mustAccountID(t, box, "zoe")
		shared, err := albumsOf(box).CreateAlbum(t.Context(), ada, album.CreateOptions{Title: "Trip", IsSharedFolder: true,
			Members: []circlestate.SpaceMember{{Account: zoe, Permission: circlestate.PermissionAdd}}})
		must(t, err)
		time.Sleep(2 * time.Second)
		fs, err := albumsOf(box).UserFS(zoe, shared.SpaceName)
		must(t, err)
		files, url := rewindFiles{t, fs}, "/rewind/"+shared.SpaceName
		files.mustPut("/photo", "1")
		files.mustPut("/locked", "1")
		time.Sleep(time.Second)
		files.mustPut("/photo", "22")
		files.mustPut("/locked", "22")
		_, _, errLock := fs.Lock(t.Context(), "/locked", space.LockOptions{Timeout: time.Hour})
		reactions, err := album.NewReactionStore(albumsOf(box), time.Now).ForFile(t.Context(), zoe, shared.SpaceName, "/photo")
		must(t, errors.Join(errLock, err, reactions.SetHeart(t.Context(), true)))

		member, manager := box.LoggedInBrowser("zoe"), box.LoggedInBrowser("ada")
		preview := manager.Get("/files/" + shared.SpaceName).Click("@rewind.title").Click("@rewind.burst|count=2")
		member.Get("/files/" + shared.SpaceName).WantNo("@rewind.title")
		member.Get(url).WantStatus(http.StatusForbidden)
		member.PostForm(url, "to", preview.Field("to"), "seen", preview.Field("seen")).WantStatus(http.StatusForbidden)
		manager.Get("/rewind/zoe").WantStatus(http.StatusNotFound) // although ada is a keeper
		manager.Get(url + "/.about?to=1s").WantStatus(http.StatusNotFound)

		preview.Submit("@rewind.title").WantText("@rewind.skipped.one", "/locked")
		files.wantSizes("after the rewind", map[string]int64{"/photo": 1, "/locked": 2})
		if list, err := reactions.ListReactions(t.Context()); err != nil || len(list.HeartedBy) != 1 {
			t.Errorf("hearts: %+v, %v", list, err)
		}
		files.mustPut("/photo", "still her own")
	})
}
