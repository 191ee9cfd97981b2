package photosui

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/appliance/feature/photos"
	"redhen/appliance/i18n"
)

// maxWords bounds a search.
const maxWords = 12

// searched is what counts of what somebody typed.
func searched(typed string) string {
	list := strings.Fields(typed)
	return strings.Join(list[:min(len(list), maxWords)], " ")
}

// search returns what a query finds. Where its words find nothing by what they mean, they are
// parts of names: a folder may be called "Aunt May", and a photo "IMG_2019".
func search(all *photos.Order, query string) (*photos.Order, photos.Filter) {
	f := filterOf(query)
	found := all.Where(f)
	if plain := (photos.Filter{Words: query}); found.Len() == 0 && f != plain && !f.Favourites && !f.Films {
		return all.Where(plain), plain
	}
	return found, f
}

// filterOf reads a query in any language that the pages speak: "july 2024", "2024-07", "Filme Ostsee".
func filterOf(query string) (f photos.Filter) {
	var rest []string
	for word := range strings.FieldsSeq(query) {
		if !narrow(&f, strings.ToLower(strings.TrimRight(word, ".,"))) {
			rest = append(rest, word)
		}
	}
	f.Words = strings.Join(rest, " ")
	return f
}

// narrow adds what a word means to a filter; false when it means nothing more.
func narrow(f *photos.Filter, word string) bool {
	if t, err := time.Parse("2006-01", word); err == nil && f.Year == 0 && f.Month == 0 && likely(t.Year()) {
		f.Year, f.Month = t.Year(), t.Month()
		return true
	}
	if year, err := strconv.Atoi(word); err == nil && f.Year == 0 && likely(year) {
		f.Year = year
		return true
	}
	for _, w := range i18n.All() {
		switch month := monthOf(w, word); {
		case month != 0 && f.Month == 0:
			f.Month = month
		case slices.Contains(strings.Split(w.Say("photos.words.favourites"), ", "), word):
			f.Favourites = true
		case slices.Contains(strings.Split(w.Say("photos.words.films"), ", "), word):
			f.Films = true
		default:
			continue
		}
		return true
	}
	return false
}

// monthOf returns the month of a name, long or short; zero for none.
func monthOf(w *i18n.Words, word string) time.Month {
	for m := 1; m <= 12; m++ {
		long, short := w.Say(fmt.Sprint("month.long.", m)), strings.TrimSuffix(w.Say(fmt.Sprint("month.", m)), ".")
		if strings.EqualFold(word, long) || strings.EqualFold(word, short) {
			return time.Month(m)
		}
	}
	return 0
}

// likely reports whether a photo can be of a year: the first one is of 1826.
func likely(year int) bool { return year >= 1826 && year < 2100 }
