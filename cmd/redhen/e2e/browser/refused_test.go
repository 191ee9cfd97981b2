//go:build night

package browser

import (
	"archive/zip"
	"bytes"
	"slices"
	"testing"
	"time"

	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
)

// TestTwoHousesRefuseAndTheThirdBurns: Anna and Ben untick Clara, and Dora's house burns. Clara loses nothing, and all are
// told where her last copy stands. Emil, who wanted one copy only, loses it, and begins anew.
func TestTwoHousesRefuseAndTheThirdBurns(t *testing.T) {
	mill, oak, hill := hostsOfClara(t)
	p := newPhone(t, "somebody", "")
	p.logsIn(oak, "clara", claras)
	p.open(oak.URL() + "/files")
	p.sends(drawPictures(t, 3))
	p.sees("3 files are here")
	p.logsIn(oak, "emil", claras)
	value[bool](p, `fetch("/me/copies", {method: "POST", body: new URLSearchParams({copies: 1})}).then(r => r.ok)`)
	mill.untilSpace(t, "clara", func(s status.Space) bool { return s.Copies == 3 })

	p.logsIn(oak, "ben", bens)
	p.turnsTicks(oak, "Clara", "Emil")
	mill.untilSpace(t, "clara", func(s status.Space) bool { return s.Copies == 2 && len(s.Late) == 0 })
	p.logsIn(mill, "anna", annas)
	p.turnsTicks(mill, "Clara", "Emil")
	p.sees("Your box still keeps the files of Clara")
	mill.untilSpace(t, "emil", func(s status.Space) bool { return slices.Equal(s.Houses, []string{"Hill Farm"}) && len(s.Late) == 0 })
	p.logsIn(oak, "clara", claras)
	p.sees("Backed up in 2 houses.", "The copy at Mill Lane is removed on", "in 30 days", "Download everything")
	p.look("going-home")

	hill.burn(t)
	for _, k := range []struct {
		at              *house
		login, password string
	}{{mill, "anna", annas}, {oak, "ben", bens}} {
		k.at.untilSpace(t, "emil", func(s status.Space) bool { return !s.Known })
		p.logsIn(k.at, k.login, k.password)
		p.looksUntil(k.at.URL()+"/circle/gone?box=Hill%20Farm", "may have the only copy of the files of Emil")
		p.sees("Hill Farm is the only house that is willing to keep the files of Clara")
		p.look("going-gone")
		p.fill("confirm", "Hill Farm", "password", k.password)
		p.tap("It is gone for good")
		p.sees("Is everything safe?")
	}
	p.keepsTheLastCopy(mill, oak)
	p.beginsAnew(oak)
}

// keepsTheLastCopy looks at what Clara and Anna are told after the fire.
func (p *phone) keepsTheLastCopy(mill, oak *house) {
	mill.untilSpace(p.t, "clara", func(s status.Space) bool { return s.Ending && s.Known })
	p.logsIn(oak, "clara", claras)
	p.sees("All yours will be lost on", "No house will keep your files", "in 30 days")
	p.look("going-home-last")
	all := p.fetches(oak, value[string](p, `document.querySelector(".note.call a").pathname`))
	if z, err := zip.NewReader(bytes.NewReader(all), int64(len(all))); err != nil || len(z.File) != 4 || z.File[3].Name != "clara/p03.jpg" {
		p.t.Errorf("everything of Clara: %v, %+v", err, z)
	}
	p.logsIn(mill, "anna", annas)
	p.sees("Your box keeps the last copy of the files of Clara")
	p.look("going-keeper")
	p.tap("My box")
	p.sees("against your word")
	p.look("going-mybox")
	p.open(mill.URL() + "/circle")
	p.sees("The files of Emil: no house has them any more.")
	p.look("going-circle")
}

// beginsAnew has Emil wait for Ben's tick, which also saves Clara's files.
func (p *phone) beginsAnew(oak *house) {
	p.logsIn(oak, "emil", claras)
	p.sees("All yours is lost", "No house has your files any more")
	p.look("going-lost")
	p.tap("Begin anew")
	p.sees("First a house must be willing")
	p.logsIn(oak, "ben", bens)
	p.turnsTicks(oak, "Clara", "Emil")
	p.logsIn(oak, "emil", claras)
	p.tap("Begin anew")
	p.sees("If the old box does come back")
	p.look("going-anew")
	p.tap("Begin anew, empty")
	p.sees("It has begun anew")
	p.open(oak.URL() + "/files")
	p.sees("Nothing is here yet")
	oak.untilSpace(p.t, "clara", func(s status.Space) bool { return s.Copies == 2 && !s.Ending })
}

// hostsOfClara is a circle of three houses, with two people who have no box.
func hostsOfClara(t testing.TB) (mill, oak, hill *house) {
	dir, ctx := t.TempDir(), t.Context()
	mill, oak, hill = newHouse(t, dir, "mill"), newHouse(t, dir, "oak"), newHouse(t, dir, "hill")
	must := func(_ any, err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	join := func(at *house, name string, keeper api.Keeper) {
		ticket, err := mill.InviteBox(ctx, api.BoxInvite{Waived: true})
		must(nil, err)
		must(nil, at.Join(ctx, api.Join{Ticket: ticket.Text, House: name, Box: name, Keeper: keeper}, func(api.Step) {}))
	}
	must(nil, mill.Found(ctx, api.Found{Circle: "Riverside", House: "Mill Lane", Box: "Mill Lane", Keeper: api.Keeper{Login: "anna", FullName: "Anna", Password: annas}}))
	join(oak, "Oak Street", api.Keeper{Login: "ben", FullName: "Ben", Password: bens})
	join(hill, "Hill Farm", api.Keeper{Login: "dora", FullName: "Dora", Password: bens})
	must(mill.AddAccount(ctx, api.NewAccount{Login: "clara", FullName: "Clara", Password: claras}))
	must(mill.AddAccount(ctx, api.NewAccount{Login: "emil", FullName: "Emil", Password: claras}))
	mill.untilSpace(t, "", func(s status.Space) bool { return s.Deciding == 3 })
	return mill, oak, hill
}

// untilSpace waits until a box says something of the space of a name.
func (h *house) untilSpace(t testing.TB, name string, is func(status.Space) bool) {
	t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(300 * time.Millisecond) {
		r, err := h.Status(t.Context())
		s, found := r.Space(name)
		if err == nil && found && is(s) {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("the space of %q: %+v, %v", name, s, err)
		}
	}
}

// turnsTicks ticks or unticks people under "My box".
func (p *phone) turnsTicks(at *house, people ...string) {
	p.t.Helper()
	p.open(at.URL() + "/box")
	for _, name := range people {
		p.tap(name)
	}
	p.tap("Save")
	p.sees("Your box does as you say")
}

// looksUntil opens a page again and again, until it has a text.
func (p *phone) looksUntil(url, text string) {
	p.t.Helper()
	for end := time.Now().Add(patience); !p.shows(text) && time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
		p.open(url)
	}
	p.sees(text)
}
