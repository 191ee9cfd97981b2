// Package peopleui serves the page that shows everything that a user shares with one person, and stops
// all of it. The page stops access to what the user owns. It lists any other way in which the person
// may see the user's things as remaining, such as a link, a public website or somebody else's album.
package peopleui

import (
	"context"
	"embed"
	"errors"
	"net/url"
	"slices"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/sharing/linksui"
	"redhen/appliance/files/space"
	"redhen/appliance/frontend/page"
	"redhen/appliance/frontend/page/section"
	"redhen/provision/ident"
	"redhen/provision/text/collation"
	"redhen/raftnode/fsm/circlestate"
)

//go:embed templates
var templates embed.FS

const (
	listPath   = "/shared/people"
	stylesheet = "shared.css"
	// sourceTimeout limits how long the page waits for one [Source].
	sourceTimeout = 5 * time.Second
)

// Item is one thing that a person has access to, described in the user's language.
type Item struct {
	Title, Detail string
	URL           string // the page on which the user manages it
	Icon          string // "link", or a name that the template "icon-nav" knows
	// Stop takes the person's access away. It is nil if the access remains. isPending means that only
	// this house is known to have the change.
	Stop func(context.Context) (isPending bool, err error)
	// AdviceAfterStop says what the user must still do once Stop has succeeded. It may be empty.
	AdviceAfterStop string
}

// Source returns the items of one kind for the current user and a person. After an error, the list
// holds the items that could be found.
type Source func(ctx context.Context, q *page.Request, person Person) ([]Item, error)

// Person is the user with whom the current user shares.
type Person struct {
	circlestate.Account
	DisplayName string
}

// Pages serves the pages. All fields except ListCollections are required.
type Pages struct {
	Circle    *circle.Circle
	Albums    album.Albums
	LinkPages *linksui.Pages
	// CatchUp and OfflineBoxNames are the methods of [core.Core].
	CatchUp         func(context.Context) error
	OfflineBoxNames func() []string
	// ListCollections finds calendars and address books.
	ListCollections Source
}

// Routes returns the handlers and templates of the pages.
func (p *Pages) Routes() page.Routes {
	return page.Routes{
		Templates: templates,
		Parts:     page.Parts{section.SlotPersonLinks: personLinks},
		Authenticated: map[string]page.Handler{
			"GET " + listPath:               p.handleList,
			"GET " + listPath + "/{login}":  p.withPerson(p.handlePerson),
			"POST " + listPath + "/{login}": p.withPerson(p.handleStop),
		},
	}
}

func personPath(login string) string { return listPath + "/" + url.PathEscape(login) }

// personLinks links the page of another user to what the current user shares with them.
func personLinks(q *page.Request) []page.Part {
	login := q.R.PathValue("login")
	if login == q.UserSession.LoginName {
		return nil
	}
	return []page.Part{section.New(q, "shared-person", personPath(login))}
}

// otherPeople returns all users except the current one, sorted by name.
func (p *Pages) otherPeople(q *page.Request) (list []Person, _ error) {
	accounts, err := p.Circle.Accounts()
	names := account.DisplayNames(accounts)
	for _, a := range accounts {
		if a.ID != q.UserSession.Account {
			list = append(list, Person{a, names[a.ID]})
		}
	}
	collation.Sort(list, func(person Person) string { return person.DisplayName })
	return list, err
}

// withPerson returns a handler for the person whose login name is in the URL.
func (p *Pages) withPerson(handle func(*page.Request, Person) error) page.Handler {
	return func(q *page.Request) error {
		people, err := p.otherPeople(q)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(people, func(person Person) bool { return person.LoginName == q.R.PathValue("login") })
		if i < 0 {
			return space.ErrNotFound
		}
		return handle(q, people[i])
	}
}

func (p *Pages) handleList(q *page.Request) error {
	people, err := p.otherPeople(q)
	if err != nil {
		return err
	}
	type link struct{ Name, URL string }
	var body []link
	for _, person := range people {
		body = append(body, link{person.DisplayName, personPath(person.LoginName)})
	}
	return q.Render("shared-people", page.Page{Title: q.Translate("shared-with.people"), ActiveTab: "shared", Body: body})
}

// access is what a person may see of the current user's things.
type access struct {
	Shared    []Item // can be stopped
	Remaining []Item
	// IsIncomplete means that some spaces could not be read, so both lists may lack items.
	IsIncomplete bool
}

func (p *Pages) findAccess(q *page.Request, person Person) (found access) {
	for _, source := range []Source{p.listFromCircleState, p.ListCollections, p.listAddedPhotos, p.listInvitations, p.listLinks} {
		if source == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(q.R.Context(), sourceTimeout)
		items, err := source(ctx, q, person)
		cancel()
		if err != nil && !errors.Is(err, context.Canceled) {
			q.Logger.Warn("cannot list everything that is shared with a user", "err", err)
		}
		found.IsIncomplete = found.IsIncomplete || err != nil
		for _, item := range items {
			if item.Stop != nil {
				found.Shared = append(found.Shared, item)
			} else {
				found.Remaining = append(found.Remaining, item)
			}
		}
	}
	return found
}

// personBody is the template data of the page about one person.
type personBody struct {
	access
	Name, Path string
	// MayBeStale means that this box reaches too few houses to know their latest changes.
	MayBeStale bool
}

func (p *Pages) handlePerson(q *page.Request, person Person) error {
	body := personBody{
		access:     p.findAccess(q, person),
		Name:       person.DisplayName,
		Path:       personPath(person.LoginName),
		MayBeStale: p.Circle.Partitioned(),
	}
	title := q.Translate("shared-with.title", "name", person.DisplayName)
	return q.Render("shared-person", page.Page{Title: title, ActiveTab: "shared", Body: body, ExtraStylesheet: stylesheet})
}

// commit returns an [Item.Stop] that commits a command in the name of a user.
func (p *Pages) commit(user ident.AccountID, c circlestate.Command) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) { return false, p.Albums.ActingAs(user).CommitCommand(ctx, c) }
}
