package bucket

import (
	"testing"

	"redhen/provision/ident"
	"redhen/raftnode/fsm/circlestate"
)

func TestFormerName_NeverRedirectsToAnotherUsersBucket(t *testing.T) {
	member := func(id ident.AccountID) circlestate.SpaceMember {
		return circlestate.SpaceMember{Account: id, Permission: circlestate.PermissionAdd}
	}
	adas := circlestate.Space{ID: 10, Name: "backup", OwnerID: "ada", Bucket: &circlestate.Bucket{}, Members: []circlestate.SpaceMember{member("bert")}}
	berts := circlestate.Space{ID: 11, Name: "backup2", FormerName: "backup", OwnerID: "bert", Bucket: &circlestate.Bucket{}, Members: []circlestate.SpaceMember{member("ada"), member("zoe")}}
	for _, tt := range []struct {
		key    Key
		holder circlestate.Space
		want   string
	}{
		{Key{Account: "ada"}, adas, "backup"},
		{Key{Account: "ada"}, circlestate.Space{}, "backup"}, // Ada has deleted her bucket
		{Key{Account: "ada", Bucket: berts.ID}, circlestate.Space{}, "backup2"},
		{Key{Account: "bert"}, adas, "backup2"}, // although Ada has shared hers with him
		{Key{Account: "bert"}, circlestate.Space{}, "backup2"},
		{Key{Account: "bert", Bucket: adas.ID}, adas, "backup"},
		{Key{Account: "zoe"}, adas, "backup2"},
		{Key{Account: "stranger"}, adas, "backup"},
	} {
		if got := resolveFormerName(tt.key, "backup", tt.holder, func() []circlestate.Space { return []circlestate.Space{tt.holder, berts} }); got != tt.want {
			t.Errorf("%+v reaches %q while the space %v has the name, want %q", tt.key, got, tt.holder.ID, tt.want)
		}
	}
}
