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
	"unicode"

	"redhen/appliance/media/photometa"
	"redhen/provision/text/charset"
)

// A Takeout has one JSON sidecar for each photo. The title in the sidecar is the photo's original
// name. The names of both files may be truncated, and their duplicate numbers are in different
// places:
//
//	Photo                 Sidecar
//	IMG_1(1).jpg          IMG_1.jpg(1).json, IMG_1.jpg.supplemental-metadata(1).json
//	47 characters.jpg     46 characters.json, title.jpg.supplemental-me.json
//	IMG_1-edited.jpg      the sidecar of IMG_1.jpg
//	IMG_1.MP4             the sidecar of IMG_1.HEIC, to which the video belongs

// minTruncatedNameBytes is the length, in bytes, at or above which Google Takeout may have
// truncated a file name.
const minTruncatedNameBytes = 46

// takeoutIndex holds the folders of a Google Takeout export. The keys are normalized base names,
// because the same folder has a different parent path in each zip file of the export.
type takeoutIndex struct {
	folders    map[string]*takeoutFolder
	photoRoots map[string]bool // the folders whose subfolders contain sidecars
}

// takeoutFolder holds the album title and the sidecars of one folder of a Takeout.
type takeoutFolder struct {
	albumTitle      string
	sidecars        []takeoutEntry
	isSorted        bool
	isMatchedByName map[photoName]*bool // whether each sidecar's photo was found; keyed by name, so that a sidecar in a duplicated zip file counts once
}

// takeoutEntry is the parsed sidecar of one photo.
type takeoutEntry struct {
	photoName
	dir                                  string // the folder that contains the sidecar file
	takenUnix                            int64  // Unix seconds
	isUploadTime, isFavourite, isTrashed bool
	visibility                           photometa.Visibility
	caption                              string
	people                               photometa.Keywords
	location                             photometa.Location
	isMatched                            *bool
}

// photoName is the normalized file name of a photo, split into stem, extension and the number that
// Google adds to a duplicate name, as in "IMG_1(2).jpg".
type photoName struct {
	stem, ext       string
	duplicateNumber int
}

type jsonTimestamp struct {
	Timestamp json.Number `json:"timestamp"`
}

func (t *jsonTimestamp) unixSeconds() int64 {
	if t == nil {
		return 0
	}
	n, err := t.Timestamp.Int64()
	if year := time.Unix(n, 0).Year(); err != nil || year < 1800 || year > 2200 {
		return 0
	}
	return n
}

type takeoutJSON struct {
	Title     string          `json:"title"`
	Caption   string          `json:"description"`
	Taken     *jsonTimestamp  `json:"photoTakenTime"`
	Uploaded  *jsonTimestamp  `json:"creationTime"`
	Favourite bool            `json:"favorited"`
	Trashed   bool            `json:"trashed"`
	Archived  bool            `json:"archived"`
	Locked    bool            `json:"inLockedFolder"`
	Location  json.RawMessage `json:"geoData"`
	People    json.RawMessage `json:"people"`
	// The sidecar of an album, unlike that of a photo, has one of the fields Date, Access and
	// Album.
	Date   *jsonTimestamp `json:"date"`
	Access *string        `json:"access"`
	Album  *takeoutJSON   `json:"albumData"`
}

func (j takeoutJSON) visibility() photometa.Visibility {
	switch {
	case j.Locked:
		return photometa.Hidden
	case j.Archived:
		return photometa.Archived
	}
	return photometa.Visible
}

// describesAlbum reports whether j is the sidecar of the album in which the file is. The name of
// such a file depends on the language.
func (t *takeoutIndex) describesAlbum(file string, j takeoutJSON) bool {
	isNamedAfterFolder := normalizeName(j.Title) == folderKey(file) && !yearPattern.MatchString(j.Title)
	return j.Date != nil || j.Access != nil || (albumMetadataFilePattern.MatchString(file) || isNamedAfterFolder) && t.isInGooglePhotos(file)
}

// location returns the photo's location, which is zero if it is missing or malformed. A malformed
// location does not invalidate the rest of the sidecar.
func (j takeoutJSON) location() (at photometa.Location) {
	if json.Unmarshal(j.Location, &at) != nil {
		return photometa.Location{}
	}
	return at
}

// people returns the names that the user has given to the faces in the photo.
func (j takeoutJSON) people() (names photometa.Keywords) {
	var list []struct{ Name string }
	_ = json.Unmarshal(j.People, &list) // a malformed list does not invalidate the rest of the sidecar
	for _, person := range list {
		names.Add(photometa.Person, person.Name)
	}
	return names
}

var (
	yearFolderPattern        = regexp.MustCompile(`^(Photos (from|de)|Fotos (von|aus|de|del|fra)|Foto (da|del|dal)|Foto.s (uit|van)|Foton från|Zdjęcia z) \d{4}$`)
	indexPagePattern         = regexp.MustCompile(`(^|/)Takeout/[^/]*\.html$`)
	albumMetadataFilePattern = regexp.MustCompile(`(?i)/metadat(a|en)(\(\d+\))?\.json$`)
	duplicateNumberPattern   = regexp.MustCompile(`^(.*)\((\d{1,6})\)$`)
)

