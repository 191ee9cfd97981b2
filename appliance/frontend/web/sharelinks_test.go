package web

import (
	"context"
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/feature/sharing/sharelink"
	"redhen/appliance/frontend/page/pagetest"
	"redhen/raftnode/fsm/circlestate"
)

// shareLinkNode extends fakeNode with the methods that share links need.
type shareLinkNode struct{ *fakeNode }

func (shareLinkNode) AgreedTime() time.Time             { return time.Now() }
func (shareLinkNode) ReadBarrier(context.Context) error { return nil }

func TestShareLinks_DisabledUntilAllBoxesAreUpdated(t *testing.T) {
	w, b := newSingleBoxEnv(t)
	cfg := w.cfg
	cfg.Albums = new(album.New(w.node, nil))
	cfg.Links = sharelink.New(sharelink.Config{CircleState: shareLinkNode{w.node}, RevocationsFile: filepath.Join(t.TempDir(), "ended"), Logger: slog.New(slog.DiscardHandler)})
	*w.server = *w.newServer(cfg)
	w.admitBox(2, "Oak Street", "oak", "ben", "Ben Miller")
	w.mustCommit(circlestate.Command{SetBoxSettings: &circlestate.SetBoxSettings{Settings: circlestate.BoxSettings{SupportedLevel: 2}}})
	asked := b.Get("/links/ask")
	sent := b.PostForm("/links/ask", "title", "Wedding")
	for _, body := range []string{asked.Body, sent.Body} {
		pagetest.Want(t, body, "@albums.old.one", "Oak Street", "ask Ben Miller")
		pagetest.WantNo(t, body, "<button>Create</button>")
	}
}
