//go:build long

package albumsui_test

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

// With four houses, one has no copy of Ada's files: what she shows there is fetched, and is in the album's houses.
func TestBytesThatAreElsewhereComeAlong(t *testing.T) {
	inCircle(t, 4, func(t *testing.T, w *appliancetest.World, at []*house) {
		own, _ := at[0].Circle().Account("ada")
		big := make([]byte, 3<<20)
		rand.NewChaCha8([32]byte{}).Read(big)
		at[0].Write("ada", "/big.bin", big)
		w.AwaitComplete(3, time.Minute)
		i := slices.IndexFunc(at, func(h *house) bool {
			return !slices.ContainsFunc(h.Status().Shards, func(s raftnode.ShardStatus) bool { return s.Shard == own.Space })
		})
		ada := at[i].browser("ada")
		ada.has(ada.get("/albums/show?pick=/big.bin"), "In a new shared folder")
		ada.has(ada.post("/albums/show", "title", "Plans", "listed", "yes", "pick", "/big.bin"), "“Plans” is made", "big.bin")
		name := strings.TrimPrefix(ada.at, "/files/")
		goesOnWithoutItsPage(t, ada, name)
		at[i].Burn()
		if at[(i+1)%4].browser("ada").get("/get/"+name+"/big.bin") != string(big) {
			t.Error("it is not whole")
		}
	})
}

// goesOnWithoutItsPage puts in so many folders that the page does not wait for them.
func goesOnWithoutItsPage(t *testing.T, ada *browser, name string) {
	own, err := ada.Files(t.Context(), "ada")
	for i := 0; i < 60 && err == nil; i++ {
		_, err = own.ArriveFolder(t.Context(), fmt.Sprint("/Years/", 1900+i))
	}
	if err != nil {
		t.Fatal(err)
	}
	ada.has(ada.post("/albums/show", "pick", "/Years", "into", name), "the files are on their way")
	ada.comesTo("/live/files/"+name+"/Years", "1959")
	ada.lacks(ada.get("/albums"), "on their way")
}
