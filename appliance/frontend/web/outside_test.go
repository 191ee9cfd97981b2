package web

import (
	"context"
	"log/slog"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"redhen/appliance/feature/album"
	"redhen/appliance/feature/sharelink"
	"redhen/raftnode/fsm/circlestate"
)

// dated is the node as links ask it.
type dated struct{ *node }

func (dated) Date() time.Time               { return time.Now() }
func (dated) Barrier(context.Context) error { return nil }

func TestLinksWaitForAnOldBox(t *testing.T) {
	w, b := ada(t)
	cfg := w.server.cfg
	cfg.Albums = new(album.New(w.node, nil))
	cfg.Outside.Links = sharelink.New(sharelink.Config{Node: dated{w.node}, File: filepath.Join(t.TempDir(), "ended"), Logger: slog.New(slog.DiscardHandler)})
	server, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	*w.server = *server
	w.admit(2, "Oak Street", "oak", "ben", "Ben Miller")
	w.decide(circlestate.Command{SetBox: &circlestate.SetBox{Settings: circlestate.BoxSettings{Reads: 2}}})
	asked, _ := b.get("/links/ask")
	sent, _ := b.post("/links/ask", "title", "Wedding")
	for _, body := range []string{asked, sent} {
		has(t, body, "until this box is updated", "Oak Street", "ask Ben Miller")
		if strings.Contains(body, "Make the link") {
			t.Error("a link is offered")
		}
	}
}
