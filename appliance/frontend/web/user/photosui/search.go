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

// maxQueryWords is the maximum number of words in a search query.
const maxQueryWords = 12

// normalizeQuery collapses the white space in input and truncates it to maxQueryWords words.
func normalizeQuery(input string) string {
	list := strings.Fields(input)
	return strings.Join(list[:min(len(list), maxQueryWords)], " ")
}

// searchTimeline returns the photos that match query, and the filter that it used. If interpreting
// the words as dates finds nothing, it matches them against paths instead: a folder may be called
// "Aunt May", and a photo "IMG_2019".
func searchTimeline(all *photos.Timeline, query string) (*photos.Timeline, photos.Filter) {
	f := parseFilter(query)
	found := all.Where(f)
	if textOnly := (photos.Filter{SearchText: query}); found.Len() == 0 && f != textOnly && !f.OnlyFavourites && !f.OnlyVideos {
		return all.Where(textOnly), textOnly
	}
	return found, f
}

// parseFilter parses a query in any supported language, such as "july 2024", "2024-07" or "Filme
// Ostsee".
func parseFilter(query string) (f photos.Filter) {
	var rest []string
	for word := range strings.FieldsSeq(query) {
		if !applyKeyword(&f, strings.ToLower(strings.TrimRight(word, ".,"))) {
			rest = append(rest, word)
		}
	}
	f.SearchText = strings.Join(rest, " ")
	return f
}

// applyKeyword adds word to f if it names a year, a month, favourites or videos. It returns false
// if word adds no such condition.
func applyKeyword(f *photos.Filter, word string) bool {
	if t, err := time.Parse("2006-01", word); err == nil && f.Year == 0 && f.Month == 0 && isPlausibleYear(t.Year()) {
		f.Year, f.Month = t.Year(), t.Month()
		return true
	}
	if year, err := strconv.Atoi(word); err == nil && f.Year == 0 && isPlausibleYear(year) {
		f.Year = year
		return true
	}
	for _, w := range i18n.Languages() {
		switch month := parseMonthName(w, word); {
		case month != 0 && f.Month == 0:
			f.Month = month
		case slices.Contains(strings.Split(w.Translate("photos.words.favourites"), ", "), word):
			f.OnlyFavourites = true
		case slices.Contains(strings.Split(w.Translate("photos.words.films"), ", "), word):
			f.OnlyVideos = true
		default:
			continue
		}
		return true
	}
	return false
}

// parseMonthName returns the month with the given full or abbreviated name, or zero if there is
// none.
func parseMonthName(w *i18n.Translator, word string) time.Month {
	for m := 1; m <= 12; m++ {
		long, short := w.Translate(fmt.Sprint("month.long.", m)), strings.TrimSuffix(w.Translate(fmt.Sprint("month.", m)), ".")
		if strings.EqualFold(word, long) || strings.EqualFold(word, short) {
			return time.Month(m)
		}
	}
	return 0
}

// isPlausibleYear reports whether a photo can have been taken in year. The first photograph dates
// from 1826.
func isPlausibleYear(year int) bool { return year >= 1826 && year < 2100 }
