package caldav

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"strconv"
	"strings"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
)

// tokenStart makes a URI of a token, as RFC 6578 wants it.
const tokenStart = "urn:redhen:sync:"

func dav(local string) xml.Name { return davxml.Name(davxml.DAV, local) }
func cal(local string) xml.Name { return davxml.Name(davxml.CalDAV, local) }

func byName(a, b xml.Name) int {
	return cmp.Or(cmp.Compare(a.Space, b.Space), cmp.Compare(a.Local, b.Local))
}

// each returns every word between two pieces of XML.
func each(before string, words []string, after string) string {
	return before + strings.Join(words, after+before) + after
}

func reports(names ...string) string {
	return each("<d:supported-report><d:report><", names, "/></d:report></d:supported-report>")
}

func privileges(names string) string {
	return each("<d:privilege><d:", strings.Fields(names), "/></d:privilege>")
}

func (q *request) principalHref() string { return davxml.Href(principals + "/" + q.Login + "/") }

// sharedProps are those that every path has; Apple's programs ask for the principal at all of them.
func (q *request) sharedProps() map[xml.Name]string {
	return map[xml.Name]string{
		dav("current-user-principal"):     q.principalHref(),
		dav("owner"):                      q.principalHref(),
		dav("principal-collection-set"):   davxml.Href(principals + "/"),
		dav("current-user-privilege-set"): privileges("read read-current-user-privilege-set write write-properties write-content bind unbind"),
	}
}

// principalResource is the principal, or a folder on the way to it, which names the homes too: some programs ask no further.
func (q *request) principalResource() resource {
	home := func(kind organizer.Kind) string { return davxml.Href(dialectOf(kind).homes + "/" + q.Login + "/") }
	props := map[xml.Name]string{
		dav("resourcetype"):                                 "<d:collection/>",
		dav("principal-URL"):                                q.principalHref(),
		dav("current-user-privilege-set"):                   privileges("read read-current-user-privilege-set"),
		dav("supported-report-set"):                         reports("d:expand-property", "d:principal-property-search", "d:principal-search-property-set"),
		cal("calendar-home-set"):                            home(organizer.Calendar),
		davxml.Name(davxml.CardDAV, "addressbook-home-set"): home(organizer.Book),
	}
	if q.at.level == atPrincipal {
		props[dav("resourcetype")] += "<d:principal/>"
		props[dav("displayname")] = davxml.Text(cmp.Or(q.FullName, q.Login))
		props[dav("group-membership")] = ""
		props[cal("calendar-user-address-set")] = q.principalHref() // redhen knows nobody's mail address
		props[cal("calendar-user-type")] = "INDIVIDUAL"
		props[davxml.Name(davxml.CalServer, "calendar-proxy-read-for")] = ""
		props[davxml.Name(davxml.CalServer, "calendar-proxy-write-for")] = ""
	}
	return resource{q.at.base, props}
}

func (q *request) homeResource(home space.Info) resource {
	props := storedProps(home.Props)
	props[dav("resourcetype")] = "<d:collection/>"
	props[dav("supported-report-set")] = ""
	return resource{q.at.base, props}
}

func (q *request) collectionResource(c organizer.Collection, token string) resource {
	d, props := dialectOf(c.Kind), storedProps(c.Props)
	props[dav("resourcetype")] = "<d:collection/><" + d.prefix + d.collection + "/>"
	props[dav("displayname")] = davxml.Text(q.title(c))
	props[dav("sync-token")] = tokenStart + token
	props[dav("supported-report-set")] = reports("d:sync-collection", d.prefix+d.collection+"-multiget", d.prefix+d.collection+"-query")
	props[davxml.Name(davxml.CalServer, "getctag")] = tokenStart + token
	props[davxml.Name(d.space, "max-resource-size")] = strconv.Itoa(organizer.MaxItem)
	props[davxml.Name(d.space, "supported-collation-set")] = each("<"+d.prefix+"supported-collation>", collations(), "</"+d.prefix+"supported-collation>")
	if c.Kind == organizer.Book {
		// 4.0 is taken too. Were it offered, DAVx5 would write it, and iPhones read its photos and groups badly.
		props[davxml.Name(d.space, "supported-address-data")] = `<card:address-data-type content-type="text/vcard" version="3.0"/>`
		return resource{q.at.collectionHref(c.Name), props}
	}
	props[cal("supported-calendar-data")] = `<cal:calendar-data content-type="text/calendar" version="2.0"/>`
	props[cal("supported-calendar-component-set")] = each(`<cal:comp name="`, componentsOf(c), `"/>`)
	if name := davxml.Name(davxml.AppleICal, "calendar-color"); props[name] == "" {
		props[name] = c.Colour
	}
	return resource{q.at.collectionHref(c.Name), props}
}

// title is that of a collection; the one that everybody has at first is called as on the pages.
func (q *request) title(c organizer.Collection) string {
	if c.Title == organizer.Personal && len(c.Props[organizer.TitleProp]) == 0 {
		return q.Words.Say("agenda.personal")
	}
	return c.Title
}

func (q *request) itemResource(it organizer.Item) resource {
	return resource{q.at.collectionHref(q.at.name) + it.Name, map[xml.Name]string{
		dav("resourcetype"):     "",
		dav("getetag"):          davxml.Text(it.ETag()),
		dav("getcontenttype"):   q.mediaType(it),
		dav("getcontentlength"): strconv.FormatInt(it.Size, 10),
		dav("getlastmodified"):  it.ModTime.UTC().Format(http.TimeFormat),
	}}
}

func (q *request) mediaType(it organizer.Item) string {
	t := dialectOf(q.at.kind).mediaType + "; charset=utf-8"
	if it.Component() != "" {
		t += "; component=" + strings.ToLower(it.Component())
	}
	return t
}
