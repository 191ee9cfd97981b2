package organizer

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"redhen/appliance/feature/calendars/organizer/contentline"
	"redhen/appliance/feature/calendars/organizer/ical"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// SharingMinFormatLevel is the lowest format level at which a collection can be shared. An older
// box would not list the collection for its members, whose clients would then delete their copies.
const SharingMinFormatLevel = 3

// memberPropPrefix, followed by an account ID, names the property of a collection's folder that
// grants access to one member. Each member has a separate property, so that concurrent changes to
// different members both take effect.
const memberPropPrefix = audience.CollectionMemberPropPrefix

// Access is a user's level of access to a collection. Each level includes the lower ones.
type Access int

// The access levels. Their numeric values are stored.
const (
	AccessNone  Access = iota
	AccessView         // read all items except private ones
	AccessEdit         // read, add, change and delete all items
	AccessOwner        // also share and delete the collection
)

// User is a person who has or had an account in the circle.
type User struct {
	ID ident.AccountID
	// Name is the display name, and Login is the login name.
	Name, Login string
	// IsRemoved is true if the account has been removed.
	IsRemoved bool
}

// Member is a user together with their access to a collection.
type Member struct {
	User
	Access Access
}

// Circle gives the organizer access to the other users and their spaces.
type Circle interface {
	// Users returns the current and former users, sorted by display name.
	Users() ([]User, error)
	// PersonalSpace returns a view of the owner's space whose writes are attributed to actor. It
	// checks no permissions. It returns [space.ErrNotFound] if the space does not exist.
	PersonalSpace(owner, actor ident.AccountID, readOnly bool) (*space.FS, error)
	// FormatLevel returns the format level of the circle.
	FormatLevel() uint64
}

// IsOwn reports whether the user who opened the collection owns it.
func (c Collection) IsOwn() bool { return c.Access == AccessOwner }

// CanEdit reports whether the user who opened the collection may change its items.
func (c Collection) CanEdit() bool { return c.Access >= AccessEdit }

// IsShared reports whether the collection has members besides its owner.
func (c Collection) IsShared() bool { return !c.IsOwn() || len(c.memberIDs()) > 0 }

// hides reports whether an item is withheld from the user who opened the collection.
func (c Collection) hides(it Item) bool {
	return c.hidesPrivateItems() && it.summary != nil && it.summary.isPrivate
}

func (c Collection) hidesPrivateItems() bool { return c.Access == AccessView }

// encodeGrant returns the value of a member's property. The value includes the folder's node ID, so
// that a copy of the folder, which has the same properties, is not shared.
func (c Collection) encodeGrant(access Access) []byte {
	if access == AccessNone {
		return nil
	}
	return fmt.Appendf(nil, "%d %x", access, c.NodeID[:])
}

func (c Collection) memberAccess(user ident.AccountID) Access {
	for _, access := range []Access{AccessView, AccessEdit} {
		if slices.Equal(c.Props[memberPropPrefix+string(user)], c.encodeGrant(access)) {
			return access
		}
	}
	return AccessNone
}

func (c Collection) memberIDs() (ids []ident.AccountID) {
	for key := range c.Props {
		if id, ok := strings.CutPrefix(key, memberPropPrefix); ok && c.memberAccess(ident.AccountID(id)) != AccessNone {
			ids = append(ids, ident.AccountID(id))
		}
	}
	return ids
}

// Members returns every active user except the collection's owner, sorted by name. The users with
// whom the collection is not shared have [AccessNone].
func (o *Organizer) Members(c Collection) (members []Member, err error) {
	if o.Circle == nil {
		return nil, nil
	}
	owner := c.Owner.ID
	if c.IsOwn() {
		owner = c.Files.Account()
	}
	users, err := o.Circle.Users()
	for _, u := range users {
		if !u.IsRemoved && u.ID != owner {
			members = append(members, Member{u, c.memberAccess(u.ID)})
		}
	}
	return members, err
}

// SetAccess changes the access of the given users to a collection, which its owner must have
// opened. [AccessNone] removes a member. The items that the member added remain.
//
// All changes take effect in one write. References are added before that write and removed after
// it, so a crash can leave only a reference that grants nothing.
func (o *Organizer) SetAccess(ctx context.Context, c Collection, changes map[ident.AccountID]Access) error {
	if err := o.checkAccessChanges(c, changes); err != nil || len(changes) == 0 {
		return err
	}
	grants := map[string][]byte{}
	for user, access := range changes {
		grants[memberPropPrefix+string(user)] = c.encodeGrant(access)
		if access == AccessNone {
			continue
		}
		// An existing member whose space is unreachable must not block the other changes.
		if err := o.addReference(ctx, c, user); err != nil && c.memberAccess(user) == AccessNone {
			return err
		}
	}
	if _, err := c.Files.SetProps(ctx, c.Path, grants, space.WriteOptions{}); err != nil {
		return err
	}
	for user, access := range changes {
		if access == AccessNone && c.memberAccess(user) != AccessNone {
			o.removeReference(ctx, c, user)
		}
	}
	return nil
}

func (o *Organizer) checkAccessChanges(c Collection, changes map[ident.AccountID]Access) error {
	if !c.IsOwn() || c.Files.ReadOnly() {
		return space.ErrReadOnly
	}
	candidates, err := o.Members(c)
	if err != nil {
		return err
	}
	for user, access := range changes {
		switch {
		case access == AccessNone:
		case access != AccessView && access != AccessEdit, !slices.ContainsFunc(candidates, func(m Member) bool { return m.ID == user }):
			return space.ErrNotFound
		case o.Circle.FormatLevel() < SharingMinFormatLevel:
			return space.ErrBoxOutdated
		}
	}
	return nil
}

// leave ends a user's membership of a collection.
func (o *Organizer) leave(ctx context.Context, c Collection, user ident.AccountID) (space.WriteResult, error) {
	ownerFiles, err := o.Circle.PersonalSpace(c.Owner.ID, user, false)
	if err != nil {
		return space.WriteResult{}, err
	}
	result, err := ownerFiles.SetProps(ctx, c.Path, map[string][]byte{memberPropPrefix + string(user): nil}, space.WriteOptions{})
	if err == nil {
		o.removeReference(ctx, c, user)
	}
	return result, err
}

// hasPrivateEntry reports whether a VCALENDAR has an entry whose CLASS is not PUBLIC.
func hasPrivateEntry(calendar *contentline.Component) bool {
	return slices.ContainsFunc(calendar.Children, func(entry *contentline.Component) bool {
		return slices.ContainsFunc(entry.Props, ical.IsPrivateClass)
	})
}
