//go:build night

package browser

import (
	"strings"
	"testing"
)

// TestTwoCirclesBecomeOne: Anna and her friend have each begun a circle, with the same names for themselves and
// their houses. The friend opens Anna's invite at her own box, and stays logged in through all of it. Then her house burns.
func TestTwoCirclesBecomeOne(t *testing.T) {
	dir := t.TempDir()
	mill, pond := newHouse(t, dir, "mill"), newHouse(t, dir, "pond")
	anna, friend := newPhone(t, "Anna", ""), newPhone(t, "Annabel", "")
	anna.claims(mill)
	friend.open(pond.URL() + "/claim")
	friend.fill("circle", "Duck Pond", "house", "Mill Lane", "person", "Annabel Green", "login", "anna", "password", claras)
	friend.tap("Begin")
	friend.sees("Welcome, Annabel Green")
	friend.open(pond.URL() + "/files")
	friend.sends(drawPictures(t, 3))
	friend.sees("3 files are here")

	anna.showsInvite()
	_, invite, _ := strings.Cut(anna.readCode(), "#")
	friend.open(pond.URL() + "/p#" + invite)
	friend.sees("This box is in a circle already")
	friend.look("marry-taken")
	friend.tap("Make one circle of the two")
	friend.sees("can become one with the circle of your friends")
	friend.look("marry")
	friend.tap("See what would happen")
	friend.sees("Duck Pond joins Riverside", "Annabel Green will log in as anna2", "will be called Mill Lane 2", "In their circle that is Anna Brown")
	friend.look("marry-brief")
	friend.fill("password", claras)
	friend.tap("Ask to join")
	friend.sees("Are they these?")
	friend.look("marry-asking")
	anna.sees("The circle Duck Pond asks to join")
	anna.look("marry-suitor")
	if mine, theirs := anna.words(), friend.words(); mine != theirs || strings.Count(mine, "\n") != 4 {
		t.Errorf("Anna sees\n%s\nand her friend\n%s", mine, theirs)
	}
	anna.tap("Yes, let them come")
	anna.sees("You have said yes")
	friend.sees("Welcome to Riverside", "Yours is anna2 now")
	friend.look("marry-done")
	friend.open(pond.URL() + "/")
	friend.sees("You log in as anna2 now", "Backed up in 2 houses.")
	friend.look("marry-home")

	pond.burn(t)
	friend.logsIn(mill, "anna", claras) // by the name of before
	friend.open(mill.URL() + "/files")
	friend.sees("p01.jpg", "p03.jpg")
}
