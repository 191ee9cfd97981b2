package timeline

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"redhen/appliance/media/photometa"
)

// Person is somebody whom the owner's photos name, usually because another app recognized a face.
type Person struct {
	Name string
	// Count is the number of items that name the person.
	Count int
	// CoverIndex is the index of the newest item among those that name the fewest other people.
	CoverIndex int
}

// People returns the people in the items of o, beginning with the one who is in the most. It ignores
// the photos that other users share or have added.
func (o *Timeline) People() []Person {
	people := map[string]Person{}
	namesOfItem := o.index.namesByItem()
	for i := range o.Len() {
		if o.isShared(i) {
			continue
		}
		names := namesOfItem[o.unfilteredIndex(i)]
		for _, name := range names {
			p, isKnown := people[name]
			if !isKnown || len(names) < len(namesOfItem[o.unfilteredIndex(p.CoverIndex)]) {
				p.CoverIndex = i
			}
			people[name] = Person{name, p.Count + 1, p.CoverIndex}
		}
	}
	return slices.SortedFunc(maps.Values(people), func(a, b Person) int {
		return cmp.Or(b.Count-a.Count, strings.Compare(a.Name, b.Name))
	})
}

// WherePerson returns a timeline of the items that [Timeline.People] counts for a name.
func (o *Timeline) WherePerson(name string) *Timeline {
	namesOfItem := o.index.namesByItem()
	return o.selectItems(func(source *Shared, at int32) bool {
		return source == nil && slices.Contains(namesOfItem[at], name)
	})
}

// namesByItem returns the distinct names in the owner's files, by the index of their item.
func (pi *photoIndex) namesByItem() map[int32][]string {
	names := map[int32][]string{}
	for k, index := range pi.textIndexes() {
		folder := pi.folders[k]
		for _, use := range index.labelUses {
			l, n := index.labels[use.text], pi.firstFileIndex[folder]+use.file
			if l.kind != photometa.Person || !pi.describesItem(n, false) || folder.files.at(use.file).isAddedByOther() {
				continue
			}
			if at := pi.itemIndexOfFile[n]; !slices.Contains(names[at], l.text) {
				names[at] = append(names[at], l.text)
			}
		}
	}
	return names
}
