package appliancetest_test

import (
	"bytes"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/system/restore"
	"redhen/provision/testtier"
	"redhen/raftnode/fsm/circlestate"
)

func TestFingerprint_ChangesWhenHistoryMayBeLost(t *testing.T) {
	testtier.LongOnly(t)
	t.Run("takeover", func(t *testing.T) {
		appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bela", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
			t, mill, oak, elm := v.T, boxes[0], boxes[1], boxes[2]
			time.Sleep(10*time.Minute + 30*time.Second)
			mill.Stop()
			since := "after " + time.Now().Format("15:04")
			time.Sleep(10 * time.Minute)
			oak.MustWrite("robin", "/newer.txt", []byte("mill never gets this"))
			before := appliancetest.FetchDataFingerprint(t, oak)
			if other := appliancetest.FetchDataFingerprint(t, elm); other != before {
				t.Errorf("two houses differ: %s, %s", before, other)
			}
			oak.Destroy()
			elm.Destroy()
			mill.Start()
			time.Sleep(10 * time.Minute)
			mill.LoggedInBrowser("anna").Get("/circle/takeover").WantText("anything saved in the other houses " + since)
			must(t, mill.Circle().TakeOver(t.Context(), []string{"Oak Lane", "Elm Lane"}, "anna", appliancetest.PasswordFor("anna")))
			if appliancetest.FetchDataFingerprint(t, mill) == before {
				t.Error("the fingerprint is the same after the takeover")
			}
			v.WaitUntil("the event log names the gap", 5*time.Minute, func() bool { return strings.Contains(eventLogFor(t, mill, "robin"), since+" may be missing") })
		})
	})
	t.Run("one box", func(t *testing.T) {
		appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
			t, box := v.T, boxes[0]
			for _, step := range []struct {
				name         string
				whileStopped func()
				changes      bool
			}{
				{"a restart", func() { time.Sleep(time.Hour) }, false},
				{"a copied state directory", func() {
					must(t, os.Rename(box.StateDir, box.StateDir+".old"))
					must(t, os.CopyFS(box.StateDir, os.DirFS(box.StateDir+".old")))
				}, true},
				{"an old disk image", func() { time.Sleep(restore.DowntimeThreshold + time.Minute) }, true},
				{"the keeper's word", func() { must(t, restore.MarkRestoredOffline(box.StateDir)) }, true},
				{"another restart", func() {}, false},
			} {
				before := appliancetest.FetchDataFingerprint(t, box)
				box.Stop()
				step.whileStopped()
				box.Start()
				after := appliancetest.FetchDataFingerprint(t, box)
				if time.Sleep(2 * time.Minute); (after != before) != step.changes || appliancetest.FetchDataFingerprint(t, box) != after {
					t.Errorf("%s: %s, then %s, then %s", step.name, before, after, appliancetest.FetchDataFingerprint(t, box))
				}
			}
		})
	})
}

func TestDAV_WaitsForTheBoxToCatchUp(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bela", "cleo"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill, oak := v.T, boxes[0], boxes[1]
		get := func(name string, header ...string) pagetest.Response {
			return oak.NewBrowser().Do("GET", "/dav/robin/"+name, nil, append(header, "Authorization", appliancetest.RobinBasicAuth())...)
		}
		oak.Stop()
		time.Sleep(10 * time.Second)
		mill.MustWrite("robin", "/missed.txt", []byte("missed"))
		oak.Start()
		if got := get("missed.txt"); got.Body != "missed" || got.Header.Get("Redhen-Stale") != "" {
			t.Errorf("right after a start: %d %v", got.StatusCode, got.Header)
		}

		oak.Machine.SetUnplugged(true)
		time.Sleep(20 * time.Second)
		mill.MustWrite("robin", "/apart.txt", []byte("apart"))
		if got := get("missed.txt"); got.Body != "missed" || got.Header.Get("Redhen-Stale") != "1" {
			t.Errorf("a partitioned box: %d %v", got.StatusCode, got.Header)
		}
		get("apart.txt", "Redhen-Fresh", "required").WantStatus(http.StatusServiceUnavailable)

		oak.Machine.SetUnplugged(false)
		v.WaitUntil("oak is connected again", time.Minute, func() bool {
			got := get("apart.txt")
			if got.Header.Get("Redhen-Stale") == "" && got.Body != "apart" {
				t.Fatalf("an old answer without the mark: %d", got.StatusCode)
			}
			return got.Header.Get("Redhen-Stale") == ""
		})
	})
}

func TestLogOutElsewhere_OffersToRemovePasskeys(t *testing.T) {
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, box := v.T, boxes[0]
		must(t, box.Circle().AddPasskey(t.Context(), circlestate.AddPasskey{
			Account: appliancetest.MustAccountID(t, box, "robin"), Passkey: circlestate.Passkey{ID: make([]byte, 16), PublicKey: []byte{1}},
		}))
		robin := box.LoggedInBrowser("robin")
		robin.Get("/me").WantText("passkey")
		robin.PostForm("/me/elsewhere").WantText("@me.elsewhere.passkeys.left")
		robin.PostForm("/me/elsewhere", "passkeys", "on").WantText("Passkeys removed")
		if a, err := box.Circle().Account("robin"); err != nil || len(a.Passkeys) != 0 {
			t.Errorf("%d passkeys are left, %v", len(a.Passkeys), err)
		}
	})
}

func TestPurge_LeavesNoTraceWithinADay(t *testing.T) {
	testtier.LongOnly(t)
	appliancetest.WithWebCircle(t, testFeatures, []string{"anna", "bela"}, func(v appliancetest.WebCircle, boxes []*appliancetest.Box) {
		t, mill := v.T, boxes[0]
		const secret = "a small file with a secret in it"
		filesWithSecret := func() (files []string) {
			synctest.Wait()
			for _, b := range boxes {
				must(t, filepath.WalkDir(b.StateDir, func(path string, e fs.DirEntry, err error) error {
					if content, _ := os.ReadFile(path); bytes.Contains(content, []byte(secret)) { // reading a directory yields no content
						files = append(files, path)
					}
					return err
				}))
			}
			return files
		}
		mill.MustWrite("robin", "/secret.txt", []byte(secret))
		time.Sleep(time.Minute)
		robin := mill.LoggedInBrowser("robin")
		robin.PostForm("/files/robin/secret.txt?do=remove")
		robin.Get("/removed/robin/all").Submit("@delete-permanently.button", "password", appliancetest.PasswordFor("robin")).WantText("@removed.empty")
		if len(filesWithSecret()) == 0 {
			t.Fatal("the search finds nothing to begin with")
		}
		time.Sleep(70 * time.Minute) // waits for the first purge of deleted data; later ones run every eight hours
		if files := filesWithSecret(); len(files) > 0 {
			t.Errorf("the file can be read in %q", files)
		}
		boxes[1].MustHaveFile("robin", "/before.txt", []byte("from before"))
	})
}
