// Package section lets features share a page of Settings, to which each of them adds a section.
//
// A section is the template "section" in one of the feature's template files. The same file may also
// define "body". A form of the section that has failed is then shown again on a page of its own.
package section

import (
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
)

// The slots of the pages that take sections.
const (
	SlotCircle      page.Slot = "circle"       // on "People and houses"
	SlotPerson      page.Slot = "person"       // on the page of the user whom the path value "login" names
	SlotPersonLinks page.Slot = "person-links" // items of the list of links at the top of that page
	SlotMerge       page.Slot = "merge"        // on "Merge or split"
	SlotLimits      page.Slot = "limits"       // on "Storage and limits"
	SlotDiagnostics page.Slot = "diagnostics"  // on "Diagnostics"
	SlotSuccession  page.Slot = "succession"   // wherever a user gives up a box or an account; see [Succession]
)

// New returns the section in the template file with the given name. Its data is a [page.Page] with
// the given body and an empty form.
func New(q *page.Request, file string, body any) page.Part {
	return page.Part{Page: file, Template: "section", Data: page.Page{Form: q.NewForm(), Body: body}}
}

// Load is like [New], with the body that load returns. If load fails, the reason replaces the
// section, and the rest of the page still works.
func Load[T any](q *page.Request, file string, load func(*page.Request) (T, error)) page.Part {
	body, err := load(q)
	if err != nil {
		return page.Part{Page: file, Template: "section-error", Data: q.ErrorMessage(err)}
	}
	return New(q, file, body)
}

// Succession returns the offers to pass on what the circle has from a user who is about to give up a
// box or an account.
func Succession(q *page.Request, predecessor ident.AccountID) []page.Part {
	q.R.SetPathValue("predecessor", string(predecessor))
	return q.PartsAt(SlotSuccession)
}

// Predecessor returns the user for whom [Succession] collects the parts.
func Predecessor(q *page.Request) ident.AccountID {
	return ident.AccountID(q.R.PathValue("predecessor"))
}

// FoldedPath returns the path at which a page shows its folded section with the given ID open.
func FoldedPath(pagePath, id string) string { return pagePath + "?show=" + id + "#" + id }

// Requested returns the ID of the folded section that the request opens, or "". See [FoldedPath].
func Requested(q *page.Request) string { return q.R.URL.Query().Get("show") }

// RedirectTo returns the handler of a former page that is now the section at path.
func RedirectTo(path string) page.Handler {
	return func(q *page.Request) error {
		q.Redirect(path)
		return nil
	}
}