func (t *takeoutIndex) addFile(file string, content []byte) bool {
	var j takeoutJSON
	if json.Unmarshal(content, &j) != nil && json.Unmarshal([]byte(charset.Detect(content).Decode(content)), &j) != nil {
		return t.isInGooglePhotos(file) && json.Valid(content)
	}
	if j.Album != nil {
		j = *j.Album
	}
	switch {
	case j.Taken != nil:
		t.ensureFolder(file).addEntry(file, j)
		if root, isInTakeout := rootOf(file); isInTakeout {
			t.photoRoots[root] = true
		}
	case !t.describesAlbum(file, j):
		return t.isInGooglePhotos(file) // ignore Google's other JSON files, such as print orders, but count them as recognized
	case !yearFolderPattern.MatchString(j.Title) && len(j.Title) <= 1000:
		t.ensureFolder(file).albumTitle = j.Title
	}
	return true
}

func folderKey(file string) string { return normalizeName(path.Base(path.Dir(file))) }

func (t *takeoutIndex) ensureFolder(file string) *takeoutFolder {
	if t.folders == nil {
		t.folders, t.photoRoots = map[string]*takeoutFolder{}, map[string]bool{}
	}
	key := folderKey(file)
	if t.folders[key] == nil {
		t.folders[key] = &takeoutFolder{isMatchedByName: map[photoName]*bool{}}
	}
	return t.folders[key]
}

// addEntry indexes the JSON metadata file (sidecar) of a photo under the photo's name, which is
// j.Title. If the sidecar's own file name suggests a different photo name, it is indexed under that
// name too.
func (f *takeoutFolder) addEntry(file string, j takeoutJSON) {
	c := takeoutEntry{photoName: splitName(normalizeName(j.Title)), dir: path.Dir(file), takenUnix: j.Taken.unixSeconds(), isFavourite: j.Favourite, isTrashed: j.Trashed, location: j.location(), visibility: j.visibility(), people: j.people()}
	c.isUploadTime = max(c.takenUnix-j.Uploaded.unixSeconds(), j.Uploaded.unixSeconds()-c.takenUnix) < 60
	if last := len(f.sidecars) - 1; last >= 0 && f.sidecars[last].dir == c.dir {
		c.dir = f.sidecars[last].dir // reuse the previous entry's folder string, to save memory
	} else {
		c.dir = strings.Clone(c.dir)
	}
	fileName := strings.TrimSuffix(normalizeName(path.Base(file)), ".json")
	if fileName != c.stem {
		fileName, c.duplicateNumber = cutDuplicateNumber(fileName)
	}
	if f.isMatchedByName[c.photoName] == nil {
		f.isMatchedByName[c.photoName] = new(bool)
	}
	c.isMatched, c.caption = f.isMatchedByName[c.photoName], strings.Clone(strings.ToValidUTF8(j.Caption[:min(len(j.Caption), MaxCaptionBytes)], ""))
	f.sidecars, f.isSorted = append(f.sidecars, c), false
	if ext := path.Ext(fileName); strings.HasPrefix(".supplemental-metadata", ext) {
		fileName = strings.TrimSuffix(fileName, ext)
	}
	if other := splitName(fileName); !strings.HasPrefix(c.stem, other.stem) {
		c.stem, c.ext = other.stem, other.ext
		f.sidecars = append(f.sidecars, c)
	}
}

// splitName splits off the extension and removes the ".mp" marker of a Pixel motion photo.
func splitName(fileName string) photoName {
	fileName = strings.Replace(fileName, ".mp~", "~", 1)
	ext := path.Ext(fileName)
	if len(ext) > 5 || strings.ContainsAny(ext, " ()") {
		ext = ""
	}
	return photoName{stem: strings.TrimSuffix(strings.TrimSuffix(fileName, ext), ".mp"), ext: ext}
}

func cutDuplicateNumber(s string) (string, int) {
	m := duplicateNumberPattern.FindStringSubmatch(s)
	if m == nil {
		return s, 0
	}
	n, _ := strconv.Atoi(m[2]) // at most six digits, so it cannot fail
	return m[1], n
}

