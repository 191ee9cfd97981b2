//go:build long

package appliancetest_test

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/provision/testtier/testkit"
)

// TestStrandedWrites_AreShownUntilTheOwnerDismissesThem follows a file that does not fit at the
// only friend through the loss of its box and a takeover.
func TestStrandedWrites_AreShownUntilTheOwnerDismissesThem(t *testing.T) {
	withQuotaEnv(t, 2, func(w *appliancetest.Env, boxes []*appliancetest.Box) {
		oak, mill := boxes[0], boxes[1]
		var video []byte
		for i := range byte(16) {
			video = append(video, bytes.Repeat([]byte{i}, 1<<20)...)
		}
		oak.MustWrite("zoe", "/video.bin", video)
		time.Sleep(20 * time.Second)
		oak.LoggedInBrowser("zoe").Get("/circle").WantText("@backlog.full|houses=Mill Lane", "@summary.last.some", "@go.disk.ask").WantNo(`href="/box/disk"`)
		oak.LoggedInBrowser("zoe").Get("/storage").WantText("@storage.backup.waiting", "The other houses")

		oak.Destroy()
		time.Sleep(time.Minute)
		mill.Crash()
		mill.Start()
		time.Sleep(time.Minute)
		mill.LoggedInBrowser("zoe").Get("/").Click("@home.do.lost").WantText("@stranded.text")
		mill.LoggedInBrowser("bert").Get("/circle/takeover").WantText("@backlog.offline.one")
		if err := mill.Circle().TakeOver(context.Background(), []string{"Oak Street"}, "bert", appliancetest.PasswordFor("bert")); err != nil {
			t.Error(err)
		}
		time.Sleep(15 * time.Second)
		mill.LoggedInBrowser("bert").PostForm("/circle/missing").WantText("@stranded.none")

		zoe := mill.LoggedInBrowser("zoe")
		zoe.Get("/circle").WantText("@backlog.removed.one", "@fault.writes-stranded.do").WantHTML(`href="/circle/missing"`)
		zoe.Get("/circle/missing").WantText("@backlog.removed.one").Submit("@stranded.button").WantText("@stranded.done").WantNo("@backlog.removed.one")
	})
}

// A phone shows only the first notice, and approving the request is what saves the missing change.
func TestStrandedWrites_RequestToRejoinComesBeforeTheWarning(t *testing.T) {
	withQuotaEnv(t, 2, func(w *appliancetest.Env, boxes []*appliancetest.Box) {
		oak, mill := boxes[0], boxes[1]
		oak.MustWrite("bert", "/video.bin", appliancetest.RandomBytes(1, 16<<20))
		time.Sleep(20 * time.Second)
		oak.Stop()
		time.Sleep(time.Minute)
		testkit.Must(w.T, mill.Circle().TakeOver(w.T.Context(), []string{"Oak Street"}, "bert", appliancetest.PasswordFor("bert")))
		time.Sleep(15 * time.Second)
		oak.Start()
		time.Sleep(2 * time.Minute)

		home := mill.LoggedInBrowser("bert").Get("/").WantText("@returns.head|box=oak")
		_, afterRequest, _ := strings.Cut(home.Body, `href="/circle/home"`)
		if !pagetest.Contains(afterRequest, "@fault.writes-stranded.lost") {
			w.T.Errorf("the warning does not follow the request: %s", home.Text())
		}
	})
}

// The survivor never learns of this write, so it must not claim that nothing is lost.
func TestTakeover_AdmitsThatWritesOfACutOffBoxAreUnknown(t *testing.T) {
	appliancetest.WithLoneSurvivor(t, testFeatures, func(t *testing.T, _ *appliancetest.Env, mill, oak *appliancetest.Box) {
		mill.Stop()
		oak.Start()
		time.Sleep(time.Minute)
		oak.MustWrite("robin", "/unknown.txt", []byte("only at oak"))
		oak.Destroy()
		mill.Start()
		time.Sleep(time.Minute)
		if err := mill.Circle().TakeOver(t.Context(), []string{"Oak Lane"}, "anna", appliancetest.PasswordFor("anna")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(15 * time.Second)
		for _, user := range []string{"anna", "robin"} {
			mill.LoggedInBrowser(user).Get("/circle").WantText("@fault.last-writes-unknown.lost").WantNo("@lost.nothing")
		}
		if err := mill.Circle().Inherit(t.Context(), nil, "anna", "a new password"); !errors.Is(err, circle.ErrOnlyBox) {
			t.Errorf("inheriting the only box: %v", err)
		}
		testkit.Must(t, mill.Circle().ResetPassword(t.Context(), "anna", "a new password")) // as the refusal advises
	})
}
