//go:build night

package browser

import (
	"encoding/json"
	"os"
	"testing"

	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/boxproc"
)

// TestKeepersChange is the story of three keepers and one phone that goes round. Anna forgets her
// password and Clara's house burns: it is declared gone all the same. Then Ben's box goes to Dora,
// and Clara asks for Anna's too early.
func TestKeepersChange(t *testing.T) {
	const annasNew, doras = "a new nest of straw", "dew on the barn door"
	mill, oak, hill := threeKeepers(t)
	p := newPhone(t, "everybody", "")

	p.is("ben", bens, oak)
	p.sees("Backed up in 3 houses.")
	p.open(oak.URL() + "/circle/help?who=anna")
	p.sees("a keeper other than you")
	p.fill("password", bens)
	p.tap("Make the link")
	p.sees("It works once")
	link := p.readCode()
	p.forgets()
	p.open(link)
	p.fill("password", annasNew)
	p.tap("Change it")
	p.sees("Since your new password you cannot sign.", "go to Mill Lane")
	p.look("keepers-home")

	hill.burn(t)
	p.is("ben", bens, oak)
	p.saysGone(oak, bens, "Call Anna Brown")
	p.sees("One more keeper")
	p.is("anna", annasNew, mill)
	p.open(mill.URL() + "/circle/gone?box=Hill+Top")
	p.sees("You cannot sign since your new password")
	p.look("keepers-gone")
	p.tap("Get your word back")
	p.sees("open a terminal on the computer", "sudo redhen keeper code")
	p.look("keepers-word")
	p.tap("Is there another way?")
	p.look("keepers-word-blind")
	p.fill("code", mill.keeperCode(t), "password", annasNew)
	p.tap("Ask for my word")
	p.sees("Call Clara Dale")
	p.answers("clara", claras, oak, "keepers-confirm", "Yes, it is Anna Brown", "counts again")
	p.is("anna", annasNew, mill)
	p.saysGone(mill, annasNew, "Your word is enough.")
	p.sees("is out of the circle")

	p.is("ben", bens, oak)
	invitation := p.invites("Dora")
	p.forgets()
	p.open(invitation)
	p.fill("person", "Dora", "password", doras)
	p.tap("Begin")
	p.sees("Welcome, Dora")
	p.is("ben", bens, oak)
	p.open(oak.URL() + "/box")
	p.tap("Hand it on")
	p.sees("Who keeps it from now on?")
	p.look("keepers-hand")
	value[bool](p, `document.querySelector("[name=taker]").value = "dora", true`)
	p.fill("password", bens)
	p.tap("Hand it on")
	p.sees("Now Dora is asked")
	p.look("keepers")
	p.answers("dora", doras, mill, "keepers-take", "Yes, I keep it", "You keep Oak Street now.")
	p.is("dora", doras, oak)
	p.open(oak.URL() + "/box")
	p.sees("Hand it on")

	p.is("clara", claras, oak)
	p.open(oak.URL() + "/keepers")
	p.tap("After a death")
	p.sees("Has Anna Brown died?")
	p.look("keepers-inherit")
	p.fill("password", claras)
	p.tap("I am the heir")
	p.sees("It waits for Dora.")
	p.answers("dora", doras, oak, "keepers-died", "Yes, that is so", "It comes to pass by itself on")
	p.is("anna", annasNew, mill)
	p.sees("the box stays yours")
	p.look("keepers-alive")
}

// threeKeepers makes a circle by the local doors.
func threeKeepers(t testing.TB) (mill, oak, hill *house) {
	t.Helper()
	dir := t.TempDir()
	mill, oak, hill = newHouse(t, dir, "mill"), newHouse(t, dir, "oak"), newHouse(t, dir, "hill")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	must(mill.Found(t.Context(), api.Found{Circle: "Riverside", House: "Mill Lane", Box: "Mill Lane", Keeper: api.Keeper{Login: "anna", FullName: "Anna Brown", Password: annas}}))
	for h, j := range map[*house]api.Join{
		oak:  {House: "Oak Street", Keeper: api.Keeper{Login: "ben", FullName: "Ben Carter", Password: bens}},
		hill: {House: "Hill Top", Keeper: api.Keeper{Login: "clara", FullName: "Clara Dale", Password: claras}},
	} {
		ticket, err := mill.InviteBox(t.Context(), api.BoxInvite{Waived: true})
		must(err)
		j.Ticket, j.Box = ticket.Text, j.House
		must(h.Join(t.Context(), j, func(api.Step) {}))
	}
	return mill, oak, hill
}

// keeperCode is what somebody reads who asks for it in a terminal at the box.
func (h *house) keeperCode(t testing.TB) string {
	t.Helper()
	var shown api.KeeperCode
	out, err := boxproc.Command(t.Context(), os.Getenv(boxproc.ProgramVariable), h.Dir, "", "keeper", "code")
	if err == nil {
		err = json.Unmarshal(out, &shown)
	}
	if err != nil {
		t.Fatal(err)
	}
	return shown.Code
}

// is hands the phone to somebody, who logs in at a house.
func (p *phone) is(login, password string, at *house) {
	p.t.Helper()
	p.forgets()
	p.open(at.URL() + "/login")
	p.fill("login", login, "password", password)
	p.tap("Log in")
	p.sees("Files")
}

// answers has somebody say yes to the question on their first page.
func (p *phone) answers(login, password string, at *house, page, yes, then string) {
	p.t.Helper()
	p.is(login, password, at)
	p.sees("It waits for your answer.")
	p.tap("Answer")
	p.sees(yes)
	p.look(page)
	p.fill("password", password)
	p.tap(yes)
	p.sees(then)
}

func (p *phone) saysGone(at *house, password, signs string) {
	p.t.Helper()
	p.open(at.URL() + "/circle/gone?box=Hill+Top")
	p.sees(signs)
	p.fill("confirm", "Hill Top", "password", password)
	p.tap("It is gone for good")
}
