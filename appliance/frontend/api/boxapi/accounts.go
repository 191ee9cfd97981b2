package boxapi

import (
	"time"

	"redhen/appliance/frontend/api"
	"redhen/provision/ident"
)

var (
	// ListAccounts lists the users of the circle.
	ListAccounts = api.Op[api.None, []Account]{Route: "GET /v1/accounts", Access: api.User, Harmless: true, Modes: api.WhenReadOnly}
	// AddAccount adds a user and creates a space for that user.
	AddAccount = api.Op[AddAccountRequest, Account]{Route: "POST /v1/accounts", Access: api.AtMachine, NeedsCircle: true, Page: "/invite/person"}
	// InviteUser creates an invitation with which a user creates an account.
	InviteUser = api.Op[InviteUserRequest, UserInvitation]{Route: "POST /v1/invites/account", Access: api.Keeper, NeedsCircle: true}
	// ListUserInvitations lists the open invitations for users, without their codes.
	ListUserInvitations = api.Op[api.None, []OpenUserInvitation]{Route: "GET /v1/invites/account", Access: api.Keeper, Harmless: true, NeedsCircle: true}
	// RevokeUserInvitation revokes an open invitation for a user.
	RevokeUserInvitation = api.Op[UserInvitationRequest, api.None]{Route: "DELETE /v1/invites/account/{id}", Access: api.Keeper, NeedsCircle: true}
	// CreateResetLink creates a link with which another user chooses a new password.
	CreateResetLink = api.Op[ResetLinkRequest, ResetLink]{
		Route: "POST /v1/accounts/{login}/reset-link", Access: api.Keeper, NeedsPassword: true, NeedsCircle: true,
	}
	// RemoveAccount removes a user who keeps no box. The user's space is retained.
	RemoveAccount = api.Op[RemoveAccountRequest, api.None]{Route: "DELETE /v1/accounts/{login}", Access: api.Keeper, NeedsPassword: true}
	// SetPassword sets a user's password.
	SetPassword = api.Op[SetPasswordRequest, api.None]{Route: "PUT /v1/accounts/{login}/password", Access: api.User}
	// ListAppPasswords lists the app passwords of a user.
	ListAppPasswords = api.Op[AccountRequest, []AppPassword]{Route: "GET /v1/accounts/{login}/devices", Access: api.User, Harmless: true}
	// AddAppPassword generates a random app password for a user.
	AddAppPassword = api.Op[AddAppPasswordRequest, AppPassword]{Route: "POST /v1/accounts/{login}/devices", Access: api.User}
	// RemoveAppPassword revokes an app password.
	RemoveAppPassword = api.Op[RemoveAppPasswordRequest, api.None]{Route: "DELETE /v1/accounts/{login}/devices/{id}", Access: api.User}
)

// CodeNoInvitation is the error code for an invitation that is not open.
const CodeNoInvitation = "no-invitation"

// Account describes a user of the circle.
type Account struct {
	Login        string          `json:"login"`
	ID           ident.AccountID `json:"id"`
	FullName     string          `json:"fullName,omitempty"`
	SpaceName    string          `json:"space,omitempty"`
	KeptBoxNames []string        `json:"boxes,omitempty"` // names of the boxes that the user keeps
	// AppPasswordCount is given over the network only for the caller's own account.
	AppPasswordCount *int `json:"devices,omitempty"`
	// CreatedAt is given over the network only to keepers and for the caller's own account.
	CreatedAt time.Time `json:"created,omitzero"`
}

// AddAccountRequest is a request to add a user.
type AddAccountRequest struct {
	Login    string `json:"login"`
	FullName string `json:"fullName,omitempty"`
	Password string `json:"password"`
}

// InviteUserRequest is a request to invite a user who has no box.
type InviteUserRequest struct {
	Login    string `json:"login,omitempty"` // suggested login name
	FullName string `json:"fullName,omitempty"`
}

// UserInvitation allows one user to create an account.
type UserInvitation struct {
	Code    string    `json:"code"`
	Expires time.Time `json:"expires"`
}

// OpenUserInvitation describes an invitation that a user can still accept.
type OpenUserInvitation struct {
	ID           string    `json:"id"`
	Name         string    `json:"name"` // of the invited user
	InviterLogin string    `json:"by"`
	Expires      time.Time `json:"expires"`
}

// UserInvitationRequest names an invitation for a user.
type UserInvitationRequest struct {
	ID string `json:"-" path:"id"`
}

// ResetLinkRequest asks for a password reset link. On the socket, it must name a keeper and give that
// keeper's password.
type ResetLinkRequest struct {
	Login    string `json:"-" path:"login"`           // the user who has forgotten their password
	As       string `json:"-" query:"as" self:"true"` // the login name of the keeper who helps
	Password string `json:"password,omitempty"`
}

// ResetLink lets a user choose a new password once, at the path /reset/CODE of any box.
type ResetLink struct {
	Login    string    `json:"login"`
	Code     string    `json:"code"`
	Expires  time.Time `json:"expires"`
	Warnings []string  `json:"warnings"` // what the keeper must know before passing the link on
}

// SetPasswordRequest is a request to set a user's password. A keeper's signing key is encrypted
// with the password, so a keeper must provide the old password to retain that key. Without the old
// password, the reset is authorized by local access to this box, so it fails over the network.
type SetPasswordRequest struct {
	Login       string `json:"-" path:"login" self:"true"`
	OldPassword string `json:"old,omitempty"`
	Password    string `json:"password"`
}

// AppPassword is a separate password for one client or machine.
type AppPassword struct {
	ID        string    `json:"id"`
	Label     string    `json:"label"`
	CreatedAt time.Time `json:"created"`
	Password  string    `json:"password,omitempty"` // returned only once, on creation
}

// AccountRequest names the user who acts.
type AccountRequest struct {
	Login string `json:"-" path:"login" self:"true"`
}

// RemoveAccountRequest names the user to remove.
type RemoveAccountRequest struct {
	Login string `json:"-" path:"login"`
}

// AddAppPasswordRequest asks for a new app password.
type AddAppPasswordRequest struct {
	Login string `json:"-" path:"login" self:"true"`
	Label string `json:"label"`
	// WaitsForBackup is for an app that deletes what it uploads. Its uploads succeed only once two
	// houses have them. Below format level 5, they only wait up to ten seconds for that.
	WaitsForBackup bool `json:"waitForBackup,omitempty"`
	// IsUnasked is set by a page that has not asked whether the device deletes what it uploads.
	IsUnasked bool `json:"-"`
	// ID, CreatedAt and Password are ignored. Earlier clients send them.
	ID        string    `json:"id,omitempty"`
	CreatedAt time.Time `json:"created,omitzero"`
	Password  string    `json:"password,omitempty"`
}

// RemoveAppPasswordRequest names an app password.
type RemoveAppPasswordRequest struct {
	Login string `json:"-" path:"login" self:"true"`
	ID    string `json:"-" path:"id"`
}
