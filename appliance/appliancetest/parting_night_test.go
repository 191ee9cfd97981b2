//go:build night

package appliancetest_test

import (
	"strings"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/appliance/health/status"
)

// Of two houses one lets the other go. Files that only one has are copied first; the other box begins anew.
func TestOneOfTwoHousesIsLetGo(t *testing.T) {
	inVillage(t, []string{"anna", "bela"}, func(v village, boxes []*appliancetest.Box) {
		mill, oak := boxes[0], boxes[1]
		anna, bela := v.logsIn(mill, "anna"), v.logsIn(oak, "bela")
		oak.Write("bela", "/only.txt", []byte("at oak"))
		if err := oak.Circle().SetCopies(v.t.Context(), "bela", 1); err != nil {
			v.t.Fatal(err)
		}
		v.awaits(anna, "/circle/part?box=oak", "Only at Oak Lane: the files of The person bela.")
		anna.signs("/circle/part", "anna", "box", "oak").says("Some files are on one side only. Nothing was changed.")
		account, err := mill.Circle().Account("bela")
		if err != nil {
			v.t.Fatal(err)
		}
		anna.posts("/circle/part/copy", "box", "oak", "person", string(account.ID))
		v.awaits(anna, "/circle/part?box=oak", "Both sides have everybody’s files.")
		anna.signs("/circle/part", "anna", "box", "oak").says("This circle has parted from Oak Lane.")
		v.keeps(mill, "/alone.txt", 1)
		mill.Shows("bela", "/only.txt", []byte("at oak"), time.Minute)

		v.awaits(bela, "/box/out", "That was said by The person anna")
		if text := bela.signs("/box/out/anew", "bela", "box-name", "mill").says("Nothing was changed").text(); strings.Contains(text, "would be lost") {
			v.t.Errorf("the other house has everything, but: %s", text)
		}
		bela.signs("/box/out/anew", "bela", "box-name", "oak").says("The box begins again.")
		oak.Stop()
		oak.Start()
		oak.Join(mill, "bela")
	})
}

// One of two houses calls the other stolen while it runs, and goes on deciding.
func TestOneOfTwoHousesIsCalledStolen(t *testing.T) {
	inVillage(t, []string{"anna", "bela"}, func(v village, boxes []*appliancetest.Box) {
		v.logsIn(boxes[0], "anna").signs("/circle/gone", "anna", "box", "oak", "fate", "stolen", "confirm", "Oak Lane").says("shut out")
		v.keeps(boxes[0], "/alone.txt", 1)
		v.logsIn(boxes[1], "bela").opens("/").says("This box was reported as stolen.")
	})
}

// Two houses are let go while one of them is off. It hears of it later, and goes with the other by its keeper's word.
// Somebody whose files stay behind reads where they are.
func TestHousesThatAreLetGoFindTogether(t *testing.T) {
	inVillage(t, []string{"anna", "bela", "cleo", "dora"}, func(v village, boxes []*appliancetest.Box) {
		mill, oak, elm, ash := boxes[0], boxes[1], boxes[2], boxes[3]
		if err := mill.Circle().SetCopies(v.t.Context(), "anna", 1); err != nil {
			v.t.Fatal(err)
		}
		anna := v.logsIn(mill, "anna")
		v.awaits(anna, "/circle/part?box=elm&box=ash", "Only at Mill Lane and Oak Lane: the files of The person anna.")
		time.Sleep(20 * time.Second)
		ashID := ash.ID()
		ash.Stop()
		anna.signs("/circle/part", "anna", "box", "elm", "box", "ash", "anyway", "yes").says("One more keeper")
		anna.posts("/circle/part/withdraw", "box", "elm", "box", "ash").says("Your word is taken back.")
		anna.signs("/circle/part", "anna", "box", "elm", "box", "ash", "anyway", "yes").says("One more keeper")
		time.Sleep(time.Second)
		v.logsIn(oak, "bela").signs("/circle/part", "bela", "box", "elm", "box", "ash", "anyway", "yes").says("This circle has parted from Ash Lane and Elm Lane.")

		cleo := v.logsIn(elm, "cleo")
		v.awaits(cleo, "/box/out/own", "The files of The person anna are not on this side.")
		cleo.signs("/box/out/own", "cleo", "circle", "Bantams", "with", string(ashID)).says("Ash Lane is not in reach.")
		ash.Start()
		dora := v.logsIn(ash, "dora")
		v.awaits(dora, "/", "This box and Henhouse go separate ways.")
		time.Sleep(10 * time.Second)
		cleo.signs("/box/out/own", "cleo", "circle", "Bantams", "with", string(ash.ID())).says("Bantams has begun")
		v.awaits(dora, "/box/out", "Go on with Bantams")
		dora.signs("/box/out/own", "dora", "circle", "Bantams", "with", string(elm.ID())).says("This box goes on in Bantams.")
		v.startsAgain(ash)
		v.keeps(ash, "/went.txt", 2)
		v.keeps(mill, "/stayed.txt", 2)
		ash.Shows("robin", "/before.txt", []byte("from before"), time.Minute)

		time.Sleep(time.Minute)
		visiting := v.logsIn(ash, "anna")
		for _, seen := range []read{visiting.opens("/").says("Your files are not on this side, but at Mill Lane and Oak Lane."), dora.opens("/circle")} {
			if text := seen.text(); strings.Contains(text, "yours is lost") || strings.Contains(text, "They are lost") {
				v.t.Errorf("what stayed with the others is called lost: %s", text)
			}
		}
		if r, err := ash.Watch().Report(v.t.Context()); err != nil || r.Safe != status.Yes {
			v.t.Errorf("the new circle says %q, %v", r.Sentence, err)
		}
		visiting.opens("/").says("Nothing can be shown here: your files are on the other side.")
		visiting.opens("/files/anna").says("These files stayed with the other side", "Nothing is lost")
		v.logsIn(mill, "anna").opens("/").says("Your files are on this side only")
		visiting.opens("/lost/anna").says("They stayed with Mill Lane and Oak Lane")
		visiting.posts("/lost/anna").says("It has begun anew")
		ash.Write("anna", "/new.txt", []byte("on this side, too"))
	})
}
