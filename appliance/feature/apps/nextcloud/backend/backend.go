// Package backend connects the Nextcloud frontend to a running box. It authenticates users and
// gives the frontend their files and albums. It also provides read tokens, which record the writes
// that a sync client has seen, so that the client is never given an older listing.
package backend

import (
	"context"
	"errors"
	"fmt"
	"time"

	"redhen/appliance/account"
	"redhen/appliance/circle/spaceprovider"
	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/apps/nextcloud"
	"redhen/appliance/system/restore"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// Authenticator authenticates the users of the Nextcloud frontend by password.
type Authenticator struct {
	AccountAuthenticator *account.Authenticator
	Node                 *raftnode.Node
	SpaceProvider        spaceprovider.Provider
	Albums               album.Albums
	Reactions            *album.ReactionStore
	// LastRestore returns the last restore of a box from a backup or an old copy.
	LastRestore func(context.Context) restore.Record
}

// Authenticate returns the user to whom the name and password belong. A box that is cut off from
// the other boxes may not have received a new app password yet. It reports an unknown app password
// as [raftnode.ErrPartitioned] and not as wrong, because an app discards a password that the server
// rejects as wrong.
func (a Authenticator) Authenticate(ctx context.Context, name, password string) (nextcloud.User, error) {
	id, err := a.AccountAuthenticator.CheckPassword(ctx, name, password)
	if errors.Is(err, account.ErrWrongCredentials) && account.IsAppPassword(password) && a.Node.Partitioned() {
		err = raftnode.ErrPartitioned
	}
	if err != nil {
		return nextcloud.User{}, err
	}
	return a.loadUser(ctx, id, name)
}

// IssueTicket implements [nextcloud.TicketIssuer].
func (a Authenticator) IssueTicket(user ident.AccountID, password, scope string) (string, error) {
	return a.AccountAuthenticator.IssuePasswordTicket(user, password, scope)
}

// AuthenticateTicket implements [nextcloud.TicketIssuer].
func (a Authenticator) AuthenticateTicket(ctx context.Context, ticket, scope string, maxAge time.Duration) (nextcloud.User, error) {
	id, err := a.AccountAuthenticator.VerifyPasswordTicket(ctx, ticket, scope, maxAge)
	if err != nil {
		return nextcloud.User{}, err
	}
	return a.loadUser(ctx, id, "")
}

// loadUser returns an authenticated user. name is the login name that the app has sent, if any.
func (a Authenticator) loadUser(ctx context.Context, id ident.AccountID, name string) (nextcloud.User, error) {
	var acc circlestate.Account
	var formerLogin string
	if err := a.Node.ViewCircleState(func(v circlestate.View) error {
		if acc, _ = v.Account(id); v.HadLoginName(id, account.NormalizeLoginName(name)) {
			formerLogin = account.NormalizeLoginName(name)
		}
		return v.Err()
	}); err != nil {
		return nextcloud.User{}, err
	}
	files, err := a.SpaceProvider.Space(ctx, id, acc.LoginName)
	return nextcloud.User{
		ID: id, Login: acc.LoginName, FormerLogin: formerLogin, FullName: account.FullName(acc), SpaceID: acc.PersonalSpace, Files: files, ReadState: readTokenAdapter{a.Node.Space(acc.PersonalSpace)},
		AlbumSource: userAlbums{a.Node, a.Albums, a.Reactions, id},
		LossHistory: func() nextcloud.LossHistory { return a.lossHistory(ctx, id) },
		// The missing writes may have left a folder out of Photos, and the app uploads it without that.
		BeforeReupload: func(ctx context.Context) error { return a.Albums.PauseLibrary(ctx, acc.PersonalSpace) },
	}, err
}

// lossHistory combines the last restore from a backup with the eras of the user's spaces. A new era
// begins when a space continues without most of its Raft voters, and so perhaps without their last
// writes.
func (a Authenticator) lossHistory(ctx context.Context, who ident.AccountID) nextcloud.LossHistory {
	last := a.LastRestore(ctx)
	keepsETags := last.RestoredAt == 0 && last.DowntimeAt == 0
	var text string
	var resets, eras uint64
	circlestate.Inspect(a.Node, func(v circlestate.View) {
		for _, s := range v.MountedSpaces(who) {
			if p, _ := v.Placement(s.ID); s.Site == nil && s.Bucket == nil { // skip websites and buckets, which Nextcloud apps do not see
				resets, eras = resets+p.LastResetEra, eras+uint64(p.EraFirstReplica)
				keepsETags = keepsETags && !last.IsNewEra(s.ID, p)
			}
		}
	})
	if resets != 0 {
		text += fmt.Sprint("-anew", resets)
	}
	if eras != 0 {
		text += fmt.Sprintf("-era%x", eras)
	}
	if last.Token != "" {
		text += "-restored" + last.Token
	}
	return nextcloud.LossHistory{Fingerprint: text, KeepsETags: keepsETags}
}
