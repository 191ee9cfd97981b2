package caldav

import (
	"slices"
	"strings"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
)

const (
	davRootPath    = "/remote.php/dav"
	principalsPath = davRootPath + "/principals/users"
)

// A dialect is what NamespaceCalDAV and NamespaceCardDAV call by different names.
type protocolNames struct {
	homesPath            string // the path that the person's name follows
	namespace, xmlPrefix string // of its elements
	collectionType       string // the type of one, and how its reports begin
	dataProp             string // the property that holds an item's bytes
	mediaType            string
}

func protocolNamesFor(kind organizer.CollectionKind) protocolNames {
	if kind == organizer.KindAddressBook {
		return protocolNames{davRootPath + "/addressbooks/users", davxml.NamespaceCardDAV, "card:", "addressbook", "address-data", "text/vcard"}
	}
	return protocolNames{davRootPath + "/calendars", davxml.NamespaceCalDAV, "cal:", "calendar", "calendar-data", "text/calendar"}
}

// A level is what a path stands for.
type pathLevel int

const (
	levelAncestor pathLevel = iota // to the principal or to a home
	levelPrincipal
	levelHome
	levelCollection
	levelItem
)

// An address is a path of this door, taken apart.
type resourcePath struct {
	level pathLevel
	// basePath is the path down to the home at most, as it was asked for, with a slash at its end.
	basePath string
	kind     organizer.CollectionKind
	// collectionName is that of the collection, file that of the item.
	collectionName, itemName string
}

// parseResourcePath takes a path apart; one that is not the person's is space.ErrNotFound.
func parseResourcePath(path, login string) (resourcePath, error) {
	path, err := space.Clean(path)
	if err != nil {
		return resourcePath{}, err
	}
	calendars, books := protocolNamesFor(organizer.KindCalendar).homesPath, protocolNamesFor(organizer.KindAddressBook).homesPath
	if slices.Contains([]string{"/", "/principals", "/principals/users", davRootPath, davRootPath + "/principals", principalsPath, calendars, davRootPath + "/addressbooks", books}, path) {
		return resourcePath{basePath: strings.TrimSuffix(path, "/") + "/"}, nil
	}
	for prefix, kind := range map[string]organizer.CollectionKind{principalsPath: "", "/principals/users": "", calendars: organizer.KindCalendar, books: organizer.KindAddressBook} {
		rest, hasPrefix := strings.CutPrefix(path, prefix+"/")
		names := strings.Split(rest, "/")
		switch base := prefix + "/" + names[0] + "/"; {
		case !hasPrefix || !strings.EqualFold(names[0], login):
		case kind == "" && len(names) == 1:
			return resourcePath{level: levelPrincipal, basePath: base}, nil
		case kind != "" && len(names) <= 3:
			level := levelHome + pathLevel(len(names)-1)
			names = append(names, "", "")
			return resourcePath{level, base, kind, names[1], names[2]}, nil
		}
	}
	return resourcePath{}, space.ErrNotFound
}

func (a resourcePath) collectionHref(name string) string { return a.basePath + name + "/" }

func (a resourcePath) href() string {
	if a.level < levelCollection {
		return a.basePath
	}
	return a.collectionHref(a.collectionName) + a.itemName
}

// loadCollection returns the one that the request is for, or in.
func (q *requestState) loadCollection() (organizer.Collection, error) {
	return q.organizer.Collection(q.ctx(), q.Files, q.target.kind, q.target.collectionName)
}
