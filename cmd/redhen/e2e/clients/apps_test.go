//go:build e2e

package clients

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"redhen/appliance/frontend/api"
	"redhen/provision/testtier"
)

// madeAt is the time of the file that is drawn from a seed.
func madeAt(seed uint64) time.Time { return time.Unix(1_000_000_000+int64(seed)*100, 0) }

// TestApps has the programs of Nextcloud and ownCloud, and rclone, use three houses; then two of those are lost.
func TestApps(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	t.Run("together", func(t *testing.T) {
		for name, test := range map[string]func(*testing.T){
			"nextcloudcmd":     func(t *testing.T) { c.twoLaptops(t, "nextcloudcmd") },
			"owncloudcmd":      func(t *testing.T) { c.twoLaptops(t, "owncloudcmd") },
			"rclone nextcloud": func(t *testing.T) { c.rcloneAs(t, "nextcloud", "/remote.php/dav/files/"+person) },
			"rclone owncloud":  func(t *testing.T) { c.rcloneAs(t, "owncloud", "/remote.php/webdav") },
			"list as text":     c.listAsText,
			"a stolen phone":   c.stolenPhone,
			"a box asks":       c.aBoxAsks,
		} {
			t.Run(name, test)
		}
	})
	t.Run("fire", func(t *testing.T) { c.appsInAFire(t) })
}

func BenchmarkSyncAfterFire(b *testing.B) { newCircle(b, 3).appsInAFire(b) }

// twoLaptops keeps one folder in step at two houses.
func (c *circle) twoLaptops(t testing.TB, program string) {
	c.make(t, program)
	a, b := c.laptop(t, program, 0, program), c.laptop(t, program, 1, program)
	both := func(what string) (up, down requests) {
		t.Helper()
		up, down = a.sync(), b.sync()
		b.want(what, a.files())
		return up, down
	}

	for i, name := range []string{"ä ö&ü/50% #1?.txt", "a+b;c=d.txt", "鶏小屋/卵 🥚.txt", "old/kept.txt", "old/removed.txt", "old/changed.txt", "renamed.txt"} {
		a.write(name, uint64(i), 20_000)
	}
	a.write("empty", 10, 0)
	a.write("film.mp4", 11, 30_000_000)
	up, _ := both("new files")
	if n := len(b.files()); n != 9 {
		t.Errorf("%d files at the second laptop, want 9", n)
	}
	if info, err := os.Stat(b.path("renamed.txt")); err != nil || !info.ModTime().Equal(madeAt(6)) {
		t.Errorf("an old time: %v, %v; want %v", info.ModTime(), err, madeAt(6))
	}
	if parts, ends := up.count("PUT /remote.php/dav/uploads/"), up.count("MOVE /remote.php/dav/uploads/"); parts < 2 || ends != 1 {
		t.Errorf("30 MB went in %d parts and %d MOVEs, want several and one", parts, ends)
	}

	a.write("old/changed.txt", 20, 100)
	a.write("film.mp4", 21, 12_000_000)
	a.must(os.Remove(a.path("old/removed.txt")))
	both("changed and removed files")
	c.want(2, program+"/film.mp4", drawnSum(21, 12_000_000))

	a.must(os.Rename(a.path("renamed.txt"), a.path("other name.txt")))
	a.must(os.Rename(a.path("old"), a.path("new")))
	if up, down := both("renamed"); up.count("MOVE ") != 2 || up.transfers()+down.transfers() != 0 {
		t.Errorf("a file and a folder were renamed: want two MOVEs and no bytes:\n%q\n%q", up, down)
	}

	b.sync() // after its own changes a program lists the changed folders once more
	if idle := b.sync(); idle.count("PROPFIND ") != 1 || len(idle) > 4 {
		t.Errorf("a run without changes: %q; want one list among four requests", idle)
	}

	a.write("other name.txt", 30, 300)
	b.write("other name.txt", 31, 310)
	a.sync()
	b.sync()
	b.sync()
	both("a conflict")
	files := a.files()
	conflicted := slices.IndexFunc(slices.Sorted(maps.Keys(files)), func(name string) bool {
		return strings.Contains(name, "conflicted copy") && files[name] == drawnSum(31, 310)
	})
	if conflicted < 0 || files["/other name.txt"] != drawnSum(30, 300) {
		t.Errorf("both sides of a conflict must reach the first laptop: %q", slices.Sorted(maps.Keys(files)))
	}
}

