//go:build long

package sharing_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/raftnode"
)

// TestShare_FetchesContentFromOtherHouses uses four houses, so that one house has no copy of Ada's
// files. A file that she shares at that house must be fetched from another house and stored in the
// album's houses.
func TestShare_FetchesContentFromOtherHouses(t *testing.T) {
	runInCircle(t, 4, func(t *testing.T, w *appliancetest.Env, houses []*testHouse) {
		own, _ := houses[0].Circle().Account("ada")
		big := make([]byte, 3<<20)
		rand.NewChaCha8([32]byte{}).Read(big)
		houses[0].MustWrite("ada", "/big.bin", big)
		w.WaitForReplication(3, time.Minute)
		i := slices.IndexFunc(houses, func(h *testHouse) bool {
			return !slices.ContainsFunc(h.NodeStatus().Shards, func(s raftnode.ShardStatus) bool { return s.Shard == own.PersonalSpace })
		})
		ada := houses[i].newBrowser("ada")
		ada.Get("/albums/show?pick=/big.bin").WantHTML("Add to shared folder")
		ada.PostForm("/albums/show", "title", "Plans", "listed", "yes", "pick", "/big.bin").WantHTML("“Plans” created", "big.bin")
		name := strings.TrimPrefix(pathOf(ada), "/files/")
		checkCopyContinuesInBackground(t, ada, name)
		houses[i].Destroy()
		if houses[(i+1)%4].newBrowser("ada").Get("/get/"+name+"/big.bin").Body != string(big) {
			t.Error("it is not whole")
		}
	})
}

// checkCopyContinuesInBackground adds so many folders to a shared folder that the request stops
// waiting, and checks that the copy finishes in the background.
func checkCopyContinuesInBackground(t *testing.T, ada *testBrowser, name string) {
	own, err := ada.OpenUserSpace(t.Context(), "ada")
	for i := 0; i < 60 && err == nil; i++ {
		_, err = own.EnsureFolder(t.Context(), fmt.Sprint("/Years/", 1900+i))
	}
	if err != nil {
		t.Fatal(err)
	}
	ada.PostForm("/albums/show", "pick", "/Years", "into", name).WantHTML("Adding files to")
	ada.pollUntilContains("/live/files/"+name+"/Years", "1959")
	ada.Get("/albums").WantNo("@album.putting")
}
