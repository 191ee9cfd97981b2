package calendarui

import (
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer"
	"redhen/provision/ident"
)

// memberRow is a row of the template "album-people", which albums and collections have in common.
type memberRow struct {
	ID   ident.AccountID
	Name string
	// ReadOnly is true if the row shows PermissionText instead of inputs.
	ReadOnly          bool
	PermissionText    string
	Selected          bool
	PermissionOptions []accessOption
	// OriginalPermissionFormValue holds a member's account ID and access as the page showed them.
	OriginalPermissionFormValue string
}

type accessOption struct {
	Value, Label string
	Selected     bool
}

var accessFormValues = map[organizer.Access]string{organizer.AccessView: "view", organizer.AccessEdit: "edit"}

// parseAccess returns the access of a selected member. An unknown value grants only viewing.
func parseAccess(value string) organizer.Access {
	if value == accessFormValues[organizer.AccessEdit] {
		return organizer.AccessEdit
	}
	return organizer.AccessView
}

func (or *organizerRequest) accessLabel(a organizer.Access) string {
	if a == organizer.AccessEdit {
		return or.Translate("collection.can-edit")
	}
	return or.Translate("album.may.look")
}

// memberRows returns the list of people on the settings page. The owner can select any other user.
// A member sees who has access.
func (cr *collectionRequest) memberRows() (rows []memberRow, _ error) {
	c := cr.collection
	if c.IsUnavailable {
		return nil, nil
	}
	if !c.IsOwn() {
		rows = append(rows, memberRow{Name: c.Owner.Name, ReadOnly: true, PermissionText: cr.Translate("collection.owner")})
	}
	members, err := cr.Organizer.Members(c)
	for _, m := range members {
		if c.IsOwn() {
			rows = append(rows, cr.editableMemberRow(m))
		} else if m.Access != organizer.AccessNone {
			rows = append(rows, memberRow{Name: m.Name, ReadOnly: true, PermissionText: cr.accessLabel(m.Access)})
		}
	}
	if !c.IsOwn() && cr.hasLink(c) {
		rows = append(rows, memberRow{Name: cr.Translate("collection.link.readers"), ReadOnly: true, PermissionText: cr.accessLabel(organizer.AccessView)})
	}
	return rows, err
}

func (cr *collectionRequest) editableMemberRow(m organizer.Member) memberRow {
	row, shown := memberRow{ID: m.ID, Name: m.Name}, organizer.AccessEdit
	if m.Access != organizer.AccessNone && !cr.Organizer.HasEnded(cr.R.Context(), cr.collection, m.ID) {
		row.Selected, shown = true, m.Access
		row.OriginalPermissionFormValue = string(m.ID) + " " + accessFormValues[m.Access]
	}
	for _, a := range []organizer.Access{organizer.AccessView, organizer.AccessEdit} {
		row.PermissionOptions = append(row.PermissionOptions, accessOption{accessFormValues[a], cr.accessLabel(a), a == shown})
	}
	return row
}

// saveMembers applies only the rows that the user has edited. An outdated page therefore does not
// add a member again who has left in the meantime.
func (cr *collectionRequest) saveMembers() error {
	members, err := cr.Organizer.Members(cr.collection)
	if err != nil {
		return err
	}
	form, shown := cr.R.PostForm, map[ident.AccountID]organizer.Access{}
	for _, field := range form["was"] {
		id, access, _ := strings.Cut(field, " ")
		shown[ident.AccountID(id)] = parseAccess(access)
	}
	changes := map[ident.AccountID]organizer.Access{}
	for _, m := range members {
		chosen := organizer.AccessNone
		if slices.Contains(form["who"], string(m.ID)) {
			chosen = parseAccess(form.Get("may-" + string(m.ID)))
		}
		if chosen != shown[m.ID] {
			changes[m.ID] = chosen
		}
	}
	return cr.Organizer.SetAccess(cr.R.Context(), cr.collection, changes)
}