// rcloneAs sends a folder to one house, and fetches it from another.
func (c *circle) rcloneAs(t testing.TB, vendor, root string) {
	rclone, src := testtier.Tool(t, "rclone"), c.laptop(t, "nextcloudcmd", 0, "") // for its folder
	hidden, err := do(t, src.home, c.secret, rclone, "obscure", "-")
	src.must(err)
	at := func(i int) string {
		return fmt.Sprintf(":webdav,vendor=%s,url=%q,user=%s,pass=%s:rclone-%[1]s", vendor, c.boxes[i].URL()+root, person, strings.TrimSpace(hidden))
	}
	back := t.TempDir()
	round := func() {
		t.Helper()
		for _, way := range [][]string{{src.dir, at(0)}, {at(2), back}} {
			if out, err := do(t, src.home, "", rclone, "sync", "--retries", "1", way[0], way[1]); err != nil {
				t.Fatal(err, out)
			}
		}
		if diff := cmp.Diff(src.files(), folder(t, back)); diff != "" {
			t.Fatalf("what came back (-sent +got):\n%s", diff)
		}
	}
	for i, name := range []string{"ä ö&ü/50% #1?.txt", "ä ö&ü/a+b.txt", "deep/er/file", "removed"} {
		src.write(name, uint64(i), int64(i)*400_000)
	}
	round()
	src.write("deep/er/file", 9, 9)
	src.must(os.Remove(src.path("removed")))
	round()
	if info, err := os.Stat(back + "/deep/er/file"); err != nil || !info.ModTime().Equal(madeAt(9)) {
		t.Errorf("an old time: %v, %v; want %v", info.ModTime(), err, madeAt(9))
	}
}

// app asks box i as an app does.
func (c *circle) app(t testing.TB, i int, login, secret, method, path string) (code int, text string) {
	t.Helper()
	r, _ := http.NewRequestWithContext(c.ctx, method, c.boxes[i].URL()+path, nil) // the address is good
	r.SetBasicAuth(login, secret)
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	b, _ := io.ReadAll(answer.Body) // a short one is found wrong
	return answer.StatusCode, string(b)
}

// stolenPhone has a password that is good at every house, until it is ended at one.
func (c *circle) stolenPhone(t *testing.T) {
	_, text := c.app(t, 0, person, password, "GET", "/ocs/v2.php/core/getapppassword")
	secret := regexp.MustCompile(`hen-[0-9a-z-]+`).FindString(text)
	says := func(house, want int) {
		c.wait(fmt.Sprint("another house says ", want), func(context.Context) error {
			if code, text := c.app(t, house, person, secret, "GET", "/ocs/v1.php/cloud/user"); code != want {
				return errors.New(text)
			}
			return nil
		})
	}
	says(1, http.StatusOK)
	says(2, http.StatusOK)
	if code, text := c.app(t, 1, person, secret, "DELETE", "/ocs/v2.php/core/apppassword"); code != http.StatusOK {
		t.Fatalf("ending it: %d %s", code, text)
	}
	says(2, http.StatusUnauthorized)
}

