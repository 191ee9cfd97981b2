package album

import (
	"context"
	"encoding/hex"
	"strings"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

// Hearts is those of one person in one album.
type Hearts struct {
	talk *Talk
	who  ident.AccountID
	name string
}

// HeartsOf returns those of a person in the album that has a Name.
func (t *Talk) HeartsOf(who ident.AccountID, name string) Hearts { return Hearts{t, who, name} }

// Given returns the files that have one, removed ones too.
func (h Hearts) Given(ctx context.Context) (map[catalog.NodeID]bool, error) {
	sp, err := h.talk.albums.InUse(h.who, h.name, circlestate.Look)
	if err != nil {
		return nil, err
	}
	given := map[catalog.NodeID]bool{}
	for info, err := range space.New(h.talk.albums.whole(sp, h.who)).Find(ctx, "/"+about, catalog.Query{}) {
		if err != nil {
			return given, unlessMissing(err)
		}
		name, rest, _ := strings.Cut(strings.TrimPrefix(info.Path, "/"+about+"/"), "/")
		if node, _ := hex.DecodeString(name); len(node) == len(catalog.NodeID{}) && rest == "heart/"+string(h.who) {
			given[catalog.NodeID(node)] = true
		}
	}
	return given, nil
}

// Give gives one to the file that has a path, or takes it back.
func (h Hearts) Give(ctx context.Context, path string, heart bool) error {
	file, err := h.talk.About(ctx, h.who, h.name, path)
	if err != nil {
		return err
	}
	return file.Heart(ctx, heart)
}
