//go:build !race || long

package handover_test

import (
	"image"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"redhen/appliance/appliancetest"
)

const cannot = "Since your new password you cannot sign."

// Three keepers, one new password, one more fire.
func TestAHouseIsDeclaredGoneAfterANewPassword(t *testing.T) {
	inCircle(t, 3, func(t *testing.T, w *world) {
		bert, carl := w.logIn("bert", w.mill), w.logIn("carl", w.mill)
		ada := bert.helps("ada").sees(cannot, "go to oak at Oak Street")
		ada.open("/circle/help?who=carl").sees("only when your own word counts again").lacks("Make the link")
		ada.post("/circle/help", "who", "carl", "password", ada.password).lacks("/reset/")
		bert.open("/circle/part?box=hill").sees("Since a new password, ada cannot sign")
		w.hill.Burn()
		time.Sleep(20 * time.Second)

		gone := "/circle/gone?box=hill"
		carl.open(gone).sees("It is your own box", "Who can sign now: bert.").lacks("you are one of them")
		bert.open(gone).sees("you are one of them", "Call ada").sign("It is gone for good", "confirm", "Hill Top").sees("One more keeper")
		bert.open(gone).sees("You have signed.").lacks("Your word is enough")
		ada.open("/").lacks("as soon as you say so")
		ada.open(gone).sees("You cannot sign since your new password").lacks("you are one of them", "Your word is enough")

		// The password alone, which the helper may know, gets no code and no word.
		code := w.oak.Torch().Code()
		ada.tap("Get your word back").sees("go to oak").lacks("Ask for my word")
		ada.post("/keepers/word", "code", code, "password", ada.password).lacks("You have signed")
		ada.at(w.oak).open("/box").sees(cannot).tap("Get your word back").lacks(code)
		for _, path := range []string{"/v1/box", "/v1/keepers/code"} {
			ada.asProgram("GET", path)
			ada.lacks(code)
		}
		ada.open("/keepers/word").sees("open a terminal on the computer").lacks("on its screen")
		ada.sign("Ask for my word", "code", "00000000").sees("That is not the code that “sudo redhen keeper code” shows.")
		ada.sign("Ask for my word", "code", code[:4]+" "+code[4:]).sees("Call carl")

		bert.open("/").lacks("asks to sign again")
		bert.post("/keepers/matter", "which", w.waiting(w.mill), "password", bert.password).sees("another keeper has to confirm it")
		carl.open("/").sees("ada has a new password").tap("Answer").sees("bert helped with it").sign("Yes, it is ada").sees("counts again")

		ada.open("/").lacks(cannot).tap("Answer").sees("Your word is enough.").sign("It is gone for good", "confirm", "Hill Top").sees("hill is out of the circle")
	})
}

func TestOfTwoKeepersTheHelperConfirmsNothing(t *testing.T) {
	inCircle(t, 2, func(t *testing.T, w *world) {
		bert := w.logIn("bert", w.mill)
		bert.open("/circle/help?who=ada").sees("there is no third keeper")
		ada := bert.helps("ada").at(w.oak).open("/").tap("Get your word back").sees("bert helped you", "redhen-reset.txt", "account password ada --reset")
		ada.post("/keepers/word", "password", ada.password).lacks("You have signed")

		// Neither does the helper get out of the record by another password, nor by their own box.
		ada.open("/me").press("Change it", "old-password", ada.password, "password", "yet another one").open("/").sees("bert helped you")
		w.resetAt(w.mill, "ada").sees("bert helped you")
		if code := w.oak.Torch().Code(); code != "" {
			t.Errorf("the box shows %q, which leads nowhere", code)
		}

		ada = w.resetAt(w.oak, "ada").sees("Call bert")
		bert.open("/").tap("Answer").sees("If that was a thief, say no.").press("Say no")
		ada.open("/").tap("Get your word back").lacks("Code of the box").sign("Ask for my word")
		bert.open("/").tap("Answer").sign("Yes, it is ada")
		ada.open("/").lacks(cannot)

		// Both forget: each has to be at their own box.
		ada, bert = w.resetAt(w.oak, "ada"), w.resetAt(w.mill, "bert")
		bert.at(w.oak).open("/").tap("Answer").sees("only at a box of your own").lacks("Yes, it is ada")
		bert.at(w.mill).open("/").tap("Answer").sign("Yes, it is ada").sees("counts again")
		ada.open("/").lacks(cannot).tap("Answer").sign("Yes, it is bert")
		bert.open("/keepers").lacks("cannot sign")

		// Too few are left to give a word back: the keeper of the burnt house signs.
		ada = bert.helps("ada").at(w.oak)
		w.mill.Burn()
		time.Sleep(30 * time.Second)
		ada.open("/circle/takeover").sees("Another keeper has to sign.", "lost: bert.")
		w.logIn("zoe", w.oak).post("/circle/takeover", "house1", "Mill Lane", "password", appliancetest.Password("zoe")).lacks("goes on without")
		bert.at(w.oak).open("/circle/takeover").sees("you sign instead").sign("Go on without", "house1", "Mill Lane").sees("The circle goes on without Mill Lane.")
		ada.open("/keepers/word").sign("Ask for my word", "code", w.oak.Torch().Code()).sees("Your word counts")
	})
}

