package sidecar

import (
	"cmp"
	"encoding/json"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"redhen/provision/text/charset"
)

// A Takeout has a JSON file for each photo. Its title is the photo's true name; the names of
// both files may be cut, and numbered in different places:
//
//	IMG_1(1).jpg          IMG_1.jpg(1).json, IMG_1.jpg.supplemental-metadata(1).json
//	47 letters.jpg        46 letters.json, title.jpg.supplemental-me.json
//	IMG_1-edited.jpg      that of IMG_1.jpg
//	IMG_1.MP4             that of IMG_1.HEIC, whose film it is

// mayBeCut is the length from which a name may have been cut, in bytes.
const mayBeCut = 46

// takeout has the folders by their last names: the parts of a Takeout lie in different places.
type takeout map[string]*folder

type folder struct {
	album  string
	cards  []card
	sorted bool
	asked  map[name]*bool // by title: a part that is there twice has the same notes
}

// card is the note of one photo.
type card struct {
	name
	where                       string // the folder of its file
	taken                       int64  // Unix seconds
	guessed, favourite, removed bool
	caption                     string
	asked                       *bool
}

// name is that of a photo, folded and in parts.
type name struct {
	stem, ending string
	number       int
}

type stamp struct {
	Timestamp json.Number `json:"timestamp"`
}

func (s *stamp) seconds() int64 {
	if s == nil {
		return 0
	}
	n, err := s.Timestamp.Int64()
	if year := time.Unix(n, 0).Year(); err != nil || year < 1800 || year > 2200 {
		return 0
	}
	return n
}

type googleJSON struct {
	Title     string `json:"title"`
	Caption   string `json:"description"`
	Taken     *stamp `json:"photoTakenTime"`
	Uploaded  *stamp `json:"creationTime"`
	Favourite bool   `json:"favorited"`
	Trashed   bool   `json:"trashed"`
	// Albums have one of these.
	Date   *stamp      `json:"date"`
	Access *string     `json:"access"`
	Album  *googleJSON `json:"albumData"`
}

var (
	yearFolder = regexp.MustCompile(`^(Photos (from|de)|Fotos (von|aus|de|del|fra)|Foto (da|del|dal)|Foto.s (uit|van)|Foton från|Zdjęcia z) \d{4}$`)
	ofGoogle   = regexp.MustCompile(`(^|/)Google[ \x{a0}_](Ph|F)oto[^/]{0,4}/`)
	index      = regexp.MustCompile(`(^|/)Takeout/(?i:archiv)[^/]*\.html$`)
	albumFile  = regexp.MustCompile(`(?i)/metadat(a|en)(\(\d+\))?\.json$`)
	numbered   = regexp.MustCompile(`^(.*)\((\d{1,6})\)$`)
)

func (t *takeout) read(file string, content []byte) bool {
	var j googleJSON
	if json.Unmarshal(content, &j) != nil && json.Unmarshal([]byte(charset.Of(content).Read(content)), &j) != nil {
		return ofGoogle.MatchString(file) && json.Valid(content)
	}
	if j.Album != nil {
		j = *j.Album
	}
	switch {
	case j.Taken != nil:
		t.folder(file).add(file, j)
	case j.Date == nil && j.Access == nil && !(albumFile.MatchString(file) && ofGoogle.MatchString(file)):
		return ofGoogle.MatchString(file) // its own lists, as of prints and memories
	case !yearFolder.MatchString(j.Title) && len(j.Title) <= 1000:
		t.folder(file).album = j.Title
	}
	return true
}

func folderOf(file string) string { return folded(path.Base(path.Dir(file))) }

func (t *takeout) folder(file string) *folder {
	if *t == nil {
		*t = takeout{}
	}
	key := folderOf(file)
	if (*t)[key] == nil {
		(*t)[key] = &folder{asked: map[name]*bool{}}
	}
	return (*t)[key]
}

// add files a note under its title, and under its own name where that says something else.
func (f *folder) add(file string, j googleJSON) {
	c := card{name: split(folded(j.Title)), where: path.Dir(file), taken: j.Taken.seconds(), favourite: j.Favourite, removed: j.Trashed}
	c.guessed = max(c.taken-j.Uploaded.seconds(), j.Uploaded.seconds()-c.taken) < 60
	if last := len(f.cards) - 1; last >= 0 && f.cards[last].where == c.where {
		c.where = f.cards[last].where // one text for all
	} else {
		c.where = strings.Clone(c.where)
	}
	own := strings.TrimSuffix(folded(path.Base(file)), ".json")
	if own != c.stem {
		own, c.number = unnumbered(own)
	}
	if f.asked[c.name] == nil {
		f.asked[c.name] = new(bool)
	}
	c.asked, c.caption = f.asked[c.name], strings.Clone(strings.ToValidUTF8(j.Caption[:min(len(j.Caption), MaxCaption)], ""))
	f.cards, f.sorted = append(f.cards, c), false
	if ending := path.Ext(own); strings.HasPrefix(".supplemental-metadata", ending) {
		own = strings.TrimSuffix(own, ending)
	}
	if other := split(own); !strings.HasPrefix(c.stem, other.stem) {
		c.stem, c.ending = other.stem, other.ending
		f.cards = append(f.cards, c)
	}
}

