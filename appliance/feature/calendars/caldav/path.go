package caldav

import (
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
)

const (
	davRootPath    = "/remote.php/dav"
	principalsPath = davRootPath + "/principals/users"
)

// protocolNames holds the names that differ between CalDAV and CardDAV.
type protocolNames struct {
	homeCollectionsPath  string // parent path of the users' home collections
	namespace, xmlPrefix string // XML namespace and prefix of the protocol's elements
	collectionType       string // resource type of a collection; also prefixes report names
	itemDataPropName     string // property that holds the content of an item
	mediaType            string
}

func protocolNamesFor(kind organizer.CollectionKind) protocolNames {
	if kind == organizer.KindAddressBook {
		return protocolNames{davRootPath + "/addressbooks/users", davxml.NamespaceCardDAV, "card:", "addressbook", "address-data", "text/vcard"}
	}
	return protocolNames{davRootPath + "/calendars", davxml.NamespaceCalDAV, "cal:", "calendar", "calendar-data", "text/calendar"}
}

// pathLevel is the kind of resource that a path refers to.
type pathLevel int

const (
	levelAncestor pathLevel = iota // an ancestor of the principal or of a home collection
	levelPrincipal
	levelHomeCollection
	levelCollection
	levelItem
)

// resourcePath is a parsed CalDAV or CardDAV request path.
type resourcePath struct {
	level pathLevel
	// basePath is the path as requested, truncated after the home collection. It ends with a slash.
	basePath string
	kind     organizer.CollectionKind
	// collectionName is the name of the collection, and itemName is the file name of the item.
	collectionName, itemName string
}

// parseResourcePath parses a request path. It returns [space.ErrNotFound] for a path that does not
// belong to the user.
func parseResourcePath(path, login string) (resourcePath, error) {
	path, err := space.Clean(path)
	if err != nil {
		return resourcePath{}, err
	}
	calendars, books := protocolNamesFor(organizer.KindCalendar).homeCollectionsPath, protocolNamesFor(organizer.KindAddressBook).homeCollectionsPath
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
			level := levelHomeCollection + pathLevel(len(names)-1)
			names = append(names, "", "")
			return resourcePath{level, base, kind, names[1], names[2]}, nil
		}
	}
	return resourcePath{}, space.ErrNotFound
}

func (p resourcePath) collectionHref(name string) string { return p.basePath + name + "/" }

func (p resourcePath) href() string {
	if p.level < levelCollection {
		return p.basePath
	}
	return p.collectionHref(p.collectionName) + p.itemName
}

// loadCollection returns the collection that the request addresses or that contains the addressed
// item.
func (s *requestState) loadCollection() (organizer.Collection, error) {
	c, err := s.organizer.Collection(s.ctx(), s.UserFS, s.target.kind, s.target.collectionName)
	if err == nil && !c.IsOwn() {
		c.Files.CatchUp(s.ctx(), true) // the caller of Serve waits only for the user's own space
		if s.Request.Method == "PROPFIND" || s.Request.Method == "REPORT" {
			err = c.Files.CheckComplete()
		}
	}
	return c, err
}
