package caldav

import (
	"slices"
	"strings"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
)

const (
	root       = "/remote.php/dav"
	principals = root + "/principals/users"
)

// A dialect is what CalDAV and CardDAV call by different names.
type dialect struct {
	homes         string // the path that the person's name follows
	space, prefix string // of its elements
	collection    string // the type of one, and how its reports begin
	data          string // the property that holds an item's bytes
	mediaType     string
}

func dialectOf(kind organizer.Kind) dialect {
	if kind == organizer.Book {
		return dialect{root + "/addressbooks/users", davxml.CardDAV, "card:", "addressbook", "address-data", "text/vcard"}
	}
	return dialect{root + "/calendars", davxml.CalDAV, "cal:", "calendar", "calendar-data", "text/calendar"}
}

// A level is what a path stands for.
type level int

const (
	onTheWay level = iota // to the principal or to a home
	atPrincipal
	atHome
	atCollection
	atItem
)

// An address is a path of this door, taken apart.
type address struct {
	level level
	// base is the path down to the home at most, as it was asked for, with a slash at its end.
	base string
	kind organizer.Kind
	// name is that of the collection, file that of the item.
	name, file string
}

// addressOf takes a path apart; one that is not the person's is space.ErrNotFound.
func addressOf(path, login string) (address, error) {
	path, err := space.Clean(path)
	if err != nil {
		return address{}, err
	}
	calendars, books := dialectOf(organizer.Calendar).homes, dialectOf(organizer.Book).homes
	if slices.Contains([]string{"/", "/principals", "/principals/users", root, root + "/principals", principals, calendars, root + "/addressbooks", books}, path) {
		return address{base: strings.TrimSuffix(path, "/") + "/"}, nil
	}
	for top, kind := range map[string]organizer.Kind{principals: "", "/principals/users": "", calendars: organizer.Calendar, books: organizer.Book} {
		rest, below := strings.CutPrefix(path, top+"/")
		names := strings.Split(rest, "/")
		switch base := top + "/" + names[0] + "/"; {
		case !below || !strings.EqualFold(names[0], login):
		case kind == "" && len(names) == 1:
			return address{level: atPrincipal, base: base}, nil
		case kind != "" && len(names) <= 3:
			at := atHome + level(len(names)-1)
			names = append(names, "", "")
			return address{at, base, kind, names[1], names[2]}, nil
		}
	}
	return address{}, space.ErrNotFound
}

func (a address) collectionHref(name string) string { return a.base + name + "/" }

func (a address) href() string {
	if a.level < atCollection {
		return a.base
	}
	return a.collectionHref(a.name) + a.file
}

// collection returns the one that the request is for, or in.
func (q *request) collection() (organizer.Collection, error) {
	return q.organizer.Collection(q.ctx(), q.Files, q.at.kind, q.at.name)
}
