//go:build !race || long

package appliancetest_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/health/status"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// photoBytes is the size of a file in these tests.
const photoBytes = 500_000

// inHouses is a circle with pages, in which ada, bert and carl keep a box each, and zoe none. Of two, bert's disk is small.
func inHouses(t *testing.T, n int, fn func(w *appliancetest.World, boxes []*appliancetest.Box)) {
	synctest.Test(t, func(t *testing.T) {
		w := appliancetest.New(t, appliancetest.Config{Pages: true, PromoteAfter: time.Second})
		oak := w.Box("oak", "Oak Street", w.Net.Spot())
		oak.Found("Henhouse", "ada")
		mill := w.Off("mill", "Mill Lane", w.Net.Spot())
		if n == 2 {
			mill.Room = func() (int64, error) { return status.ReserveBytes + 23*photoBytes - chunkBytes(mill), nil }
		}
		mill.Start()
		mill.Join(oak, "bert")
		if n > 2 {
			w.Box("hill", "Hill Top", w.Net.Spot()).Join(oak, "carl")
		}
		oak.AddAccount("zoe")
		w.AwaitComplete(n, 5*time.Minute)
		fn(w, w.Boxes())
	})
}

// chunkBytes is what lies in the folders of chunks.
func chunkBytes(b *appliancetest.Box) (sum int64) {
	dir := os.DirFS(filepath.Join(b.Dir, statedir.Chunks))
	names, _ := fs.Glob(dir, "??/*")
	for _, name := range names {
		if info, err := fs.Stat(dir, name); err == nil {
			sum += info.Size()
		}
	}
	return sum
}

func addPhotos(b *appliancetest.Box, login string, from, to int) {
	for i := from; i < to; i++ {
		b.Write(login, fmt.Sprintf("/photo%d", i), random(byte(i), photoBytes))
	}
	time.Sleep(5 * time.Second)
}

func keepsPhotos(t testing.TB, b *appliancetest.Box, want int64) {
	t.Helper()
	if got := chunkBytes(b); got != want*photoBytes {
		t.Fatalf("%s keeps %d bytes, want %d photos", b.Name, got, want)
	}
}

func tells(t testing.TB, p appliancetest.Page, status int, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if p.Status != status || !strings.Contains(p.Body, text) {
			t.Fatalf("%s does not say %d and %q, but %d:\n%s", p.Path, status, text, p.Status, p.Body)
		}
	}
}

// asZoesProgram sends a request with her password.
func asZoesProgram(at *appliancetest.Box, method, path string, body []byte) appliancetest.Page {
	basic := base64.StdEncoding.EncodeToString([]byte("zoe:" + appliancetest.Password("zoe")))
	return at.Browser().Do(method, path, bytes.NewReader(body), "Authorization", "Basic "+basic, "Depth", "0")
}