func TestTheOnlyKeeperNeedsNobody(t *testing.T) {
	inCircle(t, 1, func(t *testing.T, w *world) {
		w.resetAt(w.oak, "ada").lacks(cannot).open("/circle").sees("the word of ada counts again")
	})
}

func TestLinksLeadToNoSecondWord(t *testing.T) {
	inCircle(t, 3, func(t *testing.T, w *world) {
		bert := w.logIn("bert", w.mill)
		ada, carl := bert.helps("ada"), bert.helps("carl") // he is both, and visits their boxes
		ada.at(w.oak).open("/keepers/word").sign("Ask for my word", "code", w.oak.Torch().Code()).sees("have a new password, too")
		carl.at(w.hill).post("/keepers/matter", "which", w.waiting(w.oak), "password", carl.password).sees("You are not asked")
		ada.post("/keepers/hand", "box", string(w.oak.ID()), "taker", "zoe", "password", ada.password).sees("Get your word back first")
		bert.open("/keepers/hand").sign("Hand it on", "taker", "carl").sees("carl cannot sign since a new password")

		// A keeper without a word has a box that sets passwords, but leads to none.
		w.resetAt(w.hill, "ada").sees("cannot tell who helped you")
		bert.open("/keepers").lacks("asks to sign again")
	})
}

func TestWhoseBoxBurntJoinsWithTheNewPassword(t *testing.T) {
	inCircle(t, 3, func(t *testing.T, w *world) {
		ada, bert := w.logIn("ada", w.oak), w.logIn("bert", w.mill)
		carl := ada.helps("carl")
		w.hill.Burn()
		time.Sleep(20 * time.Second)
		carl.open("/keepers/word").sees("Your box burnt or broke?")
		for _, p := range []*person{ada, bert} {
			p.open("/circle/gone?box=hill").sign("It is gone for good", "confirm", "Hill Top")
		}
		carl.open("/").lacks(cannot)

		fresh, who := w.Box("barn", "Barn Way", w.Net.Spot()), appliancetest.PersonOf("carl")
		who.Password = carl.password
		asking := fresh.AskAs(w.oak.Invite(), fresh.Place(), who)
		asking.AwaitPending(w.oak)
		if err := w.oak.Circle().Desk().Approve(t.Context(), fresh.ID()); err != nil {
			t.Fatal(err)
		}
		if err := asking.Answer(); err != nil {
			t.Fatal(err)
		}
		if page := textOf(carl.open("/keepers").page); strings.Count(page, "can sign") != 3 {
			t.Errorf("not all three can sign: %s", page)
		}
	})
}

// screen keeps what it shows.
type screen struct{ last atomic.Pointer[image.RGBA] }

func (*screen) Size() (int, int)             { return 800, 480 }
func (s *screen) Show(img *image.RGBA) error { s.last.Store(img); return nil }

// Rule: the code is on the screen, stays over a restart, and is another for each password.
func TestTheScreenShowsTheCode(t *testing.T) {
	inCircle(t, 3, func(t *testing.T, w *world) {
		bert := w.logIn("bert", w.mill)
		bert.helps("ada")
		code := w.oak.Torch().Code()
		w.oak.Stop()
		w.screen = &screen{}
		w.oak.Start()
		time.Sleep(30 * time.Second)
		before := slices.Clone(w.screen.last.Load().Pix)
		if got := w.oak.Torch().Code(); got != code || len(code) != 8 {
			t.Errorf("got %q, and %q after a restart", code, got)
		}
		bert.helps("ada")
		time.Sleep(time.Second)
		if w.oak.Torch().Opens(code) || slices.Equal(before, w.screen.last.Load().Pix) {
			t.Error("the code or the screen is that of the last password")
		}
	})
}
