package caldav

import (
	"encoding/xml"
	"net/http"
	"strings"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/dav/davxml"
)

// readPrivileges must not include write-properties, although a viewer may set their own name and
// colour for a collection. Thunderbird takes that privilege to mean that items can be edited.
const readPrivileges = "read read-current-user-privilege-set"

// addAccessProps sets the owner and the privileges of a collection or one of its items, where they
// differ from those in commonProps. The user's rights to an unavailable collection are unknown. It
// is not reported as read-only, because a client may then discard the edits that it has queued.
func addAccessProps(props map[xml.Name]string, c organizer.Collection) {
	switch {
	case c.IsOwn():
	case c.Owner.Login == "":
		props[davName("owner")] = ""
	default:
		props[davName("owner")] = davxml.HrefElement(principalPathOf(c.Owner.Login))
	}
	if !c.IsUnavailable && c.Files.ReadOnly() {
		props[davName("current-user-privilege-set")] = privilegesXML(readPrivileges)
	}
}

func principalPathOf(login string) string { return principalsPath + "/" + login + "/" }

// checkWritable returns the error of RFC 3744 §7.1.1 if the user may only view c. privilege is the
// one that the request needs.
func (s *requestState) checkWritable(c organizer.Collection, privilege string) error {
	if !c.Files.ReadOnly() {
		return nil
	}
	resource := davxml.HrefElement(s.target.collectionHref(c.Name)) + privilegesXML(privilege)
	return &davxml.StatusError{Status: http.StatusForbidden, Err: space.ErrReadOnly,
		PreconditionXML: "<d:need-privileges><d:resource>" + resource + "</d:resource></d:need-privileges>"}
}

// handleOwnerPropfind answers a PROPFIND for the principal of another user, from which clients read
// the name of a collection's owner. Only users who share a collection with this user are visible.
func (s *requestState) handleOwnerPropfind() error {
	owner, err := s.findOwner(strings.TrimSuffix(s.Request.URL.Path, "/") + "/")
	if err != nil {
		return err
	}
	body, err := davxml.ReadBody(s.Request)
	if err != nil {
		return err
	}
	path := principalPathOf(owner.Login)
	w := s.beginMultistatus(davxml.ParsePropRequest(body))
	w.writeResource(davResource{path, map[xml.Name]string{
		davName("resourcetype"):                 "<d:collection/><d:principal/>",
		davName("displayname"):                  davxml.EscapeText(owner.Name),
		davName("owner"):                        davxml.HrefElement(path),
		davName("principal-URL"):                davxml.HrefElement(path),
		davName("current-user-privilege-set"):   privilegesXML(readPrivileges),
		calDAVName("calendar-user-address-set"): davxml.HrefElement(path),
	}})
	w.End()
	return nil
}

func (s *requestState) findOwner(principalPath string) (organizer.User, error) {
	for _, kind := range []organizer.CollectionKind{organizer.KindCalendar, organizer.KindAddressBook} {
		shared, err := s.organizer.SharedCollections(s.ctx(), s.UserFS, kind)
		if err != nil {
			return organizer.User{}, err
		}
		for _, c := range shared {
			if strings.EqualFold(principalPath, principalPathOf(c.Owner.Login)) {
				return c.Owner, nil
			}
		}
	}
	return organizer.User{}, space.ErrNotFound
}
