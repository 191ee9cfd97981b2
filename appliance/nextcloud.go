package appliance

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"redhen/appliance/account"
	"redhen/appliance/feature/organizer"
	"redhen/appliance/feature/photos"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
	"redhen/appliance/files/upload"
	"redhen/appliance/frontend/nextcloud"
	"redhen/appliance/frontend/nextcloud/syncguard"
	"redhen/appliance/frontend/page"
	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// sharedServices holds the services that the web UI and the Nextcloud frontend share. There is one
// instance of each, so that its resource limits apply to the whole box.
type sharedServices struct {
	uploads    *upload.Manager
	thumbnails *thumbnail.Generator
	organizer  *organizer.Organizer
	photos     *photos.Library
}

func (a *Appliance) openSharedServices() {
	a.frontendServices = sharedServices{uploads: upload.NewManager(nil), thumbnails: thumbnail.New(thumbnail.Config{}), organizer: organizer.New()}
	a.frontendServices.organizer.TempDir = a.cfg.Dir
	a.frontendServices.organizer.OnConflict = func(ctx context.Context, who ident.AccountID, title string) {
		if a.node.Partitioned() { // the conflict copy itself informs the user
			return
		}
		event := circlestate.FileEvent{Kind: circlestate.EditConflict, Owner: who, FileNames: []string{strings.ReplaceAll(title, "/", "-")}}
		if _, err := a.node.ProposeCommand(ctx, circlestate.Command{LogEvent: event.ToEvent()}); err != nil {
			a.log.Warn("conflict copy not in the event log", "err", err)
		}
	}
	a.frontendServices.photos = a.newPhotoLibrary()
}

// newNextcloudHandler returns the frontend that speaks the Nextcloud protocols, for the apps that
// users already have.
func (a *Appliance) newNextcloudHandler() *nextcloud.Frontend {
	return nextcloud.New(nextcloud.Config{
		Authenticator: nextcloudAuthenticator{a}, AppPasswords: a.circle, Notifications: a.userNotifications, PurgeTrash: a.purgeFromTrash,
		Uploads: a.frontendServices.uploads, Thumbnails: a.frontendServices.thumbnails, Organizer: a.frontendServices.organizer, LanguagePrefs: a.languagePrefs, Now: a.localTime, Logger: a.log,
	})
}

// NextcloudHandler returns the frontend for Nextcloud apps.
func (a *Appliance) NextcloudHandler() *nextcloud.Frontend { return a.nextcloudHandler }

// nextcloudAuthenticator authenticates the users of the Nextcloud frontend by password.
type nextcloudAuthenticator struct{ a *Appliance }

// Authenticate returns the user to whom the name and password belong. An app discards a password
// that the server rejects as wrong. A partitioned box may not have received a new app password yet,
// so it reports the partition instead.
func (u nextcloudAuthenticator) Authenticate(ctx context.Context, name, password string) (nextcloud.User, error) {
	id, err := u.a.accounts.CheckPassword(ctx, name, password)
	if errors.Is(err, account.ErrWrongCredentials) && account.IsAppPassword(password) && u.a.node.Partitioned() {
		err = raftnode.ErrPartitioned
	}
	if err != nil {
		return nextcloud.User{}, err
	}
	var acc circlestate.Account
	var formerLogin string
	if err := u.a.node.ViewCircleState(func(v circlestate.View) error {
		if acc, _ = v.Account(id); v.HadLoginName(id, account.NormalizeLoginName(name)) {
			formerLogin = account.NormalizeLoginName(name)
		}
		return v.Err()
	}); err != nil {
		return nextcloud.User{}, err
	}
	files, err := u.a.spaceProvider().Space(ctx, id, acc.LoginName)
	return nextcloud.User{
		ID: id, Login: acc.LoginName, FormerLogin: formerLogin, FullName: page.FullName(acc), Space: acc.PersonalSpace, Files: files, ReadState: readTokenAdapter{u.a.node.Space(acc.PersonalSpace)},
		Albums:              nextcloudAlbums{u.a, id},
		DataLossFingerprint: func() string { return u.historyFingerprint(ctx, id) },
	}, err
}

// historyFingerprint returns a string that identifies the eras of a user's files and albums, and
// the last restore from a backup. An era begins when a space continues without most of its voters,
// and so perhaps without their last writes.
func (u nextcloudAuthenticator) historyFingerprint(ctx context.Context, who ident.AccountID) (text string) {
	var resets, eras uint64
	_ = u.a.node.ViewCircleState(func(v circlestate.View) error { // without the circle state no directory listing is served
		for _, s := range v.SpacesOf(who) {
			if p, _ := v.Placement(s.ID); s.Site == nil { // apps do not see sites
				resets, eras = resets+p.LastResetEra, eras+uint64(p.EraFirstReplica)
			}
		}
		return nil
	})
	if resets != 0 {
		text += fmt.Sprint("-anew", resets)
	}
	if eras != 0 {
		text += fmt.Sprintf("-era%x", eras)
	}
	if token := u.a.restoreDetector.RestoreToken(ctx); token != "" {
		text += "-restored" + token
	}
	return text
}

// purgeFromTrash permanently deletes an entry of a user's trash. Files that the user added to
// albums stay in those albums.
func (a *Appliance) purgeFromTrash(ctx context.Context, who nextcloud.User, node catalog.NodeID) error {
	plan, err := a.trash().Preview(ctx, who.ID, who.Login, node)
	if err != nil {
		return err
	}
	return a.trash().Purge(ctx, plan, nil)
}

// readTokenAdapter adapts a space of the Raft node to [syncguard.ReadState], which handles read
// tokens as strings.
type readTokenAdapter struct{ space *raftnode.Space }

var _ syncguard.ReadState = readTokenAdapter{}

// Barrier waits until reads on this box reflect all committed writes. On a partitioned box it fails
// at once rather than wait for houses that are known to be offline.
func (m readTokenAdapter) Barrier(ctx context.Context) error {
	if m.space.Partitioned() {
		return space.ErrBoxBehindClient
	}
	return translateNodeError(m.space.Barrier(ctx))
}

// ReadToken returns the current read token as a string, and whether the token covers uncommitted
// writes. It returns an error for a token that even this box cannot verify. That happens when a box
// with an old release serves the reads for this box, because such a box does not report its read
// position. The caller must then rely on the barrier.
func (m readTokenAdapter) ReadToken(ctx context.Context) (string, bool, error) {
	token, err := m.space.ReadToken(ctx)
	if err == nil && token.HasUncommittedWrites() && errors.Is(m.space.CheckReadToken(ctx, token), raftnode.ErrTokenLost) {
		err = syncguard.ErrTokenLost
	}
	return token.String(), token.HasUncommittedWrites(), err
}

// CheckReadToken returns nil if reads on this box include everything that the token covers. A
// malformed token is treated as a lost one.
func (m readTokenAdapter) CheckReadToken(ctx context.Context, text string) error {
	token, err := raftnode.ParseReadToken(text)
	if err != nil {
		return syncguard.ErrTokenLost
	}
	if err = m.space.CheckReadToken(ctx, token); errors.Is(err, raftnode.ErrTokenLost) {
		return syncguard.ErrTokenLost
	}
	return err
}