func TestMyRoomIsMine(t *testing.T) {
	inHouses(t, 3, func(w *appliancetest.World, boxes []*appliancetest.Box) {
		oak, hill := boxes[0], boxes[2]
		addPhotos(oak, "zoe", 0, 3)
		before, _ := hill.Circle().BoxWishes()
		before.Given = 2 * photoBytes // as the first release noted it
		if _, err := hill.Node().Command(w.T.Context(), circlestate.Command{SetBox: &circlestate.SetBox{Settings: before}}); err != nil {
			w.T.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		tells(w.T, oak.LoggedIn("carl").Get("/"), http.StatusOK, "keeps more than you gave", "Nothing is removed or refused")
		carl, form := hill.LoggedIn("carl"), strings.Fields("given 0.001 hold ada hold bert hold zoe upload 50")
		tells(w.T, carl.Post("/box", form...), http.StatusOK, "Yes, keep to this figure")
		addPhotos(oak, "zoe", 3, 4)
		keepsPhotos(w.T, hill, 4)

		tells(w.T, carl.Post("/box", append(form, "confirm", "yes")...), http.StatusOK, "The box takes nothing more of them.")
		addPhotos(hill, "zoe", 4, 5)
		addPhotos(hill, "carl", 5, 6)
		keepsPhotos(w.T, hill, 5)
		zoe := oak.LoggedIn("zoe")
		tells(w.T, zoe.Get("/circle"), http.StatusOK, "Hill Top has no room for a copy; ", "Have more room given at Hill Top")

		w.Box("quay", "Quay", w.Net.Spot()).Join(oak, "dora")
		w.Until("only carl's photo is left", 5*time.Minute, func() bool { return chunkBytes(hill) == photoBytes })
		time.Sleep(20 * time.Second)
		circle := zoe.Get("/circle")
		if tells(w.T, circle, http.StatusOK, "(Mill Lane, Oak Street and Quay)"); strings.Contains(circle.Body, "no room") {
			w.T.Error(circle.Body)
		}
	})
}

func TestTheHenEatsFirst(t *testing.T) {
	inHouses(t, 2, func(w *appliancetest.World, boxes []*appliancetest.Box) {
		oak, mill := boxes[0], boxes[1]
		addPhotos(oak, "zoe", 0, 21)
		keepsPhotos(w.T, mill, 20)
		tells(w.T, mill.LoggedIn("zoe").Get("/"), http.StatusOK, "Mill Lane has no room for a copy; ")
		tells(w.T, asZoesProgram(mill, "PUT", "/dav/zoe/more", random(30, photoBytes)), http.StatusInsufficientStorage, "is for its keeper")
		for i, at := range boxes {
			if a := at.Write("bert", "/"+at.Name, random(byte(40+i), photoBytes)); a.Kept != 2 {
				w.T.Errorf("the keeper's file at %s is kept in %d houses", at.Name, a.Kept)
			}
		}
	})
}

func TestARefusalNamesTheRoomThatIsGiven(t *testing.T) {
	inHouses(t, 2, func(w *appliancetest.World, boxes []*appliancetest.Box) {
		for _, b := range boxes {
			saved := b.LoggedIn(b.Keeper).Post("/box", strings.Fields("given 0.001 hold ada hold bert hold zoe")...)
			if tells(w.T, saved, http.StatusOK, "You give others 1.0 MB."); strings.Contains(saved.Body, " 0 bytes") || strings.Contains(saved.Body, ">0 bytes") {
				w.T.Errorf("what is not counted is told as nothing: %s", saved.Body)
			}
		}
		time.Sleep(3 * time.Second)
		tells(w.T, asZoesProgram(boxes[0], "PUT", "/dav/zoe/more", random(1, 4*photoBytes)), http.StatusInsufficientStorage, "keeper gives", "of the other houses too")
	})
}

func TestEveryDoorTellsAPersonPastTheirRoom(t *testing.T) {
	inHouses(t, 2, func(w *appliancetest.World, boxes []*appliancetest.Box) {
		oak, mill := boxes[0], boxes[1]
		addPhotos(oak, "zoe", 0, 1)
		account, _ := oak.Circle().Account("zoe")
		bert, zoe, field := mill.LoggedIn("bert"), oak.LoggedIn("zoe"), "room-"+string(account.ID)
		tells(w.T, zoe.Post("/box/room", field, "9"), http.StatusOK, "somebody else’s box")
		tells(w.T, bert.Post("/box/room", field, "much"), http.StatusUnprocessableEntity, "Please write a number")
		tells(w.T, bert.Post("/box/room", field, "0,0008"), http.StatusOK, "takes 500 kB")
		time.Sleep(3 * time.Second)
		tells(w.T, zoe.Get("/circle"), http.StatusOK, "takes 500 kB of 800 kB")
		const quota = `<propfind xmlns="DAV:"><prop><quota-available-bytes/></prop></propfind>`
		tells(w.T, asZoesProgram(oak, "PROPFIND", "/dav/zoe/", []byte(quota)), http.StatusMultiStatus, ">300000<")
		for _, answer := range []appliancetest.Page{
			asZoesProgram(oak, "PUT", "/dav/zoe/more", random(9, photoBytes)),
			asZoesProgram(oak, "PUT", "/remote.php/dav/files/zoe/more", random(9, photoBytes)),
			zoe.Post("/upload/zoe/more?size=500000"),
		} {
			tells(w.T, answer, http.StatusInsufficientStorage, "you take 500 kB of the 800 kB", "for more room")
		}
		bert.Post("/box/room", field, "")
		time.Sleep(3 * time.Second)
		addPhotos(oak, "zoe", 1, 2)
		keepsPhotos(w.T, mill, 2)
	})
}
