package importer

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/cases"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
)

// A moment is what a camera wrote at once: IMG_1.HEIC with IMG_1.MOV or IMG_1_HEIC.MOV,
// PXL_1.MP.jpg with PXL_1.MP, a raw file with its JPEG. Its files share a stem, and a number.
var tail = regexp.MustCompile(`(?i)(_heic|_hevc|_jpg|\.mp)?\.[a-z0-9]{1,5}$`)

// maxStem leaves room in a name for a number and a tail, in bytes.
const maxStem = 230

// parts returns the stem and the tail of a name that a box can keep.
func parts(name string) (stem, rest string) {
	name = space.Fit(name)
	rest = tail.FindString(name)
	stem = strings.TrimSuffix(name, rest)
	if len(stem) > maxStem {
		stem = strings.ToValidUTF8(stem[:maxStem], "")
	}
	if strings.Trim(stem, ".") == "" {
		stem = "_"
	}
	return stem, rest
}

func fold(s string) string { return cases.Fold().String(s) }

// pair finds the items of one moment. They may lie in different parts of an export.
func (l *look) pair() {
	alike := map[string][]*item{}
	for _, it := range l.items {
		stem, _ := parts(it.name)
		folder := it.Folder()
		if !it.note.Taken.IsZero() { // unpacked parts differ further up
			folder = path.Base(folder)
		}
		key := folder + "/" + fold(stem)
		alike[key] = append(alike[key], it)
	}
	for _, all := range alike {
		slices.SortStableFunc(all, leading)
		for len(all) > 1 {
			all = gather(all)
		}
	}
}

// leading orders the files of a moment: first the one whose date counts.
func leading(a, b *item) int {
	rank := func(it *item) (n int) {
		if it.when.IsZero() {
			n = 2
		}
		if it.film {
			n++
		}
		return n
	}
	return rank(a) - rank(b)
}

// gather makes a moment of the first item and those that fit it, and returns the others.
func gather(alike []*item) (others []*item) {
	first, tails := alike[0], map[string]bool{}
	var mates []*item
	for _, it := range alike {
		_, rest := parts(it.name)
		if tails[fold(rest)] || !it.when.IsZero() && it.when.Sub(first.when).Abs() > zones {
			others = append(others, it)
			continue
		}
		tails[fold(rest)], mates = true, append(mates, it)
	}
	for _, it := range mates {
		if it.when.IsZero() && !first.when.IsZero() {
			it.when, it.said = first.when, true
		}
		if len(mates) > 1 {
			it.mates = mates
		}
	}
	return others
}

// moment returns the items of its moment that are in the plan, the leading one first.
func (it *item) moment() []*item {
	if it.mates == nil {
		return []*item{it}
	}
	return slices.DeleteFunc(slices.Clone(it.mates), func(m *item) bool { return m.state == dropped })
}

// day is when its moment is taken to have been: without a date, by the file's time.
func (it *item) day(zone *time.Location) time.Time {
	if it.mates != nil {
		it = it.mates[0]
	}
	if it.when.IsZero() {
		return photometa.Wall(it.ModTime.In(zone))
	}
	return it.when
}

// places are the paths that are taken, folded, and the same without their tails.
type places struct {
	paths, stems map[string]bool
	last         map[string]int // the highest number that a stem was given
}

func newPlaces() places { return places{map[string]bool{}, map[string]bool{}, map[string]int{}} }

func (p places) take(file string) {
	file = fold(file)
	p.paths[file], p.stems[strings.TrimSuffix(file, tail.FindString(file))] = true, true
}

// place puts the items in order and gives each that waits its path.
//
// Invariant: a moment gets the first number that is free when its turn comes. So it gets the
// same one again, whichever of the others have arrived meanwhile.
func (l *look) place(names places) {
	slices.SortFunc(l.items, func(a, b *item) int {
		return cmp.Or(b.day(l.Zone).Compare(a.day(l.Zone)), strings.Compare(a.Path, b.Path), cmp.Compare(a.Size, b.Size))
	})
	for _, it := range l.items {
		if it.at != "" {
			continue
		}
		moment := it.moment()
		stem, ok := names.beside(moment)
		if !ok {
			own, _ := parts(moment[0].name)
			day := it.day(l.Zone)
			stem = names.free(fmt.Sprintf("%s/%04d/%02d/%s", Top, day.Year(), day.Month(), own))
		}
		for _, m := range moment {
			if _, rest := parts(m.name); m.at == "" {
				m.at = stem + rest
				names.take(m.at)
			}
		}
	}
}

// beside returns the path without its tail of a file of the moment that is here, if the others fit beside it.
func (p places) beside(moment []*item) (stem string, ok bool) {
	at := slices.IndexFunc(moment, func(m *item) bool { return m.at != "" })
	if at < 0 {
		return "", false
	}
	stem = strings.TrimSuffix(moment[at].at, tail.FindString(moment[at].at))
	return stem, !slices.ContainsFunc(moment, func(m *item) bool {
		_, rest := parts(m.name)
		return m.at == "" && (p.paths[fold(stem+rest)] || space.CheckName(path.Base(stem+rest)) != nil)
	})
}

// free returns the stem, or the first one numbered after it that nothing has.
func (p places) free(stem string) string {
	key := fold(stem)
	for n := p.last[key] + 1; ; n++ {
		mark := ""
		if n > 1 {
			mark = fmt.Sprintf(" (%d)", n)
		}
		if !p.stems[key+mark] {
			p.last[key] = n
			return stem + mark
		}
	}
}
