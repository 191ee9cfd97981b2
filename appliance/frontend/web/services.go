package web

import (
	"context"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle"
	"redhen/appliance/files/space"
	"redhen/appliance/health/eventlog"
	"redhen/appliance/health/monitor"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/appliance/system/firstboot"
	"redhen/images/disk/datadisk"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
)

// CircleService brings a box that has no keeper yet into a circle. [circle.Circle] implements it,
// as well as AccountService, InvitationService and SettingsService.
type CircleService interface {
	IsClaimed() bool
	HasRetired() bool
	Roster() *roster.State
	Create(ctx context.Context, name string, place circle.BoxLocation, keeper circle.UserDetails) error
	Join(ctx context.Context, ticket string, place circle.BoxLocation, keeper circle.UserDetails, progress func(pair.JoinProgress)) error
	// PreviewTicket reports which circle a ticket (an invitation for a box) leads to, without
	// asking to join it.
	PreviewTicket(ctx context.Context, ticket string) (pair.TicketPreview, error)
	AdviseDisk(keeperShare int) circle.DiskAdvice
	// IsUnclaimedGift reports whether the box was preconfigured for a friend who has not yet become
	// its keeper. [CircleService.ClaimGift] makes that friend the keeper.
	IsUnclaimedGift() bool
	ClaimGift(ctx context.Context, keeper circle.UserDetails) error
}

// AccountService manages the accounts of the circle.
type AccountService interface {
	Accounts() ([]circlestate.Account, error)
	Account(login string) (circlestate.Account, error)
	// EndSessions logs a user out of every browser.
	EndSessions(ctx context.Context, login string) error
	RemovePasskey(ctx context.Context, id ident.AccountID, key []byte) error
	// ResetPasswordWithCode sets a new password with a reset code.
	ResetPasswordWithCode(ctx context.Context, code, password string) (circlestate.Account, error)
}

// InvitationService manages the invitations with which new users create their accounts.
type InvitationService interface {
	// LookupInvitation returns the invitation with the given code. The boolean is false if the
	// invitation is not valid, and the invitation is zero if this box does not know it.
	LookupInvitation(code string) (circlestate.Invite, bool)
	// AwaitInvitation is like LookupInvitation, but catches up with the circle if the invitation
	// is unknown. isCurrent is false if that failed.
	AwaitInvitation(ctx context.Context, code string) (inv circlestate.Invite, ok, isCurrent bool)
	RedeemInvitation(ctx context.Context, code string, p circle.UserDetails) (circlestate.Account, error)
	SuggestLogin(person string) string
	UserInvitations() ([]circlestate.Invite, error)
	RevokeUserInvitation(ctx context.Context, hash [32]byte, by ident.AccountID) error
}

// SettingsService stores a keeper's settings for this box, and a user's settings for their files.
type SettingsService interface {
	BoxSettings() (circlestate.BoxSettings, error)
	UpdateBoxSettings(ctx context.Context, by ident.AccountID, change func(*circlestate.BoxSettings)) error
	KeeperShare() int
	WantedCopies(login string) (int, error)
	SetWantedCopies(ctx context.Context, login string, n int) error
}

// BoxInviter lists the tickets that invite boxes to the circle, and the boxes that are waiting
// for approval to join. [pair.Inviter] implements it.
type BoxInviter interface {
	PendingJoins() []pair.PendingJoin
	Tickets() []pair.IssuedTicket
}

// SessionService authenticates users and manages their sessions. [account.Authenticator] implements
// it.
type SessionService interface {
	Login(ctx context.Context, name, password string) (token string, s account.Session, err error)
	// IsAtHome reports whether the client of a request is on the home network.
	IsAtHome(ctx context.Context) bool
	VerifySession(token string) (account.Session, error)
	RenewSession(token string) (string, account.Session, error)
	// Logout ends a session. If it returns false, the session ends at other boxes only once they
	// are reachable.
	Logout(ctx context.Context, token string) (everywhere bool)
	// BindSessionToHost returns a session for a browser that is valid at one host name only.
	BindSessionToHost(token, host string) (string, account.Session, error)
	// IssueSession creates a session for a user who has authenticated in some other way than by
	// password.
	IssueSession(id ident.AccountID) (token string, s account.Session, err error)
	// UseConfirmation redeems the proof that a user has just used a passkey.
	UseConfirmation(code string, id ident.AccountID) bool
	LoginCodeService
}

// StatusReporter reports whether the data of the circle is safe. [monitor.Monitor] implements it.
type StatusReporter interface {
	Report(ctx context.Context) (status.Report, error)
	EventLogFor(reader ident.AccountID, in *i18n.Translator, limit int) ([]eventlog.Line, error)
	NewKeepers(reader ident.AccountID, after time.Time) ([]monitor.NewKeeper, error)
	RecentConflicts(owner ident.AccountID, in *i18n.Translator) ([]eventlog.Line, error)
	EarlyPurgeEvents(whose ident.AccountID, in *i18n.Translator, limit int) ([]eventlog.Line, error)
}

// SpaceOpener finds the spaces that an account may access.
type SpaceOpener interface {
	// SpaceNames returns the names of the spaces that the account may access. An account's own
	// space is named after the account's login name.
	SpaceNames(ctx context.Context, account ident.AccountID) ([]string, error)
	// Space returns the account's view of a space. It returns [space.ErrNotFound] if the account
	// has no space of that name.
	Space(ctx context.Context, account ident.AccountID, name string) (*space.FS, error)
}

// DiskAdopter finds disks that hold the data of a box that ran from another SD card, and lets this
// box continue as that box.
type DiskAdopter interface {
	AdoptableDisks() []datadisk.CandidateDisk
	// AdoptDisk makes this box continue as the box on the given disk, after a restart.
	AdoptDisk(device string) (datadisk.CandidateDisk, error)
}

// FirstBootSetup is the automatic setup that the settings on the box's SD card request, and its
// progress. [firstboot.Setup] implements it.
type FirstBootSetup interface {
	State() firstboot.State
	Changed() <-chan struct{}
	// ClearClaimCode forgets the printed code with which the recipient of a preconfigured box
	// becomes its keeper.
	ClearClaimCode()
	// KeeperLogin returns the login name of this box's keeper. [FirstBootSetup.ResetKeeperPassword]
	// sets a new password for that keeper.
	KeeperLogin() (string, error)
	ResetKeeperPassword(ctx context.Context, password string) error
}

var (
	_ FirstBootSetup = (*firstboot.Setup)(nil)
	_ CircleService  = (*circle.Circle)(nil)
	_ BoxInviter     = (*pair.Inviter)(nil)
	_ SessionService = (*account.Authenticator)(nil)
	_ StatusReporter = (*monitor.Monitor)(nil)
)
