// Package exportlayout recognises the top-level folders of a "Download everything" export in any
// language, so that an import reads only the folders that are meant for it.
package exportlayout

import (
	"path"

	"golang.org/x/text/unicode/norm"

	"redhen/appliance/i18n"
)

// Part says what a folder of an export holds.
type Part uint8

// The parts of an export. If exports are nested, the part that is listed last applies.
const (
	None        Part = iota // not in a folder of an export
	Collections             // one file for each calendar and address book
	Files                   // files and albums, including a second copy of each event and contact
	Hosted                  // websites, buckets and services
)

// Layout maps the absolute paths of the top-level folders of exports to their parts.
type Layout map[string]Part

// Observe records the folders beside a file if that is the text file that describes an export.
func (l Layout) Observe(file string) {
	if path.Ext(file) != ".txt" {
		return
	}
	for _, tr := range i18n.Languages() {
		if norm.NFC.String(path.Base(file)) != tr.Translate("export.about.file") {
			continue
		}
		for key, part := range map[string]Part{
			"export.calendars": Collections, "contacts.title": Collections,
			"files.title": Files, "albums.title": Files, "export.folders": Files,
			"sites.title": Hosted, "bucket.title": Hosted, "services.title": Hosted,
		} {
			l[path.Join("/", path.Dir(file), tr.Translate(key))] = part
		}
	}
}

// Find returns the recorded folder that is or contains name, and its part.
func (l Layout) Find(name string) (folder string, part Part) {
	name = path.Clean("/"+name) + "/"
	for i := range len(name) {
		if name[i] == '/' && l[name[:i]] > part {
			folder, part = name[:i], l[name[:i]]
		}
	}
	return folder, part
}
