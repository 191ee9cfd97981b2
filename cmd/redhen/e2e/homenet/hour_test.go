//go:build e2e

package homenet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"redhen/appliance/frontend/api"
	"redhen/cmd/redhen/e2e/webdriver"
)

// The passwords that people choose.
const (
	annas  = "brown hens at noon"
	bens   = "an oak and a robin"
	claras = "seven warm eggs"
)

// TestEverybodyIsLetIn: whoever begins a circle at redhen.local, joins it with a box of
// their own or gets one as a gift, is greeted, reads by which name they log in, and is
// led into their box at its own name by one press, without typing anything again.
func TestEverybodyIsLetIn(t *testing.T) { letIn(t, webdriver.Chromium, webdriver.Config{}) }

// TestEveryBrowserLetsIn is the same in the other browsers, and without scripts.
func TestEveryBrowserLetsIn(t *testing.T) {
	t.Run("Firefox", func(t *testing.T) { letIn(t, webdriver.Firefox, webdriver.Config{}) })
	t.Run("WebKit", func(t *testing.T) { letIn(t, webdriver.WebKit, webdriver.Config{}) })
	t.Run("without scripts", func(t *testing.T) { letIn(t, webdriver.Firefox, webdriver.Config{Plain: true}) })
}

func letIn(t *testing.T, k webdriver.Kind, cfg webdriver.Config) {
	s := New(t)
	mill, oak, hill := s.Home(), s.Home(), s.Home()
	first := mill.box("mill")
	anna := mill.person(k, "anna", cfg)
	anna.claims()
	oak.box("oak")
	ben := oak.person(k, "ben", cfg)
	ben.joins(first.invite())
	ben.isCalm("Backed up in 2 houses.")
	code := hill.gift(first)
	hill.person(k, "clara", cfg).receives(code)
	anna.sendsPhotos("mill-lane.local")
	// At another house they are who they are.
	guest := oak.person(k, "guest", cfg)
	guest.logsIn("anna.brown", annas, "oak-street.local")
	invitation, err := first.InviteAccount(t.Context(), api.PersonInvite{FullName: "Dora Egg"})
	if err != nil {
		t.Fatal(err)
	}
	oak.person(k, "dora", cfg).accepts(invitation.Code, "oak-street.local")
}

// invite is the link that brings a friend's box into the circle of this one.
func (b *box) invite() string {
	t := b.home.street.t
	t.Helper()
	ticket, err := b.InviteBox(t.Context(), api.BoxInvite{Waived: true})
	if err != nil {
		t.Fatal(err)
	}
	return ticket.Link
}

// gift starts a box at this home that another one made for it; it returns the code of the
// card that came with it.
func (h *Home) gift(from *box) string {
	t := h.street.t
	t.Helper()
	g, err := from.Gift(t.Context(), api.GiftOrder{House: "Hill Farm", Box: "Hill Farm", Keeper: "clara", Waived: true})
	if err != nil {
		t.Fatal(err)
	}
	card := t.TempDir()
	if err := os.WriteFile(filepath.Join(card, "redhen.toml"), []byte(g.Seed), 0o600); err != nil {
		t.Fatal(err)
	}
	h.box("hill", "--boot", card)
	return g.Code
}

// claims begins a circle at the fresh box of this home.
func (p *person) claims() {
	p.t.Helper()
	p.opens("http://redhen.local/")
	p.sees("belongs to nobody yet")
	p.looks("fresh")
	p.taps("Begin a circle of my own")
	p.sees("Where are we?")
	p.looks("claim")
	p.fills("circle", "Riverside", "house", "Mill Lane", "person", "Anna Brown", "password", annas)
	p.taps("Begin")
	p.isLetIn("Anna Brown", "anna.brown", "mill-lane.local")
}

// joins has the fresh box of this home join a friend's circle.
func (p *person) joins(link string) {
	p.t.Helper()
	p.opens(link)
	p.sees("Who are you?")
	if p.plain { // only a script sees what stands behind the #
		p.fills("ticket", link)
	} else {
		p.sees("Your friend’s box answers. It belongs to Riverside, with these houses: Mill Lane.")
	}
	p.looks("join")
	p.fills("house", "Oak Street", "person", "Ben Carter", "login", "ben", "password", bens)
	p.taps("Ask to join")
	p.isLetIn("Ben Carter", "ben", "oak-street.local")
}

// receives takes over the box that was a gift.
func (p *person) receives(code string) {
	p.t.Helper()
	p.until("be asked who they are", func() bool { // the box is on its way into the circle
		p.opens("http://redhen.local/")
		_, err := p.Find("//main//*[@name='code']")
		return err == nil
	})
	p.looks("gift")
	p.fills("code", code, "person", "Clara Dean", "login", "clara", "password", claras)
	p.taps("Take it over")
	p.isLetIn("Clara Dean", "clara", "hill-farm.local")
}

// isLetIn: a person who just got an account is greeted, and goes in.
func (p *person) isLetIn(name, login, host string) {
	p.t.Helper()
	p.sees("Welcome, "+name, login, host)
	p.looks("greets-" + login)
	p.goesIn(host)
	p.looks("home-" + login)
}

// isCalm: Home says this, and nothing of copies that are too young to count.
func (p *person) isCalm(line string) {
	p.t.Helper()
	p.sees(line)
	if strings.Contains(p.text(), "do not count fully") {
		p.fail("is worried about fresh copies")
	}
}

func (p *person) goesIn(host string) {
	p.t.Helper()
	p.taps("Go in")
	p.isAt(host)
	p.sees("Three eggs to hatch", "Add photos")
}

// logsIn finds the box of the house where this person is, and logs in there.
func (p *person) logsIn(login, password, host string) {
	p.t.Helper()
	p.opens("http://redhen.local/")
	p.sees("The box of this house")
	p.looks("house-" + login)
	p.taps("Open it")
	p.isAt(host)
	p.fills("login", login, "password", password)
	p.looks("login-" + login)
	p.taps("Log in")
	p.sees("Backed up in", "Add photos")
}

// accepts opens an invitation at the box of the house where this person is, whoever made it.
func (p *person) accepts(code, host string) {
	p.t.Helper()
	p.opens("http://redhen.local/welcome/" + code)
	p.sees("Welcome to Riverside")
	p.looks("invited")
	p.fills("password", "twelve speckled eggs")
	p.taps("Begin")
	p.isAt(host)
	p.sees("Welcome, Dora Egg", "dora.egg")
	p.looks("home-invited")
}

// sendsPhotos chooses two that have one name, as phones give them: both arrive.
func (p *person) sendsPhotos(host string) {
	p.t.Helper()
	var paths []string
	for _, content := range []string{"a hen", "an egg"} {
		path := filepath.Join(p.t.TempDir(), "image.jpg")
		p.try("take a photo", os.WriteFile(path, []byte(content), 0o600))
		paths = append(paths, path)
	}
	p.opens("http://" + host + "/files")
	p.sees("Nothing is here yet")
	field, err := p.Find("//main//*[@name='files']")
	p.try("find where files are chosen", err)
	p.try("choose photos", field.Choose(paths...))
	if p.plain {
		p.taps("Upload")
	}
	p.sees("2 files are here.", "image.jpg", "image (2).jpg")
	p.looks("photos")
}
