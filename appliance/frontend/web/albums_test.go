package web

import (
	"testing"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/raftnode/fsm/circlestate"
)

func TestAlbums_DisabledUntilAllBoxesAreUpdated(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	cfg := w.cfg
	cfg.Albums = new(album.New(w.node, nil))
	*w.server = *w.newServer(cfg)
	w.admitBox(2, "Oak Street", "oak", "ben", "Ben Miller")
	w.mustCommit(circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
	b.Upload("/files/ada?do=upload", "files", "a.txt", "x")
	asked := b.Get("/albums/show?pick=/a.txt")
	sent := b.PostForm("/albums/show", "pick", "/a.txt", "title", "Notes")
	all := b.Get("/albums")
	for _, body := range []string{asked.Body, sent.Body, all.Body} {
		pagetest.Want(t, body, "@albums.old.one", "Oak Street", "ask Ben Miller")
		pagetest.WantNo(t, body, `name="title"`)
	}
	if list, err := cfg.Albums.ListForUser(w.accountID("ada")); err != nil || len(list) > 0 {
		t.Errorf("at level 1 there are albums: %v, %v", list, err)
	}
}
