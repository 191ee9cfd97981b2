//go:build night

package browser

import "testing"

// TestSayingHowToBeTold: Anna finds the page, gives her address, reads why a mailbox does not work, and gets a password for the figures.
func TestSayingHowToBeTold(t *testing.T) {
	mill, p := newHouse(t, t.TempDir(), "mill"), newPhone(t, "Anna", "")
	p.claims(mill)
	p.open(mill.URL() + "/me")
	p.tap("How I am told")
	p.sees("one when it is over")
	p.look("tell")
	p.fill("mail", "anna at example.org")
	p.tap("Tell me there")
	p.sees("This is no mail address")
	p.fill("mail", "anna@example.org")
	p.tap("Tell me there")
	p.sees("Your address is kept.", "cannot send mail yet")
	p.fill("mail-from", "box@example.org", "mail-server", "smtps://"+mill.HTTP, "mail-password", "corn")
	p.tap("Try it, and keep it")
	p.sees("The mail server does not answer.", "Nothing was changed.")
	p.look("tell-server")
	p.tap("Make a password for the figures")
	p.sees("shown only this once", "/metrics")
	p.look("tell-figures")
}
