package importer

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/cases"

	"redhen/appliance/files/space"
	"redhen/appliance/media/filetype"
	"redhen/appliance/media/photometa"
)

// maxNameBytes limits the length of a file name, so that there is room for a number such as " (2)"
// and for the extension of a sidecar.
const maxNameBytes = 234

func foldCase(s string) string { return cases.Fold().String(s) }

func trimExtension(name string) string { return strings.TrimSuffix(name, path.Ext(name)) }

// namePattern derives the name of one file from the prefix that all files of its shot share.
type namePattern struct {
	suffix      string // such as "-edited.jpg"
	isAppleEdit bool   // the name has an E inside the prefix, as in "IMG_E1234.HEIC"
}

// appleEditOffset is the position of the E in "IMG_E1234".
const appleEditOffset = len("IMG_")

func removeAppleEditMark(name string) string {
	if photometa.IsAppleEditName(name) {
		return name[:appleEditOffset] + name[appleEditOffset+1:]
	}
	return name
}

// apply returns the path of the file for a prefix that includes the folder.
func (n namePattern) apply(prefix string) string {
	if !n.isAppleEdit {
		return prefix + n.suffix
	}
	dir, name := path.Split(prefix + n.suffix)
	at := min(len(name), appleEditOffset)
	if marked := name[:at] + "E" + name[at:]; photometa.IsAppleEditName(marked) {
		return dir + marked
	}
	return prefix + "-edited" + n.suffix // a user has renamed the original
}

// prefixOf is the inverse of apply. It also accepts the path of a file that a user has renamed.
func (n namePattern) prefixOf(file string) string {
	dir, name := path.Split(file)
	if n.isAppleEdit {
		name = removeAppleEditMark(name)
	}
	if at := len(name) - len(n.suffix); at > 0 && strings.EqualFold(name[at:], n.suffix) {
		return dir + name[:at]
	}
	return dir + trimExtension(name)
}

// splitNames splits the names of a shot's files into a shared prefix and one pattern per file. A
// number after the prefix keeps the names matching: "IMG_1 (2).jpg" and "IMG_1 (2)-edited.jpg".
func splitNames(files []*mediaItem) (prefix string, patterns []namePattern) {
	shared := []rune(files[0].shot.stem)
	names := make([][]rune, len(files))
	for i, it := range files {
		names[i] = []rune(removeAppleEditMark(it.destName))
		n := 0
		for n < min(len(shared), len(names[i])) && unicode.ToLower(names[i][n]) == shared[n] {
			n++
		}
		shared = shared[:n]
	}
	prefix = string(names[0][:len(shared)])
	for i, it := range files {
		suffix := string(names[i][len(shared):])
		patterns = append(patterns, namePattern{suffix, photometa.IsAppleEditName(it.destName)})
		prefix = strings.ToValidUTF8(prefix[:min(len(prefix), max(0, maxNameBytes-len(suffix)))], "")
	}
	if strings.Trim(prefix, ".") == "" {
		prefix = "_"
	}
	return prefix, patterns
}

// pathAllocator tracks the destination paths that are taken, case-folded, both with and without
// their extensions.
type pathAllocator struct {
	paths, stems  map[string]bool
	highestNumber map[string]int // the highest n used in " (n)", by prefix and name patterns
}

func newPathAllocator() pathAllocator {
	return pathAllocator{map[string]bool{}, map[string]bool{}, map[string]int{}}
}

func (p pathAllocator) markTaken(file string) {
	file = foldCase(file)
	stem := trimExtension(file)
	if isAttachmentName(file) && filetype.KindOf(stem).IsPhotoOrVideo() { // such as "a.jpg.xmp"
		stem = trimExtension(stem)
	}
	p.paths[file], p.stems[stem] = true, true
}

// assignPaths sorts the items and assigns a destination path to each one that is still to be
// copied. If the name of one file of a shot is taken, all of them get a number such as " (2)".
//
// Invariant: in sort order, each shot gets the first number that is free. A repeated import
// therefore gives it the same number, whichever other files have been imported in the meantime.
func (s *scanner) assignPaths(names pathAllocator) {
	slices.SortFunc(s.items, func(a, b *mediaItem) int {
		return cmp.Or(b.shot.date(s.DefaultTimeZone).Compare(a.shot.date(s.DefaultTimeZone)), strings.Compare(a.Path, b.Path), cmp.Compare(a.Size, b.Size))
	})
	for _, it := range s.items {
		if it.destPath != "" {
			continue
		}
		files := it.shot.remainingFiles()
		name, patterns := splitNames(files)
		prefix, ok := names.existingPrefix(files, patterns)
		if !ok {
			day := it.shot.date(s.DefaultTimeZone)
			prefix = names.allocatePrefix(fmt.Sprintf("%s/%04d/%02d/%s", PhotosDir, day.Year(), day.Month(), name), patterns)
		}
		for i, f := range files {
			if f.destPath == "" {
				f.destPath = space.SanitizePath(patterns[i].apply(prefix))
				names.markTaken(f.destPath)
			}
		}
	}
}

// existingPrefix looks for a file of a shot that is already in the store, and returns the prefix of
// its path. The result ok is false if there is none or if the other files cannot be stored next to
// it.
func (p pathAllocator) existingPrefix(files []*mediaItem, patterns []namePattern) (prefix string, ok bool) {
	at := slices.IndexFunc(files, func(it *mediaItem) bool { return it.destPath != "" })
	if at < 0 {
		return "", false
	}
	prefix = patterns[at].prefixOf(files[at].destPath)
	for i, it := range files {
		if file := patterns[i].apply(prefix); it.destPath == "" && (p.paths[foldCase(file)] || space.CheckName(path.Base(file)) != nil) {
			return "", false
		}
	}
	return prefix, true
}

// allocatePrefix returns prefix, or its first numbered variant, for which all names are free.
func (p pathAllocator) allocatePrefix(prefix string, patterns []namePattern) string {
	numbered, key := prefix, foldCase(fmt.Sprint(prefix, patterns))
	isTaken := func(n namePattern) bool { return p.stems[trimExtension(foldCase(n.apply(numbered)))] }
	for n := max(p.highestNumber[key]+1, 2); slices.ContainsFunc(patterns, isTaken); n++ {
		numbered, p.highestNumber[key] = fmt.Sprintf("%s (%d)", prefix, n), n
	}
	return numbered
}
