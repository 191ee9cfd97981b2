//go:build e2e

package browser

import "strings"

// hatches goes from the eggs that are left to the card for the fridge. The person has photos, and no box.
func (p *phone) hatches(at *house) {
	p.t.Helper()
	p.open(at.URL() + "/")
	p.sees("2 of 3 eggs hatched", "All photos")
	p.look("home-nest")
	p.tap("Connect my phone")
	p.sees("Photos from your phone")
	p.tap("Show the code")
	p.sees("Let the app scan this code")
	_, rest, _ := strings.Cut(p.readCode(), "&password:")
	password, _, _ := strings.Cut(rest, "&")
	p.open(at.URL() + "/")
	p.sees("2 of 3 eggs hatched")
	p.appStores(at.URL()+"/remote.php/webdav/First.txt", "clara", password)
	p.open(at.URL() + "/")
	p.sees("The card for the fridge", "All photos")
	p.look("home-offer")
	p.staysInPlace()
	p.tap("Show the card")
	p.sees("After a fire", "clara", "redhen.local", "Anna Brown", "Ben Carter")
	p.look("fridge")
	p.prints("fridge-paper", 1)
	p.open(at.URL() + "/")
	if p.sees("All photos"); p.shows("The card for the fridge") {
		p.fail("the card is offered again")
	}
}

// staysInPlace has a file arrive while Home is open: it is shown, and photos and focus are left alone.
func (p *phone) staysInPlace() {
	p.t.Helper()
	if p.noJS {
		return
	}
	value[bool](p, `(async () => {
		window.held = document.querySelector(".months li:last-child img");
		held.parentNode.focus();
		const body = new FormData();
		body.append("files", new Blob(["eggs"]), "Shopping.txt");
		return (await fetch("/files/clara?do=upload", { method: "POST", body })).ok;
	})()`)
	p.sees("Changed last", "Shopping.txt")
	if !value[bool](p, "held.isConnected && document.activeElement === held.parentNode") {
		p.t.Error("a photo was made anew, or lost the focus")
	}
}
