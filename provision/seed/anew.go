package seed

import (
	"errors"
	"strings"
)

// TakeAnew reports whether a card has a redhen-anew.txt, by which its keeper asks a damaged box to
// begin anew, and removes it. With an error it may still be there.
func TakeAnew(card Folder) (asked bool, err error) { return takeFlag(card, "redhenanew") }

// TakeRestored is TakeAnew for redhen-restored.txt, by which a keeper says that the card is an old copy.
func TakeRestored(card Folder) (said bool, err error) { return takeFlag(card, "redhenrestored") }

func takeFlag(card Folder, flag string) (asked bool, err error) {
	names, err := card.Names()
	for _, name := range names {
		if !strings.HasPrefix(name, ".") && bare(stem(name)) == flag {
			asked, err = true, errors.Join(err, card.Remove(name))
		}
	}
	return asked, err
}
