//go:build e2e && night

package failover

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"redhen/appliance/feature/services/lease"
	"redhen/cmd/redhen/boxproc"
)

// startNotes starts the notes service with one uploaded note in the first house, and a standby in
// the second.
func startNotes(t *testing.T, houseCount int) (first, second *house) {
	houses := newCircle(t, houseCount)
	first, second = houses[0], houses[1]
	first.startRunner(notesCommand(t))
	first.waitForPage("/")
	second.startRunner(notesCommand(t))
	second.addNote("first")
	time.Sleep(2 * maxLoss)
	return first, second
}

// expectNotes waits for the service, and checks that it runs in this house and has these notes.
func (h *house) expectNotes(want string) {
	h.t.Helper()
	if got := strings.Join(strings.Fields(h.waitForPage("/")), " "); got != want {
		h.t.Fatalf("the notes are %q, want %q", got, want)
	}
	h.checkIntegrity()
}

// moveHere moves the service as soon as the runner of this house is standing by.
func (h *house) moveHere() {
	h.t.Helper()
	eventually(h.t, func() error {
		if _, err := os.Stat(h.path("runner/current-run")); err == nil {
			return errors.New("the runner has not ended its run")
		}
		if list := h.serviceCommand("list"); !bytes.Contains(list, []byte(`"standby"`)) || !bytes.Contains(list, []byte(`"running"`)) {
			return fmt.Errorf("a runner is missing: %s", list)
		}
		return nil
	})
	h.serviceCommand("move", "app")
}

// cutOff drops all packets between this box and the other houses, until reconnect is called.
func (h *house) cutOff() (reconnect func()) {
	change := func(verb string) {
		for _, direction := range []string{"from", "to"} {
			must(h.t, exec.Command("ip", "rule", verb, "priority", "20", direction, h.boxHost.Address.String(), "blackhole").Run())
		}
		must(h.t, exec.Command("ip", "rule", verb, "priority", "10", "iif", "lo", "table", "main").Run()) // the test's own requests
	}
	change("add")
	reconnect = sync.OnceFunc(func() { change("del") })
	h.t.Cleanup(reconnect)
	return reconnect
}

func TestOneWriter_ThereAndBack(t *testing.T) {
	first, second := startNotes(t, 3)
	want := "first"
	for i, to := range []*house{second, first} {
		// Write until the program stops, so that the last note depends on its final upload.
		written := make(chan string, 1)
		go func() {
			var notes string
			for n := 0; ; n++ {
				note := fmt.Sprintf("%d-%d", i, n)
				if _, err := to.visit("POST", "/"+note, "", ""); err != nil || n == 1000 {
					written <- notes
					return
				}
				notes += " " + note
				time.Sleep(20 * time.Millisecond)
			}
		}()
		to.moveHere()
		want += <-written
		got := strings.Join(strings.Fields(to.waitForPage("/")), " ")
		if !strings.HasPrefix(got, want) { // one more note may be stored but not acknowledged
			t.Fatalf("the notes are %q, want %q", got, want)
		}
		want = got
		to.checkIntegrity()
	}
}

func TestOneWriter_PausedRunner(t *testing.T) {
	first, second := startNotes(t, 3)
	first.addNote("last")
	first.signalComputer(syscall.SIGSTOP) // Litestream usually has an upload left
	pause := time.After(time.Minute)
	notes := strings.Join(strings.Fields(second.waitForPage("/")), " ")
	if notes != "first" && notes != "first last" {
		t.Fatalf("the notes are %q", notes)
	}
	second.addNote("second")
	<-pause
	first.signalComputer(syscall.SIGCONT)
	first.moveHere()
	first.expectNotes(notes + " second")
}

func TestOneWriter_HolderIsCutOff(t *testing.T) {
	first, second := startNotes(t, 3)
	oldDatabase := first.runFile("db")
	reconnect := first.cutOff()
	cut := time.Now()
	first.addNote("isolated") // the box has not noticed yet
	eventually(t, func() error {
		if _, err := first.visit("GET", "/", "", ""); err == nil {
			return errors.New("the box that is cut off still passes visitors")
		}
		return nil
	})
	t.Logf("the box passed visitors for %.1f s after the cut", time.Since(cut).Seconds())
	second.expectNotes("first")
	second.addNote("second")
	if _, err := first.visit("GET", "/", "", ""); err == nil {
		t.Error("the service answers in both houses")
	}
	reconnect()
	first.moveHere()
	first.expectNotes("first second")
	if out, err := querySQLite(oldDatabase, "SELECT text FROM notes"); !strings.Contains(out, "isolated") {
		t.Errorf("the old directory has %q, %v", out, err)
	}
}

func TestOneWriter_TwoHouses(t *testing.T) {
	first, second := startNotes(t, 2)
	reconnect := first.cutOff()
	for start := time.Now(); time.Since(start) < 2*lease.Duration; time.Sleep(time.Second) {
		_, err := first.visit("GET", "/", "", "")
		must(t, err)
	}
	first.addNote("isolated")
	reconnect()
	first.waitUntilReplicated(2)
	second.moveHere()
	second.expectNotes("first isolated")

	second.destroy()
	eventually(t, func() error { // a box refuses a takeover until it has noticed the outage
		_, err := boxproc.RunCommand(t.Context(), first.box.BinaryPath, first.box.StateDir, password+"\n", "takeover", second.keeper+"-house", "--keeper", first.keeper)
		return err
	})
	first.expectNotes("first isolated")
}
