//go:build night

package browser

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/boxproc"
)

// megabytes is the size of the files with which friends fill a box.
const megabytes = 6

// saves puts a file of noise into a person's space by WebDAV, and returns in how many houses it is kept.
func (h *house) saves(t testing.TB, login, password, name string) int {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPut, h.URL()+"/dav/"+login+"/"+name, io.LimitReader(rand.Reader, megabytes*1e6))
	if err != nil {
		t.Fatal(err)
	}
	r.ContentLength = megabytes * 1e6
	r.SetBasicAuth(login, password)
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	kept, err := strconv.Atoi(answer.Header.Get("Redhen-Kept"))
	if err != nil {
		t.Fatalf("%s saves %s: %s", login, name, answer.Status)
	}
	return kept
}

// joins has a box join by commands. Its keeper has Ben's password.
func (h *house) joins(t testing.TB, inviter *house, place, keeper string) {
	t.Helper()
	ticket, err := inviter.InviteBox(t.Context(), api.BoxInvite{})
	if err != nil {
		t.Fatal(err)
	}
	name, joined := filepath.Base(h.Dir), make(chan error, 1)
	go func() { // ends with the command
		_, err := boxproc.Command(t.Context(), os.Getenv(boxproc.ProgramVariable), h.Dir, bens+"\n", "join", ticket.Text, "--house", place, "--box", name, "--keeper", keeper)
		joined <- err
	}()
	until(t, name+" asks to join", func() bool { return inviter.Approve(t.Context(), name) == nil })
	if err := <-joined; err != nil {
		t.Fatal(err)
	}
}

func until(t testing.TB, what string, is func() bool) {
	t.Helper()
	for began := time.Now(); !is(); time.Sleep(200 * time.Millisecond) {
		if time.Since(began) > 2*time.Minute {
			t.Fatalf("after two minutes not yet: %s", what)
		}
	}
}

// holds returns the bytes of the chunks at a box, and in how many houses Anna's files are whole.
func (h *house) holds(t testing.TB) (bytes int64, houses int) {
	r, _ := h.Status(t.Context()) // an empty one has none
	for _, house := range r.Houses {
		if house.Here {
			bytes = house.Boxes[0].Used
		}
	}
	s, _ := r.Space("anna")
	return bytes, len(s.Houses)
}

// TestMyRoomIsMine: Cleo gives 0.02 GB while she keeps more of Anna's. Her box takes no more, Anna reads who
// can help, and when a fourth house comes the copy moves there.
func TestMyRoomIsMine(t *testing.T) {
	dir := t.TempDir()
	mill, oak, hill, quay := newHouse(t, dir, "mill"), newHouse(t, dir, "oak"), newHouse(t, dir, "hill"), newHouse(t, dir, "quay")
	p := newPhone(t, "Anna", "")
	p.claims(mill)
	oak.joins(t, mill, "Oak Street", "ben")
	hill.joins(t, mill, "Hill Farm", "cleo")
	for i := range 4 {
		mill.saves(t, "anna", annas, fmt.Sprint("film", i))
	}
	until(t, "three houses have the films", func() bool { n, houses := hill.holds(t); return n >= 4*megabytes*1e6 && houses == 3 })

	p.logsIn(hill, "cleo", bens)
	p.open(hill.URL() + "/box")
	p.fill("given", "0.02")
	p.tap("Save")
	p.sees("Your box does as you say.")
	until(t, "the box has counted", func() bool { r, _ := hill.Room(t.Context()); return r.Others > r.Given })
	p.open(hill.URL() + "/box")
	p.sees("more than the 20 MB that you give")
	p.look("box-over-given")
	p.tap("Room for each person")
	p.sees("Anna Brown, takes 24 MB")
	p.look("box-room")

	had, _ := hill.holds(t)
	mill.saves(t, "anna", annas, "film4")
	p.logsIn(mill, "anna", annas)
	p.open(mill.URL() + "/circle")
	p.sees("Backed up in 2 houses.", "Hill Farm has no room for a copy", "takes 30 MB")
	p.look("circle-no-room")
	if has, _ := hill.holds(t); has != had {
		t.Errorf("the box had %d bytes, and has %d", had, has)
	}

	quay.joins(t, mill, "Quay", "dora")
	until(t, "the copy has moved", func() bool { n, houses := hill.holds(t); return n == 0 && houses == 3 })
	p.open(mill.URL() + "/circle")
	p.sees("Backed up in 3 houses.", "complete in 3 houses (Mill Lane, Oak Street and Quay)")
}

// TestTheHenEatsFirst: Anna fills Ben's small disk from her house, and his own pictures are taken all the same.
func TestTheHenEatsFirst(t *testing.T) {
	small := t.TempDir()
	if err := syscall.Mount("tmpfs", small, "tmpfs", 0, "size=240m,mode=700"); err != nil {
		t.Fatalf("a small disk needs the right to mount: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(small, 0); err != nil {
			t.Errorf("unmount the small disk: %v", err)
		}
	})
	mill, oak := newHouse(t, t.TempDir(), "mill"), newHouse(t, small, "oak")
	p := newPhone(t, "Anna", "")
	p.claims(mill)
	oak.joins(t, mill, "Oak Street", "ben")
	until(t, "both houses decide", func() bool { r, _ := mill.Status(t.Context()); return r.Settled() })
	for i := 0; mill.saves(t, "anna", annas, fmt.Sprint("film", i)) == 2; i++ {
	}
	p.open(mill.URL() + "/")
	p.sees("Oak Street has no room for a copy")
	p.look("home-no-room")

	p.logsIn(oak, "ben", bens)
	p.open(oak.URL() + "/files")
	p.sees("Nothing is here yet")
	p.sends(drawPictures(t, 3))
	p.sees("3 files are here", "Kept in 2 houses")
	p.look("files-hen")
	if kept := oak.saves(t, "ben", bens, "film"); kept != 2 {
		t.Errorf("Ben's film is kept in %d houses", kept)
	}
}
