package timeline

import (
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/photolib/thumbstore"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
	"redhen/appliance/media/places"
	"redhen/provision/text/collation"
)

// Filter selects the items that match all of its fields. The zero Filter matches every item.
type Filter struct {
	OnlyFavourites, OnlyVideos bool
	Period
	// SearchText contains words that must all describe the photo or a duplicate. A word can be part of
	// the path, the caption, the keywords or an album's title, or a whole word of the camera's name. A
	// place must be named in full. Word order, case and accents are ignored.
	SearchText string
	// OptionalWords lists words of SearchText that need not match, such as "from". They stay in
	// SearchText because they may belong to the name of a place.
	OptionalWords string
	// LiteralText, unless it is empty, is an alternative to Period and SearchText. It holds the words
	// from which both were parsed, because "Christmas" or "Cape May" may be a name instead of a date.
	// It is not matched against file names, which are full of numbers.
	LiteralText string
}

// SearchLabels holds the camera names and album titles that a search matches words against. A
// timeline does not contain them, so the caller supplies them.
type SearchLabels struct {
	Cameras map[thumbstore.CameraID]string
	Albums  []Album
}

// Album is a collection of photos in another space. Its title describes every item that has the same
// content as one of those photos.
type Album struct {
	Title  string
	Photos *Timeline
}

// Where returns a timeline of the items that match f, in the same order. It is [Timeline.Search]
// without camera names and without the albums in other spaces.
func (o *Timeline) Where(f Filter) *Timeline { return o.Search(f, SearchLabels{}) }

// Search returns a timeline of the items that match f, in the same order.
func (o *Timeline) Search(f Filter, labels SearchLabels) *Timeline {
	if f == (Filter{}) {
		return o
	}
	if f == (Filter{OnlyFavourites: true}) {
		return o.favourites()
	}
	text, literal := parseText(f.SearchText, f.OptionalWords), parseText(f.LiteralText, f.OptionalWords)
	sources := append([]*Shared{nil}, o.sources...)
	byText, byLiteral := make([][]bool, len(sources)), make([][]bool, len(sources))
	for n, source := range sources {
		byText[n] = o.indexOfSource(source).matchText(text, labels, true, source != nil)
		byLiteral[n] = o.indexOfSource(source).matchText(literal, labels, false, source != nil)
	}
	anyDay := f.Period == Period{}
	return o.selectItems(func(source *Shared, at int32) bool {
		n, m := slices.Index(sources, source), &o.indexOfSource(source).items[at]
		if f.OnlyFavourites && (!m.starred || source != nil) || f.OnlyVideos && m.primaryFile().resolve().kind != filetype.VideoClip {
			return false
		}
		return byLiteral[n] != nil && byLiteral[n][at] ||
			(byText[n] == nil || byText[n][at]) && (anyDay || f.contains(time.Unix(m.takenUnix, 0).UTC(), m.details.Location().Latitude < 0))
	})
}

// favourites returns a timeline of the user's own favourites. It has its own loop, because the sidebar
// links to it.
func (o *Timeline) favourites() *Timeline {
	selected := []int32{}
	for i := range o.Len() {
		if at := o.unfilteredIndex(i); at>>itemIndexBits == 0 && o.index.items[at].starred {
			selected = append(selected, at)
		}
	}
	return (&Timeline{index: o.index, selectedIndexes: selected, sources: o.sources}).withMonths()
}

// wordSet is a set of the words of a textQuery, with one bit for each.
type wordSet uint32

const maxTextWords = 32 // the size of a wordSet

// textQuery is a parsed search text.
type textQuery struct {
	terms                       []term
	phrases                     []phrase // every sequence of adjacent words
	requiredWords, numericWords wordSet
	hasSlash                    bool
}

// term is a word of a textQuery, or one of its synonyms.
type term struct {
	collation.Query
	word wordSet
}

// phrase is a sequence of adjacent words of a textQuery, which may be the name of a place.
type phrase struct {
	key   string // a result of places.SearchKey
	words wordSet
}

func parseText(text, optional string) (q textQuery) {
	words, optionalWords := strings.Fields(text), strings.Fields(optional)
	words, q.hasSlash = words[:min(len(words), maxTextWords)], strings.Contains(text, "/")
	for i, word := range words {
		for _, synonym := range synonymsOf(word) {
			q.terms = append(q.terms, term{collation.ParseQuery(synonym), 1 << i})
		}
		if !slices.Contains(optionalWords, word) && !collation.ParseQuery(word).IsEmpty() {
			q.requiredWords |= 1 << i
		}
		if strings.Trim(word, "0123456789") == "" {
			q.numericWords |= 1 << i
		}
		var set wordSet
		for j := i; j < len(words); j++ {
			set |= 1 << j
			q.phrases = append(q.phrases, phrase{places.SearchKey(strings.Join(words[i:j+1], " ")), set})
		}
	}
	return q
}

