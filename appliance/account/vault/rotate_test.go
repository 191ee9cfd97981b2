package vault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/fsm/circlestate/circlestatetest"
)

// interruptedNode is a fake node that calls a hook just before one of its commands is committed.
type interruptedNode struct {
	*circlestatetest.Node
	commandsBeforeHook int // number of commands that pass before the hook runs
	hook               func() error
}

func (n *interruptedNode) ProposeCommand(ctx context.Context, c circlestate.Command) (circlestate.Outcome, error) {
	if n.commandsBeforeHook--; n.commandsBeforeHook == -1 {
		if err := n.hook(); err != nil {
			return circlestate.Outcome{}, err
		}
	}
	return n.Node.ProposeCommand(ctx, c)
}

// TestRotate_LeavesOneSecretWhenInterrupted checks that exactly one circle secret remains and all
// values stay readable, whatever interrupts a rotation. Leadership can move at any step of a
// rotation. The old leader then either aborts or continues concurrently with the new one.
func TestRotate_LeavesOneSecretWhenInterrupted(t *testing.T) {
	type operation func(context.Context, *Vault, map[string]string) error
	rotate := func(ctx context.Context, v *Vault, _ map[string]string) error { return v.RotateCircleSecret(ctx) }
	abort := func(context.Context, *Vault, map[string]string) error { return raftnode.ErrPartitioned }
	put := func(name string) operation {
		return func(ctx context.Context, v *Vault, want map[string]string) error {
			want[name] = "new"
			return v.Put(ctx, name, []byte("new"))
		}
	}
	for name, tc := range map[string]struct {
		first, second operation
		steps         int
	}{
		"broken off": {rotate, abort, 4}, "two at once": {rotate, rotate, 4}, "a put in between": {rotate, put("x"), 4},
		"within a put": {put("x"), rotate, 1}, "within a first put": {put("z"), rotate, 1},
	} {
		for step := range tc.steps {
			t.Run(fmt.Sprint(name, " ", step), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					ctx, want := t.Context(), map[string]string{"x": "old", "y": "old"}
					a := newCircle(t)
					va, vb := newTestVault(t, a), newTestVault(t, admitBox(t, a, false))
					if err := errors.Join(vb.publishOwnPublicKey(ctx), va.Put(ctx, "x", []byte("old")), va.Put(ctx, "y", []byte("old"))); err != nil {
						t.Fatal(err)
					}
					va.cfg.RaftNode = &interruptedNode{a, step, func() error { return tc.second(ctx, vb, want) }}
					t.Log(tc.first(ctx, va, want))
					go vb.Run(ctx)
					time.Sleep(5 * time.Second)
					for name, value := range want {
						for _, v := range []*Vault{va, vb} {
							if got, err := v.Get(name); string(got) != value {
								t.Errorf("%s is %q, %v; want %q", name, got, err, value)
							}
						}
					}
					a.ViewCircleState(func(v circlestate.View) error {
						if left := v.SealedValueNames(keyRingNamePrefix); len(left) != 1 || step > 0 && slices.Contains(left, ringName(1)) {
							t.Errorf("secrets: %v", left)
						}
						return nil
					})
				})
			})
		}
	}
}
