package export

import "redhen/appliance/i18n"

// Section is a top-level folder of the export of a user's data, other than the user's own files.
type Section int

// The sections, in the order in which [Source.Everything] lists them.
const (
	SectionAlbums Section = iota
	SectionSharedFolders
	SectionCalendars
	SectionContacts
	SectionSites
	SectionBuckets
	SectionServices
	sectionCount
)

// sectionTitleKeys must agree with package exportlayout, which recognises the sections in an import.
var sectionTitleKeys = [sectionCount]string{
	SectionAlbums:        "albums.title",
	SectionSharedFolders: "export.folders",
	SectionCalendars:     "export.calendars",
	SectionContacts:      "contacts.title",
	SectionSites:         "sites.title",
	SectionBuckets:       "bucket.title",
	SectionServices:      "services.title",
}

// Part returns the section's folder with the given content. It is not listed while it is empty.
func (s Section) Part(tr *i18n.Translator, content Folder) Part {
	return OptionalPart(tr.Translate(sectionTitleKeys[s]), content)
}
