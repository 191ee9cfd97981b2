package bucketsui

import (
	"errors"
	"slices"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// orphanList is the part of the list of buckets in which a keeper decides about the buckets whose
// owner has left the circle without a successor.
type orphanList struct {
	Buckets     []orphanRow
	Users       []userRow
	CurrentUser ident.AccountID
}

type orphanRow struct{ Name, FormerOwner string }

// orphanCards asks a keeper about the buckets that have no owner.
func (p *Pages) orphanCards(q *page.Request, _ status.Report) []page.ActionCard {
	list, _ := p.Buckets.OrphanedSpaces() // after an error, the next page load asks again
	if len(list) == 0 {
		return nil
	}
	return []page.ActionCard{{Key: "buckets-left", Heading: q.Translate("bucket.orphan.head", "n", len(list)), Text: q.Translate("bucket.orphan.text"), ButtonPath: Path, ButtonLabel: q.Translate("action-card.answer")}}
}

// listOrphans returns the buckets that have no owner. The list is empty unless the user is a keeper.
func (p *Pages) listOrphans(q *page.Request) (l orphanList, _ error) {
	if !q.IsKeeper() {
		return l, nil
	}
	orphans, err := p.Buckets.OrphanedSpaces()
	users, usersErr := p.Buckets.Users()
	for _, sp := range orphans {
		l.Buckets = append(l.Buckets, orphanRow{sp.Name, users.DisplayNames[sp.OwnerID]})
	}
	for _, id := range users.ActiveIDs {
		l.Users = append(l.Users, userRow{ID: id, Name: users.DisplayNames[id]})
	}
	l.CurrentUser = q.UserSession.Account
	return l, errors.Join(err, usersErr)
}

// resolveOrphan deletes a bucket that has no owner, or gives it to a user.
func (p *Pages) resolveOrphan(q *page.Request, f *page.Form) error {
	ctx, name, heir := q.R.Context(), f.Get("bucket"), ident.AccountID(f.Get("heir"))
	if _, err := p.Buckets.LookupOrphan(name); errors.Is(err, space.ErrNotFound) {
		return redirectIfDone(q, nil, Path, "orphan.answered")
	}
	if f.Get("what") == "end" {
		return redirectIfDone(q, p.Buckets.DeleteOrphan(ctx, q.UserSession.Account, name), Path, "bucket.deleted")
	}
	if users, err := p.Buckets.Users(); err != nil || !slices.Contains(users.ActiveIDs, heir) {
		return errors.Join(err, space.ErrNotFound)
	}
	return redirectIfDone(q, p.Buckets.AssignOrphan(ctx, name, heir), Path, "bucket.orphan.given")
}

// AccountClosureNotice describes what happens to the buckets and access keys of user when that
// account is closed. It returns "" if the user has neither.
func (p *Pages) AccountClosureNotice(q *page.Request, user ident.AccountID) (text string) {
	list, _ := p.Buckets.List(user) // if buckets cannot be read, closing the account would fail too
	keys, _ := p.Buckets.Keys(user)
	var inherited, orphaned []string
	for _, b := range list {
		switch _, hasHeir := (circlestate.Space{Members: b.Members, Bucket: &circlestate.Bucket{}}).NextOwner(); {
		case b.OwnerID != user || b.IsService || !b.DeletedAt.IsZero():
		case hasHeir:
			inherited = append(inherited, b.Name)
		default:
			orphaned = append(orphaned, b.Name)
		}
	}
	if len(keys) > 0 {
		text += " " + q.Translate("bucket.after.keys")
	}
	if len(inherited) > 0 {
		text += " " + q.Translate("bucket.after.shared", "n", len(inherited), "names", q.Translator.FormatFileNames(inherited, 0))
	}
	if len(orphaned) > 0 {
		text += " " + q.Translate("bucket.after.alone", "n", len(orphaned), "names", q.Translator.FormatFileNames(orphaned, 0))
	}
	return text
}
