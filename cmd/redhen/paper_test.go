//go:build !race || long

package main

import (
	"os"
	"strings"
	"testing"

	"redhen/provision/seed"
)

// Who flashes a gift gets the card for it: its code is the one that the box knows, and the
// ticket is not on it.
func TestAGiftThatIsFlashedHasItsCard(t *testing.T) {
	t.Chdir(t.TempDir())
	s := seed.Seed{House: "Oak Street", Box: "oak", Ticket: "the ticket", Wifi: []seed.Wifi{{SSID: "Attic"}}}
	p, err := newPaper(&s, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := p.write(); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("gift-card.html")
	if err != nil || s.ClaimHash != seed.HashClaim(p.code) || strings.Contains(string(page), "the ticket") {
		t.Errorf("code %q, hash %q, %v: %s", p.code, s.ClaimHash, err, page)
	}
	for _, want := range []string{p.code, "A box for Oak Street", "Attic", string(s.Setup)} {
		if want == "" || !strings.Contains(string(page), want) {
			t.Errorf("the card lacks %q", want)
		}
	}
	fresh := seed.Seed{House: "Oak Street", Box: "oak", Ticket: "the ticket"}
	if _, err := newPaper(&fresh, ""); err == nil || fresh.ClaimHash != "" {
		t.Errorf("another card took its place: %v", err)
	}
	if again, err := newPaper(&s, ""); err != nil || again != (paper{}) {
		t.Errorf("settings that redhen gift made have a code: %+v, %v", again, err)
	}
	if _, err := newPaper(&seed.Seed{House: "Oak Street"}, "card.html"); err == nil {
		t.Error("a card for a box that is no gift")
	}
}
