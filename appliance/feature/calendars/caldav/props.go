package caldav

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"strconv"
	"strings"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
)

// syncTokenPrefix turns a sync token into a URI, as RFC 6578 requires.
const syncTokenPrefix = "urn:redhen:sync:"

func davName(local string) xml.Name    { return davxml.Name(davxml.NamespaceDAV, local) }
func calDAVName(local string) xml.Name { return davxml.Name(davxml.NamespaceCalDAV, local) }

func compareXMLNames(a, b xml.Name) int {
	return cmp.Or(cmp.Compare(a.Space, b.Space), cmp.Compare(a.Local, b.Local))
}

// wrapEach wraps each value in the XML fragments before and after, and concatenates the results.
func wrapEach(before string, values []string, after string) string {
	return before + strings.Join(values, after+before) + after
}

func supportedReportsXML(names ...string) string {
	return wrapEach("<d:supported-report><d:report><", names, "/></d:report></d:supported-report>")
}

func privilegesXML(names string) string {
	return wrapEach("<d:privilege><d:", strings.Fields(names), "/></d:privilege>")
}

func (s *requestState) principalHref() string {
	return davxml.HrefElement(principalPathOf(s.Login))
}

// commonProps returns the properties that every resource has. Apple clients ask for the principal
// at every path.
func (s *requestState) commonProps() map[xml.Name]string {
	return map[xml.Name]string{
		davName("current-user-principal"):     s.principalHref(),
		davName("owner"):                      s.principalHref(),
		davName("principal-collection-set"):   davxml.HrefElement(principalsPath + "/"),
		davName("current-user-privilege-set"): privilegesXML(readPrivileges + " write write-properties write-content bind unbind"),
	}
}

// principalResource returns the WebDAV resource for the user's principal URL or for one of its
// parent paths. The parent paths also report the user's calendar and address book home collections,
// because some clients never go on to query the principal.
func (s *requestState) principalResource() davResource {
	home := func(kind organizer.CollectionKind) string {
		return davxml.HrefElement(protocolNamesFor(kind).homeCollectionsPath + "/" + s.Login + "/")
	}
	props := map[xml.Name]string{
		davName("resourcetype"):                                      "<d:collection/>",
		davName("principal-URL"):                                     s.principalHref(),
		davName("current-user-privilege-set"):                        privilegesXML(readPrivileges),
		davName("supported-report-set"):                              supportedReportsXML("d:expand-property", "d:principal-property-search", "d:principal-search-property-set"),
		calDAVName("calendar-home-set"):                              home(organizer.KindCalendar),
		davxml.Name(davxml.NamespaceCardDAV, "addressbook-home-set"): home(organizer.KindAddressBook),
	}
	if s.target.level == levelPrincipal {
		props[davName("resourcetype")] += "<d:principal/>"
		props[davName("displayname")] = davxml.EscapeText(cmp.Or(s.FullName, s.Login))
		props[davName("group-membership")] = ""
		props[calDAVName("calendar-user-address-set")] = s.principalHref() // use the principal URL, because redhen does not know users' email addresses
		props[calDAVName("calendar-user-type")] = "INDIVIDUAL"
		props[davxml.Name(davxml.NamespaceCalendarServer, "calendar-proxy-read-for")] = ""
		props[davxml.Name(davxml.NamespaceCalendarServer, "calendar-proxy-write-for")] = ""
	}
	return davResource{s.target.basePath, props}
}

func (s *requestState) homeResource(home space.Info) davResource {
	props := decodeStoredProps(home.Props)
	props[davName("resourcetype")] = "<d:collection/>"
	props[davName("supported-report-set")] = ""
	return davResource{s.target.basePath, props}
}

func (s *requestState) collectionResource(c organizer.Collection, state organizer.Snapshot) davResource {
	d, props := protocolNamesFor(c.Kind), decodeStoredProps(c.Props)
	props[davName("resourcetype")] = "<d:collection/><" + d.xmlPrefix + d.collectionType + "/>"
	props[davName("displayname")] = davxml.EscapeText(s.collectionDisplayName(c))
	props[davName("supported-report-set")] = supportedReportsXML("d:sync-collection", d.xmlPrefix+d.collectionType+"-multiget", d.xmlPrefix+d.collectionType+"-query")
	addAccessProps(props, c)
	if state.SyncToken != "" {
		props[davName("sync-token")] = syncTokenPrefix + state.SyncToken
		props[davxml.Name(davxml.NamespaceCalendarServer, "getctag")] = syncTokenPrefix + state.CTag
	}
	props[davxml.Name(d.namespace, "max-resource-size")] = strconv.Itoa(organizer.MaxItemBytes)
	props[davxml.Name(d.namespace, "supported-collation-set")] = wrapEach("<"+d.xmlPrefix+"supported-collation>", supportedCollations(), "</"+d.xmlPrefix+"supported-collation>")
	if c.Kind == organizer.KindAddressBook {
		// vCard 4.0 is accepted but not advertised. If it were advertised, the Android client DAVx5
		// would write contacts in that version, and iPhones handle vCard 4.0 photos and groups
		// poorly.
		props[davxml.Name(d.namespace, "supported-address-data")] = `<card:address-data-type content-type="text/vcard" version="3.0"/>`
		return davResource{s.target.collectionHref(c.Name), props}
	}
	props[calDAVName("supported-calendar-data")] = `<cal:calendar-data content-type="text/calendar" version="2.0"/>`
	props[calDAVName("supported-calendar-component-set")] = wrapEach(`<cal:comp name="`, c.SupportedComponents(), `"/>`)
	if name := davxml.Name(davxml.NamespaceAppleICal, "calendar-color"); props[name] == "" {
		props[name] = c.Colour
	}
	return davResource{s.target.collectionHref(c.Name), props}
}

// collectionDisplayName returns the display name of a collection. The default collection that every user
// starts with has the same translated name as in the web interface.
func (s *requestState) collectionDisplayName(c organizer.Collection) string {
	if c.Title == organizer.DefaultCollectionName && len(c.Props[organizer.TitleProp]) == 0 {
		return s.Translator.Translate("agenda.personal")
	}
	return c.Title
}

func (s *requestState) itemResource(c organizer.Collection, it organizer.Item) davResource {
	props := map[xml.Name]string{
		davName("resourcetype"):     "",
		davName("getetag"):          davxml.EscapeText(it.ETag()),
		davName("getcontenttype"):   s.itemContentType(it),
		davName("getcontentlength"): strconv.FormatInt(it.Size, 10),
		davName("getlastmodified"):  it.ModTime.UTC().Format(http.TimeFormat),
	}
	addAccessProps(props, c)
	return davResource{s.target.collectionHref(s.target.collectionName) + it.Name, props}
}

func (s *requestState) itemContentType(it organizer.Item) string {
	t := protocolNamesFor(s.target.kind).mediaType + "; charset=utf-8"
	if it.ComponentName() != "" {
		t += "; component=" + strings.ToLower(it.ComponentName())
	}
	return t
}
