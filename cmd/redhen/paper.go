package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"redhen/appliance/circle/giftcard"
	"redhen/appliance/frontend/api"
	"redhen/appliance/i18n"
	"redhen/provision/seed"
)

// paper is the gift card that goes with a card for a box; zero where none is needed.
type paper struct{ file, page, code string }

// newPaper makes the gift card of a box that joins by itself, and puts the hash of its code
// into the seed. Without a file to write to it makes none where somebody has a code already.
func newPaper(s *seed.Seed, file string) (p paper, err error) {
	gift := s.Ticket != "" && s.House != "" && s.Box != ""
	switch {
	case !gift && file != "":
		return p, &usageError{errors.New("--card: only a box with a ticket, a house and a name is a gift")}
	case !gift, s.ClaimHash != "" && file == "":
		return p, nil
	case file == "":
		file = "gift-card.html"
	}
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return p, &usageError{fmt.Errorf("%s is there already: name a file that is not, with --card", file)}
	}
	if s.Setup == "" {
		s.Setup = seed.NewSetup()
	}
	code := seed.NewClaim()
	s.ClaimHash = seed.HashClaim(code)
	card := giftcard.Card{House: s.House, Circle: s.Circle, Code: code, Setup: s.SetupName(), SetupPassword: string(s.Setup)}
	if len(s.Wifi) > 0 {
		card.Wifi = s.Wifi[0].SSID
	}
	page, err := giftcard.HTML(card, i18n.English())
	return paper{file, string(page), code}, err
}

// write writes the page, before the box's card is written: without its code nobody gets in.
func (p paper) write() error {
	if err := writeNew(p.file, p.page); err != nil {
		return &api.Error{Code: "no-file", Sentence: fmt.Sprintf("The gift card could not be written: %v. Nothing else was changed. Name another file with --card.", err)}
	}
	return nil
}

// drop removes the page of a box that came to nothing.
func (p paper) drop() {
	if p.file != "" {
		os.Remove(p.file)
	}
}

func (p paper) words() string {
	if p.file == "" {
		return ""
	}
	return fmt.Sprintf(" The gift card to print is %s; its code for whoever gets the box, %s, is the only one that counts.", p.file, p.code)
}
