//go:build !race || long

package main

import (
	"os"
	"strings"
	"testing"

	"redhen/provision/bootconfig"
)

// Writing the SD card for a gift box also produces a printable gift card. The card shows the claim
// code with which the recipient takes ownership of the box, and that code matches the hash in the
// box's settings. The card does not contain the ticket (the invitation to join the circle).
func TestGiftCardFile_MatchesBootConfig(t *testing.T) {
	t.Chdir(t.TempDir())
	s := bootconfig.Settings{HouseName: "Oak Street", BoxName: "oak", JoinTicket: "the ticket", WifiNetworks: []bootconfig.WifiNetwork{{SSID: "Attic"}}}
	p, err := newGiftCardFile(&s, "")
	if err != nil {
		t.Fatal(err)
	}
	if err := p.write(); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile("gift-card.html")
	if err != nil || s.ClaimCodeHash != bootconfig.HashClaimCode(p.claimCode) || strings.Contains(string(page), "the ticket") {
		t.Errorf("code %q, hash %q, %v: %s", p.claimCode, s.ClaimCodeHash, err, page)
	}
	for _, want := range []string{p.claimCode, "A box for Oak Street", "Attic", string(s.HotspotPassword)} {
		if want == "" || !strings.Contains(string(page), want) {
			t.Errorf("the card lacks %q", want)
		}
	}
	fresh := bootconfig.Settings{HouseName: "Oak Street", BoxName: "oak", JoinTicket: "the ticket"}
	if _, err := newGiftCardFile(&fresh, ""); err == nil || fresh.ClaimCodeHash != "" {
		t.Errorf("another card took its place: %v", err)
	}
	if again, err := newGiftCardFile(&s, ""); err != nil || again != (giftCardFile{}) {
		t.Errorf("settings that redhen gift made have a code: %+v, %v", again, err)
	}
	if _, err := newGiftCardFile(&bootconfig.Settings{HouseName: "Oak Street"}, "card.html"); err == nil {
		t.Error("a card for a box that is no gift")
	}
}
