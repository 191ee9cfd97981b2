//go:build !race || long

package appliancetest_test

import (
	"bytes"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/system/restore"
	"redhen/raftnode/fsm/circlestate"
)

func robinsPassword() string { return basicAuth("robin", appliancetest.Password("robin")) }

// fingerprintAt asks as a desktop client does after its restart: without cookies.
func fingerprintAt(t *testing.T, b *appliancetest.Box) string {
	t.Helper()
	var got appliancetest.Page
	for range 30 { // a client that gets 503 changes nothing, and comes again
		if got = b.Browser().Do("PROPFIND", "/remote.php/dav/files/robin/", strings.NewReader(fingerprint), "Depth", "0", "Authorization", robinsPassword()); got.Status != http.StatusServiceUnavailable {
			break
		}
		time.Sleep(time.Second)
	}
	m := regexp.MustCompile(`<oc:data-fingerprint>([^<]+)<`).FindStringSubmatch(got.Body)
	if m == nil {
		t.Fatalf("at %s: %d %s", b.Name, got.Status, got.Body)
	}
	return m[1]
}

func TestFingerprint_ChangesWhenHistoryMayBeLost(t *testing.T) {
	t.Run("takeover", func(t *testing.T) {
		inVillage(t, []string{"anna", "bela", "cleo"}, func(v village, boxes []*appliancetest.Box) {
			t, mill, oak, elm := v.t, boxes[0], boxes[1], boxes[2]
			time.Sleep(10*time.Minute + 30*time.Second)
			mill.Stop()
			since := "after " + time.Now().Format("15:04")
			time.Sleep(10 * time.Minute)
			oak.Write("robin", "/newer.txt", []byte("mill never gets this"))
			before := fingerprintAt(t, oak)
			if other := fingerprintAt(t, elm); other != before {
				t.Errorf("two houses differ: %s, %s", before, other)
			}
			oak.Burn()
			elm.Burn()
			mill.Start()
			time.Sleep(10 * time.Minute)
			v.logsIn(mill, "anna").opens("/circle/takeover").says("Anything saved at the other houses " + since)
			must(t, mill.Circle().TakeOver(t.Context(), []string{"Oak Lane", "Elm Lane"}, "anna", appliancetest.Password("anna")))
			if fingerprintAt(t, mill) == before {
				t.Error("the fingerprint is the same after the takeover")
			}
			v.Until("the event log names the gap", 5*time.Minute, func() bool { return strings.Contains(diaryFor(t, mill, "robin"), since+" may be missing") })
		})
	})
	t.Run("one box", func(t *testing.T) {
		inVillage(t, []string{"anna"}, func(v village, boxes []*appliancetest.Box) {
			t, box := v.t, boxes[0]
			for _, step := range []struct {
				name     string
				whileOff func()
				changes  bool
			}{
				{"a restart", func() { time.Sleep(time.Hour) }, false},
				{"a copied state directory", func() {
					must(t, os.Rename(box.Dir, box.Dir+".old"))
					must(t, os.CopyFS(box.Dir, os.DirFS(box.Dir+".old")))
				}, true},
				{"an old disk image", func() { time.Sleep(restore.MaxGap + time.Minute) }, true},
				{"the keeper's word", func() { must(t, restore.MarkStopped(box.Dir)) }, true},
				{"another restart", func() {}, false},
			} {
				before := fingerprintAt(t, box)
				box.Stop()
				step.whileOff()
				box.Start()
				after := fingerprintAt(t, box)
				if time.Sleep(2 * time.Minute); (after != before) != step.changes || fingerprintAt(t, box) != after {
					t.Errorf("%s: %s, then %s, then %s", step.name, before, after, fingerprintAt(t, box))
				}
			}
		})
	})
}

