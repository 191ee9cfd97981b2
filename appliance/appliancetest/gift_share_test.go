//go:build long

package appliancetest_test

import (
	"net/http"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/circle"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/appliance/health/facts"
	"redhen/provision/testtier/testkit"
)

// TestGift_ReservesShareForRecipient gives away a box with room for 20 photos. The giver's library
// outgrows that box before the recipient has claimed it.
func TestGift_ReservesShareForRecipient(t *testing.T) {
	withQuotaEnv(t, 2, func(w *appliancetest.Env, boxes []*appliancetest.Box) {
		t, oak := w.T, boxes[0]
		ada := oak.LoggedInBrowser("ada")
		ada.Get("/invite/box").WantText("@quota.disk.small|disk=32 GB")
		ada.Get("/invite/gift").WantText("@gift.share.disk|disk=32 GB").WantHTML(`value="50" checked`)
		ada.PostForm("/invite/gift", "invitee", "Eve", "house", "Quay", "reserve", "95").WantText("@required.reserve")
		download := ada.PostForm("/invite/gift", "invitee", "Eve", "house", "Quay", "reserve", "25").WantText("@quota.disk.small")
		ada.Get(download.FinalPath + "/redhen.toml").WantHTML(`keeper_share = "25"`)

		p, err := oak.Circle().PrepareGift(circle.GiftOptions{Location: circle.BoxLocation{HouseName: "Gift House", BoxName: "gift"}, RecipientLogin: "gil", IsPreApproved: true})
		testkit.Must(t, err)
		p.FirstBootSettings.GiftHints.KeeperShare = 0 // as a giver of an earlier release writes it
		gift := w.StartBoxFromSDCard(p.FirstBootSettings, w.Net.AddMachine())
		w.WaitUntil("the gift has joined", time.Minute, func() bool { return gift.BoxInfo().IsClaimed })
		gift.Stop()
		gift.FreeSpace = func() (int64, error) {
			return facts.DiskReserveBytes + 20*photoBytes + 1000 - storedChunkBytes(gift), nil
		}
		gift.Start()
		gift.KeeperLogin = "ada"
		w.WaitForReplication(3, 5*time.Minute)
		addPhotos(oak, "ada", 0, 16)
		mustStorePhotos(t, gift, 10)
		ada.Get("/circle").WantText("@fault.copies-no-room.do.given")

		testkit.Must(t, gift.Circle().ClaimGift(t.Context(), appliancetest.UserFor("gil")))
		gift.Appliance.Core().FirstBoot.ClearClaimCode()
		gift.KeeperLogin = "gil"
		time.Sleep(20 * time.Second)
		addPhotos(gift, "gil", 100, 106)
		mustStorePhotos(t, gift, 16)

		gil := gift.LoggedInBrowser("gil")
		save := func(share string) pagetest.Response {
			return gil.PostForm("/box", "reserve", share, "hold", "ada", "hold", "bert", "hold", "zoe")
		}
		gil.Get("/box").WantHTML(`name="reserve" type="text" value="50"`)
		save("half").WantStatus(http.StatusUnprocessableEntity).WantText("@required.reserve")
		gift.LoggedInBrowser("ada").PostForm("/box", "reserve", "10")
		if n := gift.Circle().KeeperShare(); n != 50 || oak.Circle().KeeperShare() != 10 {
			t.Errorf("the gift reserves %d%%, and the giver's box %d%%", n, oak.Circle().KeeperShare())
		}
		save("35\u00a0%").WantText("@box.done")
		time.Sleep(time.Minute)
		mustStorePhotos(t, gift, 18) // the last tenth stays free

		addPhotos(gift, "gil", 106, 107)
		w.WaitUntil("the giver's third copy has given way", 2*time.Minute, func() bool { return storedChunkBytes(gift) == 7*photoBytes })
		gift.WaitForFile("ada", "/photo3", appliancetest.RandomBytes(3, photoBytes), time.Minute)
	})
}
