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

// sharedServices is what the pages and the apps have one of, so that its bounds hold for the box.
type sharedServices struct {
	uploads    *upload.Manager
	thumbnails *thumbnail.Generator
	organizer  *organizer.Organizer
	photos     *photos.Library
}

func (a *Appliance) openSharedServices() {
	a.shared = sharedServices{uploads: upload.NewManager(nil), thumbnails: thumbnail.New(thumbnail.Config{}), organizer: organizer.New()}
	a.shared.organizer.TempDir = a.cfg.Dir
	a.shared.organizer.OnConflict = func(ctx context.Context, who ident.AccountID, title string) {
		if a.node.Partitioned() { // the copy itself tells them
			return
		}
		event := circlestate.FileEvent{Kind: circlestate.EditConflict, Owner: who, Names: []string{strings.ReplaceAll(title, "/", "-")}}
		if _, err := a.node.ProposeCommand(ctx, circlestate.Command{LogEvent: event.ToEvent()}); err != nil {
			a.log.Warn("conflict copy not in the event log", "err", err)
		}
	}
	a.shared.photos = a.newPhotoLibrary()
}

// newNextcloudHandler is for the apps that people have already.
func (a *Appliance) newNextcloudHandler() *nextcloud.Frontend {
	return nextcloud.New(nextcloud.Config{
		Authenticator: nextcloudAuthenticator{a}, AppPasswords: a.circle, Notices: a.userNotifications, Purge: a.purgeFromTrash,
		Uploads: a.shared.uploads, Thumbnails: a.shared.thumbnails, Organizer: a.shared.organizer, LanguagePrefs: a.languagePrefs, Now: a.localTime, Logger: a.log,
	})
}

// NextcloudHandler returns that door.
func (a *Appliance) NextcloudHandler() *nextcloud.Frontend { return a.nextcloudHandler }

// nextcloudAuthenticator finds people by the passwords of their apps.
type nextcloudAuthenticator struct{ a *Appliance }

// Authenticate returns whose password it is. An app forgets a password that it hears is wrong: a box that
// may not have heard of a device yet does not say so.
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
	files, err := u.a.spaceProvider().Space(ctx, id, acc.Name)
	return nextcloud.User{
		ID: id, Login: acc.Name, FormerLogin: formerLogin, FullName: page.FullName(acc), Space: acc.Space, Files: files, ReadState: readTokenAdapter{u.a.node.Space(acc.Space)},
		Albums:      nextcloudAlbums{u.a, id},
		LossHistory: func() string { return u.historyFingerprint(ctx, id) },
	}, err
}

// historyFingerprint names the eras of a person's files and albums, and the last restore. An era begins when
// a space goes on without most of its voters, and so perhaps without their last writes.
func (u nextcloudAuthenticator) historyFingerprint(ctx context.Context, who ident.AccountID) (text string) {
	var resets, eras uint64
	_ = u.a.node.ViewCircleState(func(v circlestate.View) error { // without records no list is given
		for _, s := range v.SpacesOf(who) {
			if p, _ := v.Placement(s.ID); s.Site == nil { // apps see no sites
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

// purgeFromTrash removes for good what a person has removed. What they put into albums stays there.
func (a *Appliance) purgeFromTrash(ctx context.Context, who nextcloud.User, node catalog.NodeID) error {
	plan, err := a.trash().Preview(ctx, who.ID, who.Login, node)
	if err != nil {
		return err
	}
	return a.trash().Purge(ctx, plan, nil)
}

// readTokenAdapter is a space of the node as package seen asks it.
type readTokenAdapter struct{ space *raftnode.Space }

var _ syncguard.ReadState = readTokenAdapter{}

// Barrier does not wait for houses that are known to be away.
func (m readTokenAdapter) Barrier(ctx context.Context) error {
	if m.space.Partitioned() {
		return space.ErrBoxBehindClient
	}
	return translateNodeError(m.space.Barrier(ctx))
}

// ReadToken returns the mark as text. One that not even this box can vouch for is none: an old box that
// answers for it does not tell what it shows. Then the barrier has to do.
func (m readTokenAdapter) ReadToken(ctx context.Context) (string, bool, error) {
	token, err := m.space.ReadToken(ctx)
	if err == nil && token.HasUncommittedWrites() && errors.Is(m.space.CheckReadToken(ctx, token), raftnode.ErrTokenLost) {
		err = syncguard.ErrTokenLost
	}
	return token.String(), token.HasUncommittedWrites(), err
}

// CheckReadToken takes a text that is no mark for a lost one.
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
