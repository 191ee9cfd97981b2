package ops

import (
	"context"
	"net/http"

	"redhen/appliance/files/space"
	"redhen/appliance/frontend/api"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

// SpaceProvider gives access to spaces. Its methods return [space.ErrNotFound] for an unknown name.
type SpaceProvider interface {
	// AllSpaces returns all spaces, sorted by name.
	AllSpaces() ([]circlestate.Space, error)
	// OwnerView returns the owner's view of a space.
	OwnerView(name string) (*space.FS, error)
	// Space returns an account's view of a space to which it has access.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// OpenSpace returns the caller's view of a space. At the machine, that is the owner's view.
func OpenSpace(ctx context.Context, p SpaceProvider, by api.Caller, name string) (*space.FS, error) {
	if by.IsAtMachine() {
		return p.OwnerView(name)
	}
	return p.Space(ctx, by.Account, name)
}

// PreventDisplay keeps a browser from displaying or running content that a user has uploaded, which
// would otherwise share the origin of the box's pages.
func PreventDisplay(h http.Header) {
	h.Set("Content-Disposition", "attachment")
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
}
