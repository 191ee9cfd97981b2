//go:build night

package browser

import "testing"

// twoHouses are Anna's and Ben's, each with a phone that is logged in there and a picture kept in both.
func twoHouses(t testing.TB) (anna, ben *phone, mill, oak *house) {
	anna, ben, mill, oak = annaAndBen(t, false)
	ben.logsIn(oak, "ben", bens)
	ben.open(oak.URL() + "/files")
	ben.sees("Nothing is here yet")
	ben.sends(drawPictures(t, 2))
	ben.sees("2 files are here", "Kept in 2 houses")
	return anna, ben, mill, oak
}

// goesOnAlone begins a circle of its own at a box that is out.
func (p *phone) goesOnAlone(at *house, password string) {
	p.t.Helper()
	p.tap("Go on as a circle of our own")
	p.sees("Nothing is erased.")
	p.look("out-own")
	p.fill("circle", "Oakside", "password", password)
	p.tap("Begin our circle")
	p.sees("Oakside has begun")
	p.look("home-own")
	p.open(at.URL() + "/files")
	p.sends(drawPictures(p.t, 3)[2:])
	p.sees("” is here.")
}

// TestWeQuarrel: Ben goes his own way, with his files, and each side asks its people which one they want.
func TestWeQuarrel(t *testing.T) {
	anna, ben, mill, oak := twoHouses(t)
	ben.open(oak.URL() + "/circle")
	ben.tap("Go separate ways")
	ben.sees("Which boxes go their own way?")
	ben.look("part-which")
	ben.tap("Oak Street")
	ben.tap("See what that means")
	ben.sees("Both sides have everybody’s files.")
	ben.look("part")
	ben.fill("password", bens)
	ben.tap("We go separate ways")
	ben.sees("This box and Riverside go separate ways.")
	ben.look("out")
	ben.goesOnAlone(oak, bens)

	anna.open(mill.URL() + "/")
	anna.sees("This circle has parted from Oak Street.")
	anna.look("home-parted")
	anna.tap("Choose a side")
	anna.sees("Where do you stay?")
	anna.look("side")
	anna.tap("Only here")
	anna.fill("password", annas)
	anna.tap("That is my choice")
	anna.sees("You stay with Mill Lane.")
	anna.logsIn(oak, "anna", annas)
	anna.sees("In 30 days your account and your files are removed on this side.")
	anna.tap("Look, or undo")
	anna.sees("your choice is known")
	anna.look("side-leaves")
	anna.tap("Undo: stay on both sides")
	anna.sees("You stay on both sides.")
}

// TestIWasThrownOut: Anna calls Ben's running box stolen, against the page's advice. He logs in at home all the same.
func TestIWasThrownOut(t *testing.T) {
	anna, ben, mill, oak := twoHouses(t)
	anna.open(mill.URL() + "/circle")
	anna.tap("Gone for good?")
	anna.sees("We go separate ways", "do not call it stolen")
	anna.look("gone-in-reach")
	anna.tap("It was stolen, or somebody")
	anna.fill("confirm", "Oak Street", "password", annas)
	anna.tap("It is gone for good")
	anna.sees("is shut out of the circle")

	ben.logsIn(oak, "ben", bens)
	ben.sees("This box was reported as stolen.")
	ben.look("home-out")
	ben.tap("What now?")
	ben.sees("That was said by Anna Brown", "Take along: Your files")
	ben.look("out-stolen")
	ben.tap("Begin anew")
	ben.sees("Let everybody take their files along first.")
	ben.look("out-anew")
	ben.tap("Back")
	ben.sees("What now?")
	ben.goesOnAlone(oak, bens)
}
