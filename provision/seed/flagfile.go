package seed

import (
	"errors"
	"strings"
)

// ConsumeBoxResetFlag reports whether a card has a redhen-anew.txt, by which its keeper asks a damaged box to
// begin anew, and removes it. With an error it may still be there.
func ConsumeBoxResetFlag(card Volume) (present bool, err error) {
	return consumeFlagFile(card, "redhenanew")
}

// ConsumeRestoredFlag is ConsumeBoxResetFlag for redhen-restored.txt, by which a keeper says that the card is an old copy.
func ConsumeRestoredFlag(card Volume) (present bool, err error) {
	return consumeFlagFile(card, "redhenrestored")
}

func consumeFlagFile(card Volume, flag string) (present bool, err error) {
	names, err := card.ListFiles()
	for _, name := range names {
		if !strings.HasPrefix(name, ".") && normalizeKey(fileNameStem(name)) == flag {
			present, err = true, errors.Join(err, card.Remove(name))
		}
	}
	return present, err
}
