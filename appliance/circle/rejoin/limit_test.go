package rejoin

import (
	"context"
	"testing"
	"testing/synctest"

	"redhen/provision/ident"
	"redhen/provision/roster"
)

// hanging is a box that cannot take its place.
type hanging struct{ *box }

func (hanging) MergeInto(ctx context.Context, _ ident.ReplicaID, _ []ident.BoxID) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestEveryTryToComeHomeEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, ash, elm := parted(t)
		elm.takeOver(ash)
		_ = ash.visit(t.Context())
		if err := ash.Keep("ash house", ash.keeper); err != nil {
			t.Fatal(err)
		}
		admit := ash.cfg.Admit
		ash.cfg.Admit = func(ctx context.Context, _ roster.Change, _ uint64) error {
			<-ctx.Done()
			return ctx.Err()
		}
		if err := elm.visit(t.Context()); err != nil || elm.Outcast() == nil {
			t.Errorf("while the circle cannot decide, it does not hear that it waits: %v", err)
		}
		ash.cfg.Admit, elm.cfg.Node = admit, hanging{elm}
		_ = elm.visit(t.Context())
		if elm.visit(t.Context()) == nil {
			t.Error("home without its place")
		}
		elm.cfg.Node = elm
		if err := elm.visit(t.Context()); err != nil || elm.gaveWay == 0 {
			t.Errorf("the next try: %v", err)
		}
	})
}
