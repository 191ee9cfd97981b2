//go:build long

package appliancetest_test

import (
	"bytes"
	"context"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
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
		oak.LoggedInBrowser("zoe").Get("/circle").WantText("@backlog.full|houses=Mill Lane")

		oak.Destroy()
		time.Sleep(time.Minute)
		mill.Crash()
		mill.Start()
		time.Sleep(time.Minute)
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