// wordsIn returns the words that occur in a text with the given [collation.SearchForms].
func (q textQuery) wordsIn(folded, expanded string) (set wordSet) {
	for _, t := range q.terms {
		if t.MatchesForms(folded, expanded) {
			set |= t.word
		}
	}
	return set
}

// wordsInPhrases returns the words of all phrases for whose key matches returns true.
func (q textQuery) wordsInPhrases(matches func(key string) bool) (set wordSet) {
	for _, p := range q.phrases {
		if matches(p.key) {
			set |= p.words
		}
	}
	return set
}

// matchText reports for each item whether all required words of q describe it. It returns nil if q
// requires no words.
//
// A number counts as found in a path only if the path contains the other words too. Otherwise
// "iPhone 15" would find every photo from any iPhone that has 15 in its file name.
//
// If isShared is true, the searching user is not the owner and cannot find folders or album titles.
func (pi *photoIndex) matchText(q textQuery, labels SearchLabels, withFileNames, isShared bool) []bool {
	if q.requiredWords == 0 {
		return nil
	}
	found := pi.wordsInDetails(q, labels)
	for k, index := range pi.textIndexes() {
		f := pi.folders[k]
		inPaths, inTexts := q.wordsInPaths(f, index, withFileNames, isShared), index.match(q, isShared)
		for i, n := 0, pi.firstFileIndex[f]; i < len(inPaths); i, n = i+1, n+1 {
			if !pi.describesItem(n, isShared) {
				continue
			}
			at := pi.itemIndexOfFile[n]
			if found[at] |= inTexts[i]; isShared && pi.roleOfFile[n] != RoleShown {
				continue
			}
			if found[at] |= inPaths[i] &^ q.numericWords; inPaths[i]&q.requiredWords == q.requiredWords {
				found[at] = q.requiredWords
			}
		}
	}
	matched := make([]bool, len(found))
	for at, set := range found {
		matched[at] = set&q.requiredWords == q.requiredWords
	}
	return matched
}

// wordsInPaths returns for each file of f the words of q that occur in its path.
func (q textQuery) wordsInPaths(f *folderNode, index *textIndex, withFileNames, isShared bool) []wordSet {
	var inFolder wordSet
	if !isShared {
		inFolder = q.wordsIn(collation.SearchForms(f.path + "/"))
	}
	found := slices.Repeat([]wordSet{inFolder}, int(f.files.len()))
	if withFileNames {
		index.names.match(q, found)
	}
	for i := 0; withFileNames && q.hasSlash && !isShared && i < len(found); i++ { // a word may span the folder and the name
		found[i] |= q.wordsIn(collation.SearchForms(f.fileAt(int32(i)).Path))
	}
	return found
}

// wordsInDetails returns for each item the words of q that name its place, its camera or one of the
// albums in labels, and those that call it a screenshot.
func (pi *photoIndex) wordsInDetails(q textQuery, labels SearchLabels) []wordSet {
	located := pi.places()
	byPlace, byCamera, byContent := make([]wordSet, len(located.distinctPlaces)), map[thumbstore.CameraID]wordSet{}, map[uint64]wordSet{}
	for i, p := range located.distinctPlaces {
		byPlace[i] = q.wordsInPhrases(p.HasName)
	}
	for id, name := range labels.Cameras {
		name = " " + places.SearchKey(name) + " "
		if set := q.wordsInPhrases(func(key string) bool { return strings.Contains(name, " "+key+" ") }); set != 0 {
			byCamera[id] = set
		}
	}
	for _, a := range labels.Albums {
		set := q.wordsIn(collation.SearchForms(a.Title))
		for i := range a.Photos.Len() {
			byContent[a.Photos.itemAt(i).contentHash] |= set
		}
	}
	delete(byContent, 0) // the content of these photos is unknown
	screenshotWords := q.wordsIn(collation.SearchForms(photometa.ScreenshotKeyword)) & q.requiredWords
	found := make([]wordSet, len(pi.items))
	for at := range pi.items {
		found[at] = byPlace[located.placeIndexOfItem[at]] | byCamera[pi.items[at].details.Camera] | byContent[pi.items[at].contentHash]
		if screenshotWords != 0 && pi.items[at].isNamedAsScreenshot() {
			found[at] |= screenshotWords
		}
	}
	return found
}

// IndexOfContent returns the index of the item whose content is identical to that of ph, which may
// be a photo in another space.
func (o *Timeline) IndexOfContent(ph Photo) (int, bool) {
	for i := range o.Len() {
		if ph.ContentHash != 0 && o.itemAt(i).contentHash == ph.ContentHash {
			return i, true
		}
	}
	return 0, false
}
