package organizer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"redhen/appliance/feature/calendars/organizer/vcard"
	"redhen/appliance/files/space"
)

// Birthday is the birthday of a contact in one year. It is computed for each request and never stored.
type Birthday struct {
	Contact Contact
	// Date is the day, as a midnight in UTC.
	Date time.Time
	// Age is the age that the contact reaches. It is 0 if the year of birth is unknown.
	Age int
}

// maxAge is the highest age that is believed. Some programs write an early year for an unknown one.
const maxAge = 120

// Birthdays returns the birthdays of the contacts in all address books, on the days from the date of
// from until before the date of to. A birthday on 29 February is on the 28th in other years. A person
// who is in several address books appears once. The result partial is true if some may be missing.
//
// The work depends on the number of days and results, and not on the number of contacts.
func (o *Organizer) Birthdays(ctx context.Context, files *space.FS, from, to time.Time) (all []Birthday, partial bool, err error) {
	type person struct {
		name string
		born vcard.Birthday
		year int
	}
	isListed, isTruncated := map[person]bool{}, false
	partial, err = o.forEachView(ctx, files, KindAddressBook, func(c Collection, view *folderView) {
		for date := dateOf(from); date.Before(dateOf(to)); date = date.AddDate(0, 0, 1) {
			for _, it := range view.birthdaysOn(date) {
				card := it.summary.card
				p := person{card.Name, card.Birthday, date.Year()}
				if isListed[p] || date.Year() < card.Birthday.Year {
					continue
				}
				if len(all) == maxAgendaOccurrences {
					isTruncated = true
					return
				}
				isListed[p] = true
				all = append(all, Birthday{Contact{it, &c}, date, ageIn(date.Year(), card.Birthday)})
			}
		}
	})
	return all, partial || isTruncated, err
}

func dateOf(t time.Time) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC)
}

func ageIn(year int, born vcard.Birthday) int {
	if born.Year == 0 || year-born.Year > maxAge {
		return 0
	}
	return year - born.Year
}

// birthdaysOn returns the contacts whose birthday is celebrated on a date.
func (v *folderView) birthdaysOn(date time.Time) []*indexedItem {
	search := func(t time.Time) int {
		i, _ := slices.BinarySearchFunc(v.birthdays, dayKey(t.Month(), t.Day()), func(it *indexedItem, key int) int {
			return cmp.Compare(it.birthdayKey(), key)
		})
		return i
	}
	if date.Month() == time.December && date.Day() == 31 {
		return v.birthdays[search(date):]
	}
	return v.birthdays[search(date):search(date.AddDate(0, 0, 1))] // includes a 29 February that the year lacks
}

// dayKey orders the days of a year.
func dayKey(month time.Month, day int) int { return 100*int(month) + day }

// birthdayKey returns the [dayKey] of a contact's birthday, or 0 if the item has none.
func (it *indexedItem) birthdayKey() int {
	if !it.isContact() {
		return 0
	}
	return dayKey(it.summary.card.Birthday.Month, it.summary.card.Birthday.Day)
}

func compareBirthdays(a, b *indexedItem) int {
	return cmp.Or(cmp.Compare(a.birthdayKey(), b.birthdayKey()), compareContacts(a, b))
}