// lookup returns the metadata of a photo, and whether its folder has any sidecars.
func (t *takeoutIndex) lookup(file string) (Metadata, bool) {
	name := folderKey(file)
	f, n := t.folders[name], Metadata{IsSidecarMissing: t.isInGooglePhotos(file)}
	isAlbum := f != nil && f.albumTitle != ""
	folderVisibility := takeoutFolderVisibility(name, isAlbum)
	if n.IsSidecarMissing {
		n.Visibility, n.IsTrashed = folderVisibility, !isAlbum && isListed(name, trashFolderNames)
	}
	if f == nil || len(f.sidecars) == 0 {
		return n, false
	}
	n.IsSidecarMissing = n.IsSidecarMissing || yearFolderPattern.MatchString(path.Base(path.Dir(file)))
	if f.albumTitle != "" {
		n.AlbumTitles = []string{f.albumTitle}
	}
	if c, ok := f.findEntry(file); ok {
		n.IsUploadTime, n.IsFavourite, n.IsTrashed = c.isUploadTime, c.isFavourite, c.isTrashed || n.IsTrashed
		n.Caption, n.Location, n.IsSidecarMissing, *c.isMatched = c.caption, c.location, false, true
		n.Visibility, n.People = max(c.visibility, folderVisibility), c.people
		if c.takenUnix != 0 {
			n.TakenAt = time.Unix(c.takenUnix, 0)
		}
	}
	return n, true
}

// findEntry returns the metadata (sidecar) of the photo at the path file. It first tries the file
// name as it is, and then without a duplicate number such as "(1)" and without a suffix such as
// "-edited".
func (f *takeoutFolder) findEntry(file string) (takeoutEntry, bool) {
	if !f.isSorted {
		slices.SortStableFunc(f.sidecars, func(a, b takeoutEntry) int { return strings.Compare(a.stem, b.stem) })
		f.isSorted = true
	}
	base := normalizeName(path.Base(file))
	truncated := len(base) >= minTruncatedNameBytes
	plain := splitName(base)
	candidates := []photoName{plain}
	if stem, n := cutDuplicateNumber(plain.stem); n > 0 {
		candidates = append(candidates, photoName{strings.TrimSuffix(stem, ".mp"), plain.ext, n})
	}
	for _, r := range candidates {
		if stem, ok := cutEditedSuffix(r.stem, truncated); ok {
			stem = strings.TrimSuffix(stem, ".mp")
			candidates = append(candidates, photoName{stem, r.ext, r.duplicateNumber})
			if stem, n := cutDuplicateNumber(stem); n > 0 {
				candidates = append(candidates, photoName{stem, r.ext, n})
			}
		}
	}
	for _, r := range candidates {
		if c, ok := f.bestMatch(r, truncated, path.Dir(file)); ok {
			return c, true
		}
	}
	return takeoutEntry{}, false
}

// bestMatch returns the metadata file (sidecar) that best matches the photo name n. If truncated is
// true, n may be only a prefix of the original name. It prefers an exact stem, then an equal
// extension, and then the sidecar whose folder is closest to the photo's folder dir, because one
// disk may hold the exports of two users.
func (f *takeoutFolder) bestMatch(n photoName, truncated bool, dir string) (takeoutEntry, bool) {
	from, _ := slices.BinarySearchFunc(f.sidecars, n.stem, func(c takeoutEntry, stem string) int { return strings.Compare(c.stem, stem) })
	var matches, others []takeoutEntry
	for _, c := range f.sidecars[from:min(len(f.sidecars), from+maxCandidateSidecars)] {
		if c.stem != n.stem && !(truncated && strings.HasPrefix(c.stem, n.stem)) {
			break
		}
		if c.duplicateNumber == n.duplicateNumber {
			matches = append(matches, c)
		} else {
			others = append(others, c)
		}
	}
	if len(matches) == 0 && truncated && n.duplicateNumber == 0 && len(others) == 1 {
		return others[0], true // Takeout cuts sidecar names one character shorter than photo names, so two sidecars can collide and get a "(1)" that the photo lacks
	}
	if len(matches) == 0 {
		return takeoutEntry{}, false
	}
	return slices.MaxFunc(matches, func(a, b takeoutEntry) int {
		return cmp.Or(compareBools(a.stem == n.stem, b.stem == n.stem), compareBools(a.ext == n.ext, b.ext == n.ext), commonPrefixLen(a.dir, dir)-commonPrefixLen(b.dir, dir))
	}), true
}

// maxCandidateSidecars limits the number of sidecars with a matching stem that are considered for
// one photo.
const maxCandidateSidecars = 5000

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// commonPrefixLen returns the length in bytes of the common prefix of two paths.
func commonPrefixLen(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// cutEditedSuffix removes the suffix that Google adds to the name of an edited copy, or of a
// creation that shares the sidecar of its source. If the name is truncated, it also removes a partial
// suffix.
func cutEditedSuffix(stem string, truncated bool) (string, bool) {
	at := strings.LastIndexByte(stem, '-')
	if at < 0 {
		return "", false
	}
	word := stem[at+1:]
	_, isEdited := photometa.OriginalStem(stem + ".jpg")
	isPartial := truncated && !strings.ContainsFunc(word, func(r rune) bool { return !unicode.IsLetter(r) && r != ' ' })
	return stem[:at], isEdited && !strings.HasSuffix(word, ")") || isPartial || isListed(word, "effects|smile|mix")
}
