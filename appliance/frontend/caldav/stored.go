package caldav

import (
	"encoding/xml"
	"errors"
	"net/http"
	"slices"
	"strings"

	"redhen/appliance/feature/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/davxml"
	"redhen/raftnode/fsm/catalog"
)

// Keys of stored properties, beside those of package organizer.
const (
	// storedStart begins the key of one that means nothing here; its namespace, a space and its name follow. Its value is XML.
	storedStart = "caldav "
	// componentsProp names what a calendar was made for, with spaces between.
	componentsProp = "caldav.components"
)

// maxChanges is how many properties one request changes.
const maxChanges = 64

// meant returns the keys of the properties that pages show too. Their values are plain text.
func meant() map[xml.Name]string {
	return map[xml.Name]string{
		dav("displayname"): organizer.TitleProp,
		davxml.Name(davxml.AppleICal, "calendar-color"): organizer.ColourProp,
		davxml.Name(davxml.AppleICal, "calendar-order"): organizer.OrderProp,
	}
}

// storedProps returns those that programs have set.
func storedProps(stored map[string][]byte) map[xml.Name]string {
	props := map[xml.Name]string{}
	for key, value := range stored {
		if name, ok := strings.CutPrefix(key, storedStart); ok {
			at := strings.LastIndexByte(name, ' ')
			props[davxml.Name(name[:max(at, 0)], name[at+1:])] = strings.TrimPrefix(string(value), " ")
		}
	}
	for name, key := range meant() {
		if value := stored[key]; len(value) > 0 {
			props[name] = davxml.Text(string(value))
		}
	}
	return props
}

// componentsOf returns what a calendar is for. It tells apps where to offer it; whatever they put there is kept.
func componentsOf(c organizer.Collection) []string {
	all := []string{"VEVENT", "VTODO", "VJOURNAL"}
	chosen := slices.DeleteFunc(slices.Clone(all), func(s string) bool { return !strings.Contains(string(c.Props[componentsProp]), s) })
	if len(chosen) == 0 {
		return all
	}
	return chosen
}

// protected reports whether a property is one that this door works out.
func protected(n xml.Name) bool {
	own := map[string]string{
		davxml.DAV: "resourcetype getetag getcontenttype getcontentlength getlastmodified sync-token supported-report-set owner " +
			"current-user-principal current-user-privilege-set principal-collection-set",
		davxml.CalDAV:    "supported-calendar-component-set supported-calendar-data supported-collation-set max-resource-size",
		davxml.CardDAV:   "supported-address-data supported-collation-set max-resource-size",
		davxml.CalServer: "getctag",
	}
	return slices.Contains(strings.Fields(own[n.Space]), n.Local)
}

// A change is the properties that a request sets and removes.
type change struct {
	props          map[string][]byte // by their keys; nil for one that is removed
	taken, refused []xml.Name
}

func changeIn(body *davxml.Element) (change, error) {
	c := change{props: map[string][]byte{}}
	for _, step := range body.Elements() {
		for _, p := range step.Child(davxml.DAV, "prop").Elements() {
			c.add(p, step.Is(davxml.DAV, "remove"))
		}
	}
	size := 0
	for key, value := range c.props {
		size += len(key) + len(value)
	}
	if len(c.taken)+len(c.refused) > maxChanges || size > catalog.MaxProps/2 {
		return c, space.ErrTooMany
	}
	return c, nil
}

func (c *change) add(p *davxml.Element, remove bool) {
	if protected(p.Name) {
		c.refused = append(c.refused, p.Name)
		return
	}
	key, plain := meant()[p.Name]
	value := []byte(p.Text())
	if !plain { // behind a space, so that an empty one is still there
		key, value = storedStart+p.Name.Space+" "+p.Name.Local, []byte(" "+p.Inner())
	}
	if remove || len(value) == 0 {
		value = nil
	}
	c.props[key], c.taken = value, append(c.taken, p.Name)
}

// proppatch changes all properties or none. Apple's programs keep their default alarms at a home.
func (q *request) proppatch() error {
	body, err := davxml.Read(q.R)
	if err != nil {
		return err
	}
	c, err := changeIn(body)
	if err != nil {
		return err
	}
	if len(c.taken)+len(c.refused) == 0 {
		return refuse(http.StatusBadRequest, "")
	}
	folder, err := q.folder()
	if err != nil {
		return err
	}
	if folder == "" {
		c.taken, c.refused = nil, append(c.taken, c.refused...)
	}
	status := http.StatusFailedDependency
	if len(c.refused) == 0 {
		done, err := q.Files.SetProps(q.ctx(), folder, c.props, space.WriteOptions{})
		if err != nil {
			return err
		}
		q.kept(done)
		status = http.StatusOK
	}
	a := davxml.Begin(q.W, davxml.Asked{}, slices.Concat(c.taken, c.refused)...)
	a.Statuses(q.at.href(), davxml.Status{Code: status, Names: c.taken}, davxml.Status{Code: http.StatusForbidden, Names: c.refused})
	a.End()
	return nil
}

// folder returns the path in the space of a home or a collection; else "".
func (q *request) folder() (string, error) {
	switch q.at.level {
	case atHome:
		home, err := q.organizer.Home(q.ctx(), q.Files, q.at.kind)
		return home.Path, err
	case atCollection:
		c, err := q.collection()
		return c.Path, err
	}
	return "", nil
}

// makeCollection makes a calendar or an address book, whichever its home holds.
func (q *request) makeCollection() error {
	d := dialectOf(q.at.kind)
	if q.at.level < atCollection {
		return q.notAllowed()
	}
	if q.at.level == atItem || q.R.Method == "MKCALENDAR" && q.at.kind != organizer.Calendar {
		return refuse(http.StatusForbidden, "<"+d.prefix+d.collection+"-collection-location-ok/>")
	}
	body, err := davxml.Read(q.R)
	if err != nil {
		return err
	}
	props, err := q.firstProps(body)
	if err != nil {
		return err
	}
	a, err := q.organizer.Make(q.ctx(), q.Files, q.at.kind, q.at.name, props)
	if errors.Is(err, space.ErrExists) {
		return &davxml.Refusal{Status: http.StatusMethodNotAllowed, Condition: "<d:resource-must-be-null/>", Err: err}
	}
	if err != nil {
		return err
	}
	return q.done(a, true)
}

// firstProps returns the properties with which a collection is to be made. A type that is not
// that of its home is refused: Apple's programs would make a subscription so, and find an empty calendar.
func (q *request) firstProps(body *davxml.Element) (map[string][]byte, error) {
	c, err := changeIn(body)
	if err != nil {
		return nil, err
	}
	for _, set := range body.All(davxml.DAV, "set") {
		d, prop := dialectOf(q.at.kind), set.Child(davxml.DAV, "prop")
		if t := prop.Child(davxml.DAV, "resourcetype"); t != nil && t.Child(d.space, d.collection) == nil {
			return nil, refuse(http.StatusForbidden, "<d:valid-resourcetype/>")
		}
		for _, name := range []string{"VEVENT", "VTODO", "VJOURNAL"} {
			if slices.ContainsFunc(prop.Child(davxml.CalDAV, "supported-calendar-component-set").Elements(),
				func(comp *davxml.Element) bool { return strings.EqualFold(comp.Attr("name"), name) }) {
				c.props[componentsProp] = append(c.props[componentsProp], name+" "...)
			}
		}
	}
	return c.props, nil
}