func TestDAV_WaitsForTheBoxToCatchUp(t *testing.T) {
	inVillage(t, []string{"anna", "bela", "cleo"}, func(v village, boxes []*appliancetest.Box) {
		t, mill, oak := v.t, boxes[0], boxes[1]
		get := func(name string, header ...string) appliancetest.Page {
			return oak.Browser().Do("GET", "/dav/robin/"+name, nil, append(header, "Authorization", robinsPassword())...)
		}
		oak.Stop()
		time.Sleep(10 * time.Second)
		mill.Write("robin", "/missed.txt", []byte("missed"))
		oak.Start()
		if got := get("missed.txt"); got.Body != "missed" || got.Header.Get("Redhen-Stale") != "" {
			t.Errorf("right after a start: %d %v", got.Status, got.Header)
		}

		oak.Spot.Cut(true)
		time.Sleep(20 * time.Second)
		mill.Write("robin", "/apart.txt", []byte("apart"))
		if got := get("missed.txt"); got.Body != "missed" || got.Header.Get("Redhen-Stale") != "1" {
			t.Errorf("a partitioned box: %d %v", got.Status, got.Header)
		}
		if got := get("apart.txt", "Redhen-Fresh", "required"); got.Status != http.StatusServiceUnavailable {
			t.Errorf("a partitioned box, asked for a fresh answer: %d", got.Status)
		}

		oak.Spot.Cut(false)
		v.Until("oak is connected again", time.Minute, func() bool {
			got := get("apart.txt")
			if got.Header.Get("Redhen-Stale") == "" && got.Body != "apart" {
				t.Fatalf("an old answer without the mark: %d", got.Status)
			}
			return got.Header.Get("Redhen-Stale") == ""
		})
	})
}

func TestLogOutElsewhere_OffersToRemovePasskeys(t *testing.T) {
	inVillage(t, []string{"anna"}, func(v village, boxes []*appliancetest.Box) {
		t, box := v.t, boxes[0]
		must(t, box.Circle().AddPasskey(t.Context(), circlestate.AddPasskey{
			Account: accountIDAt(t, box, "robin"), Passkey: circlestate.Passkey{ID: make([]byte, 16), PublicKey: []byte{1}},
		}))
		robin := v.logsIn(box, "robin")
		robin.opens("/me").says("passkey")
		robin.posts("/me/elsewhere").says("Your passkeys still work")
		robin.posts("/me/elsewhere", "passkeys", "on").says("Your passkeys are removed")
		if a, err := box.Circle().Account("robin"); err != nil || len(a.Passkeys) != 0 {
			t.Errorf("%d passkeys are left, %v", len(a.Passkeys), err)
		}
	})
}

func TestPurge_LeavesNoTraceWithinADay(t *testing.T) {
	inVillage(t, []string{"anna", "bela"}, func(v village, boxes []*appliancetest.Box) {
		t, mill := v.t, boxes[0]
		const secret = "a small file with a secret in it"
		traces := func() (files []string) {
			synctest.Wait()
			for _, b := range boxes {
				must(t, filepath.WalkDir(b.Dir, func(path string, e fs.DirEntry, err error) error {
					if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(secret)) { // folders have none
						files = append(files, path)
					}
					return err
				}))
			}
			return files
		}
		mill.Write("robin", "/secret.txt", []byte(secret))
		time.Sleep(time.Minute)
		for _, path := range []string{"/dav/robin/secret.txt", "/remote.php/dav/trashbin/robin/trash"} {
			if got := programAt(v.World, mill, "DELETE", path, "", robinsPassword()); got.Status != http.StatusNoContent {
				t.Fatalf("DELETE %s: %d", path, got.Status)
			}
		}
		if len(traces()) == 0 {
			t.Fatal("the search finds nothing to begin with")
		}
		time.Sleep(70 * time.Minute) // the first round; the next ones follow every eight hours
		if files := traces(); len(files) > 0 {
			t.Errorf("the file can be read in %q", files)
		}
		boxes[1].Holds("robin", "/before.txt", []byte("from before"))
	})
}
