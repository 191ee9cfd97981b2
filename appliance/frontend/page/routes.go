package page

import (
	"io/fs"
	"net/http"

	"redhen/appliance/health/status"
	"redhen/provision/ident"
	"redhen/provision/roster"
)

// Routes is what a package of pages adds to the web UI. The handlers are keyed by their
// [http.ServeMux] pattern.
type Routes struct {
	// Templates holds the files of the package, in up to three directories. In "templates", each file
	// NAME.html is a page. The files in "fragments" define templates that several pages use. "static"
	// has the scripts and stylesheets. Each of the three kinds has one namespace for the whole box.
	Templates fs.FS

	BoxKeeper     map[string]Handler // like Authenticated, and refuse everyone but the keeper of this box
	Keeper        map[string]Handler // like Authenticated, and refuse users who keep no box
	Authenticated map[string]Handler // require a login; other clients are sent to the login page
	LoginOptional map[string]Handler // require no login, but get the session if there is one
	Sessionless   map[string]Handler // handlers that never get a session, even if a user is logged in

	// The remaining fields are optional hooks into the pages of package web.

	// Cards returns the current user's tasks for the home page, by the group to which they belong.
	Cards Cards
	// Settings returns the entries of Settings that the current user may see.
	Settings func(*Request) []Setting
	// Sidebar returns links to a kind of content that only some users have, such as websites. It is
	// called for every page, so it must not wait.
	Sidebar func(*Request) []SidebarEntry
	// Parts returns what the package shows on the pages of other packages, by the place where it appears.
	Parts Parts
	// HasUnread reports whether the Shared tab has news for the current user. It must not block.
	HasUnread func(*Request) bool
	// OnHomePage is called before the home page shows its cards. Like those, it gets a report that may
	// lack the spaces of others and the albums which have all their copies.
	OnHomePage func(*Request, status.Report)
	// RemovalNotice says what the removal of an account does to its things here, or returns "".
	RemovalNotice func(*Request, ident.AccountID) string
	// HostingNotice returns a warning about a user's files at this box for the page "Storage and limits", or "".
	HostingNotice func(*Request, status.Report, ident.AccountID) string

	// IsOriginExempt selects the forms that are accepted without a matching Origin header. It must make
	// sure in another way that no foreign page has sent them.
	IsOriginExempt func(*http.Request) bool
	// AppHandler returns the handler for a request that an app sends without a cookie, and nil for any
	// other request. Such a request is neither checked for its origin nor redirected to another host.
	AppHandler func(*http.Request) func(*Request)
	// ReturnPaths lists the pages to which a login must return at the same address.
	ReturnPaths []ReturnPath

	// One package at most sets each of the following hooks.

	Gallery     Gallery
	KeyRecovery KeyRecovery
	SplitState  SplitState
	// SetupPath returns the page that a box without a keeper shows instead of its first page, or "".
	SetupPath func() string
	// PasswordWarning returns a message that the user gets after entering or changing their password.
	PasswordWarning func(*Request) (Flash, bool)
	// StatusLine returns the link that follows the summary on the home page. Its text may be empty.
	StatusLine func(*Request, status.Report) StatusLine
	// FindUnreplacedBox returns the current user's own box if it is offline or lost, and has no successor.
	FindUnreplacedBox func(*Request, status.Report) (roster.Box, bool)
}

// ActionCard is a task that needs a user's attention. The home page shows it with one button, and
// the user's apps show it as a notification.
type ActionCard struct {
	// Key identifies the issue that the card is about. It does not depend on the language or the date.
	Key                                    string
	Heading, Text, ButtonPath, ButtonLabel string
	// ButtonPosts makes the button post to ButtonPath. A notification still opens that path.
	ButtonPosts bool
	// DismissURL, if set, adds a button that posts to it and so removes the card.
	DismissURL string
	// Urgency decides the card's colour and its place among the other cards.
	Urgency Urgency
	// ReplacedFaultCode is the kind of fault that is hidden while this card is shown, because the
	// card explains the problem better. If SpaceNames is not nil, only the faults of those spaces are.
	ReplacedFaultCode status.FaultCode
	SpaceNames        []string
}

// Cards holds the functions that return a package's action cards.
type Cards map[CardGroup]func(*Request, status.Report) []ActionCard

// CardGroup orders the cards of the same [Urgency]. The home page shows the groups in ascending order.
type CardGroup int

const (
	CardsSplit    CardGroup = iota // the only group on a box that is out of its circle
	CardsSecurity                  // credentials at risk
	CardsRestore                   // what a restore from a backup has lost or left to do
	CardsKeys                      // access keys and disk keys at risk
	CardsFiles                     // changes to the user's files
	CardsKeeper                    // decisions that only keepers are shown
	CardsCircle                    // changes to the circle and its copies
	CardsOther                     // everything else
	CardsHandover                  // transfers of the user's boxes, which "Storage and limits" shows too
)
