package web

import (
	"context"

	"redhen/appliance/circle"
	"redhen/appliance/files/space"
	"redhen/appliance/system/firstboot"
	"redhen/images/disk/datadisk"
	"redhen/provision/ident"
	"redhen/provision/pair"
	"redhen/provision/roster"
)

// CircleService brings a box that has no keeper yet into a circle. [circle.Circle] implements it.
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

// BoxInviter lists the tickets that invite boxes to the circle, and the boxes that are waiting
// for approval to join. [pair.Inviter] implements it.
type BoxInviter interface {
	PendingJoins() []pair.PendingJoin
	Tickets() []pair.IssuedTicket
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
)
