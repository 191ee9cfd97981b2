package space

import "strings"

// These top-level folders have a fixed meaning in stored data, whichever features a box has.
const (
	CalendarsFolder = "Calendars" // in a personal space; has a folder for each calendar
	ContactsFolder  = "Contacts"  // in a personal space; has a folder for each address book
	ReactionsFolder = ".about"    // in an album; stores its hearts and comments
)

// IsShareablePath reports whether a folder with the given clean path can be shared in place.
func IsShareablePath(path string) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return top != "" && !strings.EqualFold(top, CalendarsFolder) && !strings.EqualFold(top, ContactsFolder)
}
