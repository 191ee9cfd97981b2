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

// shared is what the pages and the apps have one of, so that its bounds hold for the box.
type shared struct {
	uploads   *upload.Uploads
	previews  *thumbnail.Maker
	organizer *organizer.Organizer
	photos    *photos.Library
}

func (a *Appliance) openShared() {
	a.shared = shared{uploads: upload.New(nil), previews: thumbnail.New(thumbnail.Config{}), organizer: organizer.New()}
	a.shared.organizer.TempDir = a.cfg.Dir
	a.shared.organizer.OnConflict = func(ctx context.Context, who ident.AccountID, title string) {
		if a.node.Apart() { // the copy itself tells them
			return
		}
		row := circlestate.Named{Fate: circlestate.EditConflict, Whose: who, Names: []string{strings.ReplaceAll(title, "/", "-")}}
		if _, err := a.node.Command(ctx, circlestate.Command{Diary: row.Entry()}); err != nil {
			a.log.Warn("conflict copy not in the event log", "err", err)
		}
	}
	a.shared.photos = a.newPhotos()
}

// appsDoor is for the apps that people have already.
func (a *Appliance) appsDoor() *nextcloud.Door {
	return nextcloud.New(nextcloud.Config{
		People: appUsers{a}, Devices: a.circle, Notices: a.notices, Purge: a.purge,
		Uploads: a.shared.uploads, Previews: a.shared.previews, Organizer: a.shared.organizer, Tongues: a.tongues, Now: a.now, Logger: a.log,
	})
}

// Apps returns that door.
func (a *Appliance) Apps() *nextcloud.Door { return a.apps }

// appUsers finds people by the passwords of their apps.
type appUsers struct{ a *Appliance }

// Person returns whose password it is. An app forgets a password that it hears is wrong: a box that
// may not have heard of a device yet does not say so.
func (u appUsers) Person(ctx context.Context, name, password string) (nextcloud.Person, error) {
	id, err := u.a.accounts.CheckPassword(ctx, name, password)
	if errors.Is(err, account.ErrWrong) && account.IsDevicePassword(password) && u.a.node.Apart() {
		err = raftnode.ErrApart
	}
	if err != nil {
		return nextcloud.Person{}, err
	}
	var acc circlestate.Account
	var was string
	if err := u.a.node.Directory(func(v circlestate.View) error {
		if acc, _ = v.Account(id); v.WasCalled(id, account.CleanName(name)) {
			was = account.CleanName(name)
		}
		return v.Err()
	}); err != nil {
		return nextcloud.Person{}, err
	}
	files, err := u.a.spaces().Space(ctx, id, acc.Name)
	return nextcloud.Person{
		ID: id, Login: acc.Name, Was: was, FullName: page.FullName(acc), Space: acc.Space, Files: files, Marks: marks{u.a.node.Space(acc.Space)},
		Albums:  appAlbums{u.a, id},
		History: func() string { return u.history(ctx, id) },
	}, err
}

// history names the eras of a person's files and albums, and the last restore. An era begins when
// a space goes on without most of its voters, and so perhaps without their last writes.
func (u appUsers) history(ctx context.Context, who ident.AccountID) (text string) {
	var anew, eras uint64
	_ = u.a.node.Directory(func(v circlestate.View) error { // without records no list is given
		for _, s := range v.SpacesOf(who) {
			if p, _ := v.Placement(s.ID); s.Site == nil { // apps see no sites
				anew, eras = anew+p.Anew, eras+uint64(p.Begins)
			}
		}
		return nil
	})
	if anew != 0 {
		text += fmt.Sprint("-anew", anew)
	}
	if eras != 0 {
		text += fmt.Sprintf("-era%x", eras)
	}
	if token := u.a.restores.Token(ctx); token != "" {
		text += "-restored" + token
	}
	return text
}

// purge removes for good what a person has removed. What they put into albums stays there.
func (a *Appliance) purge(ctx context.Context, who nextcloud.Person, node catalog.NodeID) error {
	question, err := a.trash().Ask(ctx, who.ID, who.Login, node)
	if err != nil {
		return err
	}
	return a.trash().End(ctx, question, nil)
}

// marks is a space of the node as package seen asks it.
type marks struct{ space *raftnode.Space }

var _ syncguard.Space = marks{}

// Barrier does not wait for houses that are known to be away.
func (m marks) Barrier(ctx context.Context) error {
	if m.space.Apart() {
		return space.ErrBehind
	}
	return known(m.space.Barrier(ctx))
}

// Shown returns the mark as text. One that not even this box can vouch for is none: an old box that
// answers for it does not tell what it shows. Then the barrier has to do.
func (m marks) Shown(ctx context.Context) (string, bool, error) {
	mark, err := m.space.Shown(ctx)
	if err == nil && mark.Open() && errors.Is(m.space.Has(ctx, mark), raftnode.ErrMarkLost) {
		err = syncguard.ErrLost
	}
	return mark.String(), mark.Open(), err
}

// Has takes a text that is no mark for a lost one.
func (m marks) Has(ctx context.Context, text string) error {
	mark, err := raftnode.ParseMark(text)
	if err != nil {
		return syncguard.ErrLost
	}
	if err = m.space.Has(ctx, mark); errors.Is(err, raftnode.ErrMarkLost) {
		return syncguard.ErrLost
	}
	return err
}
