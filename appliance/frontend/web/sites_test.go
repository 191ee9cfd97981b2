package web

import (
	"testing"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/raftnode/fsm/circlestate"
)

func TestSites_DisabledUntilAllBoxesAreUpdated(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	cfg := w.cfg
	all := site.New(site.Config{CircleState: w.node, Box: cfg.BoxID})
	cfg.Sites = &all
	*w.server = *w.newServer(cfg)
	w.admitBox(2, "Oak Street", "oak", "ben", "Ben Miller")
	w.mustCommit(circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
	list := b.Get("/sites")
	asked := b.Get("/sites/new")
	sent := b.PostForm("/sites/new", "title", "Eggs", "starter", "empty")
	for _, body := range []string{list.Body, asked.Body, sent.Body} {
		pagetest.Want(t, body, "@sites.old.one", "Oak Street", "ask Ben Miller")
		pagetest.WantNo(t, body, `name="title"`)
	}
	if made, err := all.List(); err != nil || len(made) > 0 {
		t.Errorf("at level 1 there are sites: %v, %v", made, err)
	}
}
