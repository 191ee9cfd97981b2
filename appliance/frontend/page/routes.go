package page

import "io/fs"

// Routes is what a package of pages adds to the web UI. The handlers are keyed by their
// [http.ServeMux] pattern.
type Routes struct {
	Templates     fs.FS              // holds the templates that the handlers render
	BoxKeeper     map[string]Handler // like Authenticated, and refuse everyone but the keeper of this box
	Keeper        map[string]Handler // like Authenticated, and refuse users who keep no box
	Authenticated map[string]Handler // require a login; other clients are sent to the login page
	LoginOptional map[string]Handler // require no login, but get the session if there is one
	Sessionless   map[string]Handler // handlers that never get a session, even if a user is logged in
}