// aBoxAsks is told to the keeper's app, and to nobody else's.
func (c *circle) aBoxAsks(t *testing.T) {
	fresh := newBoxes(t, t.TempDir(), 1).boxes[0]
	ticket, err := c.boxes[0].InviteBox(c.ctx, api.BoxInvite{})
	if err != nil {
		t.Fatal(err)
	}
	go fresh.Join(t.Context(), api.Join{Ticket: ticket.Text, House: "Hill Farm", Box: "lark", Keeper: api.Keeper{Login: "dora", Password: password}}, func(api.Step) {}) // until the test ends
	const list = "/ocs/v2.php/apps/notifications/api/v2/notifications?format=json"
	c.wait("the keeper's app hears of it", func(context.Context) error {
		if _, text := c.app(t, 0, "anna", password, "GET", list); !strings.Contains(text, "Hill Farm") || !strings.Contains(text, c.boxes[0].URL()+"/invite/box") {
			return errors.New(text)
		}
		return nil
	})
	if code, text := c.app(t, 0, person, c.secret, "GET", list); code != http.StatusOK || strings.Contains(text, "Hill Farm") {
		t.Errorf("who keeps no box: %d %s", code, text)
	}
}

// listAsText reads a list as the iPhone does: by its letters.
func (c *circle) listAsText(t *testing.T) {
	code, text := c.app(t, 1, person, c.secret, "PROPFIND", "/remote.php/dav/files/"+person+"/")
	head, responses, _ := strings.Cut(text, "<d:response>")
	if !strings.Contains(head, "<d:multistatus") || !strings.Contains(responses, "<oc:fileid>") || strings.Contains(responses, "xmlns") {
		t.Errorf("%d: %s", code, text)
	}
}

// appsInAFire burns the house behind the address; then the address leads to a house that is alone, and lacks a photo.
func (c *circle) appsInAFire(t testing.TB) {
	c.make(t, "fire")
	l := c.laptop(t, "nextcloudcmd", 0, "fire")
	l.write("a.jpg", 1, 100_000)
	l.write("in/b.jpg", 2, 100_000)
	l.sync()
	c.awaitSafe(0)

	c.boxes[0].Kill()
	burnt := time.Now()
	l.leadTo(c.boxes[1])
	asked := l.goOn()
	testtier.Limit(t, "sync resumed", time.Since(burnt), 15*time.Second)
	if asked.transfers() != 0 {
		t.Errorf("the sync transferred files again: %q", asked)
	}

	l.write("c.jpg", 3, 100_000)
	l.goOn()
	own := l.files()
	c.boxes[1].Stop()
	c.boxes[2].Stop()
	c.start(0)
	l.leadTo(c.boxes[0])
	if _, err := l.try(); err == nil {
		t.Error("a run at a house that is alone succeeded")
	}
	l.want("after a run at a house that is alone", own)

	c.start(1)
	if asked := l.goOn(); asked.transfers() != 0 {
		t.Errorf("with two houses together: %q; want no bytes", asked)
	}
	l.want("with two houses together", own)
}

// TestAnOpenAppGoesOnAtAHouseAlone: a laptop sends a photo to a house that is alone, which then burns. The
// laptop has the only copy, and sends it again, whether the app was closed in between or not.
func TestAnOpenAppGoesOnAtAHouseAlone(t *testing.T) {
	t.Parallel()
	c := newCircle(t, 3)
	var laptops []*laptop
	for _, name := range []string{"open", "closed"} {
		c.make(t, name)
		l := c.laptop(t, map[string]string{"open": "nextcloudcmd", "closed": "owncloudcmd"}[name], 0, name)
		l.keepCookies()
		l.write("before.jpg", 1, 50_000)
		l.sync()
		laptops = append(laptops, l)
	}
	c.awaitSafe(0)

	c.boxes[1].Stop()
	c.boxes[2].Stop()
	for _, l := range laptops {
		l.write("alone.jpg", 2, 50_000)
		l.goOn()
		l.write("later/alone.jpg", 3, 50_000)
		if asked := l.sync(); asked.count("PUT ") != 1 {
			t.Errorf("the second photo at a house that is alone: %q", asked)
		}
	}
	c.want(0, "open/later/alone.jpg", drawnSum(3, 50_000))

	c.boxes[0].Kill()
	c.start(1)
	c.start(2)
	laptops[1].keepCookies()
	for i, l := range laptops {
		own := l.files()
		l.leadTo(c.boxes[1])
		l.goOn()
		l.want("after the fire", own)
		c.want(2, []string{"open", "closed"}[i]+"/later/alone.jpg", drawnSum(3, 50_000))
	}
}
