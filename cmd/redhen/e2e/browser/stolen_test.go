//go:build night

package browser

import "testing"

// TestShuttingOutLeadsToTheSecondStep: Anna shuts a phone out, logs out everywhere else, and stays logged in.
func TestShuttingOutLeadsToTheSecondStep(t *testing.T) {
	mill, p := newHouse(t, t.TempDir(), "mill"), newPhone(t, "Anna", "")
	p.claims(mill)
	p.open(mill.URL() + "/connect")
	p.tap("Show the code")
	p.sees("Is this the phone itself?")
	p.look("connect-code")
	p.open(mill.URL() + "/me")
	p.tap("Shut out")
	p.sees("is shut out.", "one step is left")
	p.look("me-shut-out")
	p.tap("Log out everywhere else")
	p.sees("If a lost phone has your password saved", "You log in as")
}
