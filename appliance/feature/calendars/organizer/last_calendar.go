package organizer

import (
	"cmp"
	"context"

	"redhen/appliance/files/space"
)

// lastCalendarProp is the property of a user's root folder that names the calendar to which the user
// has last added an event on the page. It follows the user to every browser and house.
const lastCalendarProp = "organizer.last-calendar"

// LastUsedCalendar returns the name that [RememberCalendar] has stored, or else that of the default
// calendar. The calendar may no longer exist.
func LastUsedCalendar(ctx context.Context, files *space.FS) string {
	root, _ := files.Stat(ctx, "/") // on error, the default applies
	return cmp.Or(string(root.Props[lastCalendarProp]), DefaultCollectionName)
}

// RememberCalendar stores the name for [LastUsedCalendar]. It writes only if the name has changed.
func RememberCalendar(ctx context.Context, files *space.FS, name string) error {
	if LastUsedCalendar(ctx, files) == name {
		return nil
	}
	_, err := files.SetProps(ctx, "/", map[string][]byte{lastCalendarProp: []byte(name)}, space.WriteOptions{})
	return err
}
