// Package audience answers who can read a file or folder and why, and who wrote it. Pages, status
// reports and warnings all ask this package, so that they agree.
//
// [Service.Load] reads the grants of a space once. [Grants.Readers] then answers for any entry
// without I/O, and [Grants.Move] and its siblings say who gains and who loses access by an action.
//
// The package describes access and does not enforce it. It fails closed in two ways: a grant that
// cannot be read is an error and never "nobody", and a reader who may or may not see an entry is
// listed.
package audience

import (
	"slices"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// Reason says why somebody can read an entry.
type Reason uint8

// The reasons, in the order in which [Grants.Readers] lists them.
const (
	Owner   Reason = iota + 1 // owns the space
	Member                    // is a member of the space, of a folder share or of a calendar
	Partner                   // may view the owner's photo library
	Link                      // has a share link
	Site                      // visits a website, or reads the public objects of a bucket
)

// Reader is a user, or a group of visitors, who can read an entry for one reason.
type Reader struct {
	Reason Reason
	// Account is empty for the reasons Link and Site.
	Account ident.AccountID
	// Path is the file or folder on which the access was granted. It is empty for a grant above the
	// root of a member's view, whose Share and LinkHash are zero too.
	Path string
	// Share is the [circlestate.Share.ID] of a folder share or a library share, and otherwise zero.
	Share ident.ShardID
	// LinkHash identifies a link. It does not reveal the link's key.
	LinkHash [32]byte
	// SiteAudience says who may visit, for the reason Site.
	SiteAudience circlestate.SiteAudience
}

// Readers is a list of readers. A user who has several reasons appears several times.
type Readers []Reader

// Without returns the readers other than the given user.
func (rs Readers) Without(user ident.AccountID) Readers {
	return slices.DeleteFunc(slices.Clone(rs), func(r Reader) bool { return r.Account != "" && r.Account == user })
}

// For returns the readers who have one of the given reasons.
func (rs Readers) For(reasons ...Reason) Readers {
	return slices.DeleteFunc(slices.Clone(rs), func(r Reader) bool { return !slices.Contains(reasons, r.Reason) })
}

// Has reports whether somebody reads for the given reason.
func (rs Readers) Has(reason Reason) bool {
	return slices.ContainsFunc(rs, func(r Reader) bool { return r.Reason == reason })
}

// Includes reports whether a user is among the readers by name, that is, not as a visitor.
func (rs Readers) Includes(user ident.AccountID) bool {
	return user != "" && slices.ContainsFunc(rs, func(r Reader) bool { return r.Account == user })
}

// IncludesAll reports whether all the people among others are among rs too, and for the same reason.
// The reason matters because a member of a folder can do more than a partner, and for longer.
func (rs Readers) IncludesAll(others Readers) bool {
	for _, other := range others {
		if !slices.ContainsFunc(rs.For(other.Reason), other.isSamePeople) {
			return false
		}
	}
	return true
}

// Accounts returns the users among the readers, each once.
func (rs Readers) Accounts() (list []ident.AccountID) {
	for _, r := range rs {
		if r.Account != "" && !slices.Contains(list, r.Account) {
			list = append(list, r.Account)
		}
	}
	return list
}

// Union returns rs followed by those of others who are further people.
func (rs Readers) Union(others Readers) Readers {
	rs = slices.Clip(rs)
	for _, r := range others {
		if !slices.ContainsFunc(rs, r.isSamePeople) {
			rs = append(rs, r)
		}
	}
	return rs
}

// minus returns those of rs who are not among others.
func (rs Readers) minus(others Readers) Readers {
	return slices.DeleteFunc(slices.Clone(rs), func(r Reader) bool { return slices.ContainsFunc(others, r.isSamePeople) })
}

// isSamePeople reports whether r and o are the same user, the holders of the same link, or the same
// kind of visitors of a site.
func (r Reader) isSamePeople(o Reader) bool {
	if r.Account != "" || o.Account != "" {
		return r.Account == o.Account
	}
	return r.Reason == o.Reason && r.LinkHash == o.LinkHash && r.SiteAudience == o.SiteAudience
}

// The properties of a file that a guest has uploaded through a link. Members of a folder share see
// only the name.
const (
	GuestTagProp  = space.GuestTagProp
	GuestNameProp = "redhen:from"
)

// Writer says who wrote the current version of a file.
type Writer struct {
	// Account is the user who wrote the file. For a guest, it is the host of the link.
	Account ident.AccountID
	IsGuest bool
	// GuestName is the name that a guest entered. It may be empty.
	GuestName string
}

// WriterOf returns the writer of an entry.
func WriterOf(entry space.Info) Writer {
	name := string(entry.Props[GuestNameProp])
	return Writer{Account: entry.Author, IsGuest: name != "" || len(entry.Props[GuestTagProp]) > 0, GuestName: name}
}

// Is reports whether the user wrote the entry personally.
func (w Writer) Is(user ident.AccountID) bool { return !w.IsGuest && w.Account == user }