// split takes the ending off, and the mark of a Pixel's moving photo.
func split(whole string) name {
	ending := path.Ext(whole)
	if len(ending) > 5 || strings.ContainsAny(ending, " ()") {
		ending = ""
	}
	return name{stem: strings.TrimSuffix(strings.TrimSuffix(whole, ending), ".mp"), ending: ending}
}

func unnumbered(s string) (string, int) {
	m := numbered.FindStringSubmatch(s)
	if m == nil {
		return s, 0
	}
	n, _ := strconv.Atoi(m[2]) // six digits
	return m[1], n
}

func (t takeout) of(file string) (Note, bool) {
	f := t[folderOf(file)]
	if f == nil || len(f.cards) == 0 {
		return Note{}, false
	}
	n := Note{Lost: ofGoogle.MatchString(file)}
	if f.album != "" {
		n.Albums = []string{f.album}
	}
	if c, ok := f.find(file); ok {
		n.Guessed, n.Favourite, n.Removed = c.guessed, c.favourite, c.removed
		n.Caption, n.Lost, *c.asked = c.caption, false, true
		if c.taken != 0 {
			n.Taken = time.Unix(c.taken, 0)
		}
	}
	return n, true
}

// find tries the readings of a name, the most literal first.
func (f *folder) find(file string) (card, bool) {
	if !f.sorted {
		slices.SortStableFunc(f.cards, func(a, b card) int { return strings.Compare(a.stem, b.stem) })
		f.sorted = true
	}
	base := folded(path.Base(file))
	cut := len(base) >= mayBeCut
	plain := split(base)
	readings := []name{plain}
	if stem, n := unnumbered(plain.stem); n > 0 {
		readings = append(readings, name{strings.TrimSuffix(stem, ".mp"), plain.ending, n})
	}
	for _, r := range readings {
		if stem, ok := unedited(r.stem, cut); ok {
			stem = strings.TrimSuffix(stem, ".mp")
			readings = append(readings, name{stem, r.ending, r.number})
			if stem, n := unnumbered(stem); n > 0 {
				readings = append(readings, name{stem, r.ending, n})
			}
		}
	}
	for _, r := range readings {
		if c, ok := f.best(r, cut, path.Dir(file)); ok {
			return c, true
		}
	}
	return card{}, false
}

// best returns the card that fits a name best: by its whole stem, by its ending, and by lying
// near, for two people's Takeouts may be on one disk.
func (f *folder) best(n name, cut bool, where string) (card, bool) {
	from, _ := slices.BinarySearchFunc(f.cards, n.stem, func(c card, stem string) int { return strings.Compare(c.stem, stem) })
	var fit, others []card
	for _, c := range f.cards[from:min(len(f.cards), from+maxAlike)] {
		if c.stem != n.stem && !(cut && strings.HasPrefix(c.stem, n.stem)) {
			break
		}
		if c.number == n.number {
			fit = append(fit, c)
		} else {
			others = append(others, c)
		}
	}
	if len(fit) == 0 && cut && n.number == 0 && len(others) == 1 {
		return others[0], true // notes are cut one letter sooner, so they may be numbered where photos are not
	}
	if len(fit) == 0 {
		return card{}, false
	}
	return slices.MaxFunc(fit, func(a, b card) int {
		return cmp.Or(prefer(a.stem == n.stem, b.stem == n.stem), prefer(a.ending == n.ending, b.ending == n.ending), shared(a.where, where)-shared(b.where, where))
	}), true
}

// maxAlike bounds among how many notes of one name that of a photo is looked for.
const maxAlike = 5000

func prefer(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// shared is how many first bytes two paths have in common.
func shared(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// unedited takes off what Google adds to the name of a changed copy, in the language of the
// account; of a cut name, what is left of that.
func unedited(stem string, cut bool) (string, bool) {
	at := strings.LastIndexByte(stem, '-')
	if at < 0 {
		return "", false
	}
	const marks = "edited|effects|smile|mix|bearbeitet|modifié|modificato|editado|ha editado|editada|editat|bewerkt|edytowane|redigerad|redigert|redigeret|muokattu|upraveno|upravené|szerkesztve|düzenlendi|измененный|изменено|змінено|編集済み|已修改|已編輯|编辑|수정됨"
	for mark := range strings.SplitSeq(marks, "|") {
		if rest := stem[at+1:]; rest == mark || cut && strings.HasPrefix(mark, rest) {
			return stem[:at], true
		}
	}
	return "", false
}
