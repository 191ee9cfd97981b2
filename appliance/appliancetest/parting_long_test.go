//go:build long

package appliancetest_test

import (
	"slices"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
	"redhen/raftnode/fsm/circlestate"
)

// startsAgain waits until a box has ended to move into another circle, and starts it, as its program does.
func (v village) startsAgain(b *appliancetest.Box) {
	v.t.Helper()
	v.Until(b.Name+" moves", time.Minute, func() bool { return len(b.Log.Lines("moves to another circle")) > 0 })
	time.Sleep(time.Second)
	b.Stop()
	b.Start()
}

// Four houses become two circles of two. Both go on with everybody's files, each under a new secret, and
// although their boxes are in reach of each other, only what a person chooses goes across.
func TestFourHousesGoSeparateWays(t *testing.T) {
	inVillage(t, []string{"anna", "bela", "cleo", "dora"}, func(v village, boxes []*appliancetest.Box) {
		t, mill, oak, elm, ash := v.t, boxes[0], boxes[1], boxes[2], boxes[3]
		if err := vaultOf(t, elm).Put(t.Context(), "domain/test", []byte("the token")); err != nil {
			t.Fatal(err)
		}
		secret := keysOfSecrets(t, elm)
		anna, bela := v.logsIn(mill, "anna"), v.logsIn(oak, "bela")
		anna.opens("/circle/part").says("Which boxes go their own way?")
		v.awaits(anna, "/circle/part?box=mill&box=oak", "Both sides have everybody’s files.")
		anna.signs("/circle/part", "anna", "box", "mill", "box", "oak").says("One more keeper")
		v.awaits(bela, "/", "Separate ways for Mill Lane and Oak Lane?")
		bela.signs("/circle/part", "bela", "box", "oak", "box", "mill").says("This box and Henhouse go separate ways.", "Go on as a circle of our own")

		v.awaits(anna, "/", "This box and Henhouse go separate ways.")
		mill.Write("robin", "/between.txt", []byte("while it is out"))
		anna.opens("/files/anna").says("This box is on its own. What you add here stays in this house only.")
		anna.signs("/box/out/own", "anna", "circle", "Bantams", "with", string(oak.ID())).says("Bantams has begun")
		v.startsAgain(oak)
		v.keeps(oak, "/went.txt", 2)
		v.keeps(ash, "/stayed.txt", 2)
		oak.Shows("robin", "/between.txt", []byte("while it is out"), time.Minute)
		for _, b := range boxes {
			b.Shows("robin", "/before.txt", []byte("from before"), time.Minute)
			v.Until("a new secret at "+b.Name, 2*time.Minute, func() bool { now := keysOfSecrets(t, b); return len(now) == 1 && !slices.Equal(now, secret) })
			if _, err := vaultOf(t, b).Get("domain/test"); (err == nil) != (b == elm || b == ash) {
				t.Errorf("the token at %s: %v", b.Name, err)
			}
		}
		v.logsIn(mill, "anna").opens("/").says("This circle has parted from Ash Lane and Elm Lane.")

		v.logsIn(elm, "cleo").opens("/circle").says("parted as friends", "Become one again")

		here, there := v.logsIn(oak, "robin"), v.logsIn(elm, "robin")
		here.posts("/me/side", "stay", "2", "password", "not the password").says("That is not your password")
		here.signs("/me/side", "robin", "stay", "2").says("You stay with Mill Lane and Oak Lane.")
		v.awaits(there, "/", "In 30 days your account and your files are removed on this side.")
		there.posts("/me/side", "stay", "1").says("You stay on both sides.")
		v.Until("the other side hears of it", time.Minute, func() bool { return sideOf(t, mill, "robin").Stay == circlestate.OnBoth })

		if _, err := mill.TryRead(t.Context(), "robin", "/stayed.txt"); err == nil || len(elm.Home().Returns()) > 0 || elm.Circle().Roster().Circle() == oak.Circle().Roster().Circle() {
			t.Error("the two sides find together")
		}
		if _, err := elm.TryRead(t.Context(), "robin", "/went.txt"); err == nil {
			t.Error("what was written after the parting went across")
		}
	})
}

func sideOf(t *testing.T, b *appliancetest.Box, login string) (s circlestate.Side) {
	err := b.Node().Directory(func(v circlestate.View) error {
		a, _ := v.AccountByName(login)
		s, _ = v.Side(a.ID)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}
