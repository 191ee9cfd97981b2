package backupfs

import (
	"context"
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/fsm/circlestate"
)

func TestTree_WithholdsWhatARepairHasLeftUnknown(t *testing.T) {
	for _, c := range []struct {
		at        string
		entry     catalog.Entry
		isUnknown bool
	}{
		{"/whole.jpg", catalog.Entry{Author: "mia"}, false},
		{"/rebuilt folder", catalog.Entry{IsDir: true}, false},
		{"/rebuilt.jpg", catalog.Entry{}, true},
		{"/lost+found", catalog.Entry{IsDir: true}, true},
		{"/lost+found/0123abcd/comment", catalog.Entry{Author: "mia"}, true},
	} {
		for _, damage := range []*ListDamage{nil, {}} {
			for _, key := range []string{"", "album"} {
				tree := Tree{
					OwnedSpace: OwnedSpace{ID: 7, Key: key},
					Backup:     &Backup{damage: map[ident.ShardID]*ListDamage{7: damage}},
					IsWithheld: func(context.Context, circlestate.Space, catalog.Entry) bool { return false },
				}
				want := c.isUnknown && damage != nil && !tree.IsPersonal()
				if got := tree.Withholds(t.Context(), c.at, c.entry); got != want {
					t.Errorf("%s in space %q with damage %v: withheld is %t, want %t", c.at, key, damage, got, want)
				}
			}
		}
	}
}
