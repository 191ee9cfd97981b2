//go:build long

package spaceprovider_test

import (
	"io"
	"strings"
	"testing"

	"redhen/appliance/files/space"
)

// readerFunc calls a function when it is read, and yields no bytes.
type readerFunc func()

func (f readerFunc) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

func TestFileShare_ConfinesAtABoxWithoutReplica(t *testing.T) {
	withShare(t, noReplica, func(e shareEnv) {
		ctx, secret := e.t.Context(), e.stat(e.own, "/Private/secret.txt")
		e.put(e.own, "/Private/plan.txt", "secret draft")
		e.put(e.own, "/Private/plan.txt", "plan")
		fs := e.open(e.shareFolder("/Private/plan.txt"))
		if all := e.everything(fs, secret.NodeID); strings.Contains(all, "secret") || strings.Contains(all, "Private") { // not a message
			e.t.Errorf("the member sees:\n%s", all)
		}
		if versions, err := fs.Versions(ctx, "/plan.txt"); err != nil || len(versions) != 1 {
			e.t.Errorf("the member sees the versions %v: %v", versions, err)
		}

		ownerSaves := readerFunc(func() {
			e.put(e.own, "/Private/~plan.tmp", "by Anna")
			e.ok(e.own.Move(ctx, "/Private/~plan.tmp", "/Private/plan.txt", space.MoveOptions{Overwrite: true}))
		})
		result, err := fs.Put(ctx, "/plan.txt", io.MultiReader(ownerSaves, strings.NewReader("by Bert")), space.PutOptions{})
		if err != nil || !result.IsConflictCopy || result.Info.Path != "/plan.txt" {
			e.t.Fatalf("an upload during the owner's save gives %+v: %v", result, err)
		}
		e.wantFile(fs, "/plan.txt", "by Anna")
		kept, err := e.own.Locate(ctx, result.Info.NodeID[:])
		e.must(err)
		e.wantFile(e.own, kept.Path, "by Bert")
		if !strings.HasPrefix(kept.Path, "/Private/plan") {
			e.t.Errorf("the conflict copy is %s", kept.Path)
		}
	})
}
