// Package audiencetext puts the answers of package audience into the words of the web pages, so that
// every page names the same readers in the same way.
package audiencetext

import (
	"path"
	"slices"
	"strings"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/audience"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

// maxNamesInLabel is the number of people that a row names before it counts the rest. A warning
// names everybody.
const maxNamesInLabel = 3

// Describer writes for the user of one request.
type Describer struct {
	q       *page.Request
	service audience.Service
	names   map[ident.AccountID]string
}

// New returns the Describer for a request.
func New(q *page.Request, albums album.Albums) Describer {
	users, _ := albums.Users() // without the circle state, no grants can be loaded either
	return Describer{q: q, service: albums.Audience(), names: users.DisplayNames}
}

// SharedWith returns a label such as "Shared with Ben and anyone with the link" for the entry at
// entryPath. It returns "" if only the user can read the entry.
func (d Describer) SharedWith(readers audience.Readers, entryPath string) string {
	names := d.list(readers, entryPath, maxNamesInLabel)
	if names == "" {
		return ""
	}
	return d.q.Translate("album.with", "names", names)
}

// EntrySharedWith is like [Describer.SharedWith], but says "Owned by Anna" of an entry that Anna has
// written in her own space, which is not shared with her.
func (d Describer) EntrySharedWith(readers audience.Readers, entry space.Info) string {
	owner := entry.Author
	if owner == d.q.UserSession.Account || !readers.For(audience.Owner).Includes(owner) {
		return d.SharedWith(readers, entry.Path)
	}
	return JoinLabels(d.q.Translate("album.whose", "name", d.names[owner]), d.SharedWith(readers.Without(owner), entry.Path))
}

// JoinLabels puts the labels that are not empty into one line.
func JoinLabels(labels ...string) string {
	return strings.Join(slices.DeleteFunc(labels, func(label string) bool { return label == "" }), " · ")
}

// FolderSharedWith is like [Describer.SharedWith] for the readers of new files in a folder. It names
// partners separately, because they see only the photos.
func (d Describer) FolderSharedWith(readers audience.Readers, dir string) string {
	ofAll := readers.For(audience.Owner, audience.Member, audience.Link, audience.Site)
	ofPhotos := slices.DeleteFunc(readers.For(audience.Partner), func(r audience.Reader) bool { return ofAll.Includes(r.Account) })
	text := d.SharedWith(ofAll, dir)
	partners := d.list(ofPhotos, dir, maxNamesInLabel)
	if partners == "" {
		return text
	}
	return JoinLabels(text, d.q.Translate("audience.photos", "names", partners))
}

// All names all readers other than the user, for use inside a sentence.
func (d Describer) All(readers audience.Readers) string {
	return d.list(readers, "", len(readers))
}

// Change returns one sentence for each way in which an action affects other people. isOneFile says
// that the action concerns a single file.
func (d Describer) Change(c audience.Change, isOneFile bool) (lines []string) {
	if c.IsByNoMediaFile {
		lines = d.describeNoMediaChange(c)
		c.Gained = c.Gained.For(audience.Owner, audience.Member, audience.Link, audience.Site)
		c.Lost = c.Lost.For(audience.Owner, audience.Member, audience.Link, audience.Site)
	}
	if len(c.Gained) > 0 {
		lines = append(lines, d.q.Translate("audience.gained", "names", d.All(c.Gained)))
	}
	switch {
	case !c.RevealsHidden:
	case isOneFile:
		lines = append(lines, d.q.Translate("audience.hidden.file"))
	default:
		lines = append(lines, d.q.Translate("audience.hidden"))
	}
	if len(c.Lost) > 0 {
		lines = append(lines, d.q.Translate("audience.lost", "names", d.All(c.Lost)))
	}
	switch {
	case len(c.Writers) == 0:
	case isOneFile:
		lines = append(lines, d.describeWriters("audience.writers.file", c.Writers))
	default:
		lines = append(lines, d.describeWriters("audience.writers", c.Writers))
	}
	return lines
}

// describeNoMediaChange names the partners who gain or lose a folder's photos by a .nomedia file.
func (d Describer) describeNoMediaChange(c audience.Change) []string {
	lines := []string{d.q.Translate("audience.nomedia")}
	if partners := c.Gained.For(audience.Partner); len(partners) > 0 {
		lines = append(lines, d.q.Translate("audience.nomedia.gained", "names", d.All(partners)))
	}
	if partners := c.Lost.For(audience.Partner); len(partners) > 0 {
		lines = append(lines, d.q.Translate("audience.nomedia.lost", "names", d.All(partners)))
	}
	return lines
}

// CannotRestore says that the writers of some files cannot get them back after a move.
func (d Describer) CannotRestore(writers []ident.AccountID) string {
	return d.describeWriters("audience.writers.moved", writers)
}

func (d Describer) describeWriters(key string, writers []ident.AccountID) string {
	return d.q.Translate(key, "names", d.q.Translator.JoinList(d.namesOf(writers)))
}

func (d Describer) namesOf(users []ident.AccountID) (names []string) {
	for _, user := range users {
		names = append(names, d.names[user])
	}
	return names
}

// list joins the names of up to maxNames people and the phrases for visitors.
func (d Describer) list(readers audience.Readers, entryPath string, maxNames int) string {
	readers = readers.Without(d.q.UserSession.Account)
	parts := d.namesOf(readers.Accounts())
	if more := len(parts) - maxNames; more > 1 {
		parts = append(parts[:maxNames], d.q.Translate("album.others", "n", more))
	}
	if links := readers.For(audience.Link); len(links) > 0 {
		parts = append(parts, d.describeLinks(links, entryPath))
	}
	if visitors := readers.For(audience.Site); len(visitors) > 0 {
		parts = append(parts, d.describeVisitors(visitors[0].SiteAudience))
	}
	if len(parts) == 0 {
		return ""
	}
	return d.q.Translator.JoinList(parts)
}

// describeLinks names what the links lead to if that is one thing other than the entry itself.
func (d Describer) describeLinks(links audience.Readers, entryPath string) string {
	target := links[0].Path
	switch {
	case target == "" || slices.ContainsFunc(links, func(r audience.Reader) bool { return r.Path != target }):
		return d.q.Translate("audience.links")
	case target == entryPath || target == "/":
		return d.q.Translate("audience.link")
	}
	return d.q.Translate("audience.link.to", "name", collation.DisplayName(path.Base(target)))
}

func (d Describer) describeVisitors(who circlestate.SiteAudience) string {
	switch who {
	case circlestate.AudienceCircle:
		return d.q.Translate("audience.site.circle")
	case circlestate.AudienceLinkHolders:
		return d.q.Translate("audience.site.link")
	}
	return d.q.Translate("audience.site.public")
}
