package space_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// slowStore is a store whose writes take one second.
type slowStore struct{ *spacetest.Store }

func (s slowStore) Write(ctx context.Context, by ident.AccountID, op catalog.Op, minCopies int) (catalog.Outcome, int, error) {
	time.Sleep(time.Second)
	return s.Store.Write(ctx, by, op, minCopies)
}

// TestTreeWrites_RunConcurrently checks that creating or copying a tree takes about as many round
// trips as the tree has levels.
func TestTreeWrites_RunConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs, ctx := space.New(space.Config{Store: slowStore{spacetest.New(t)}, Account: "00000000000000aa"}), t.Context()
		var paths []string
		for i := range 120 {
			paths = append(paths, fmt.Sprintf("/%d/%d/%d.txt", i%5, i%30, i))
		}
		began, folders := time.Now(), fs.NewFolderCreator()
		_, errs := space.WriteConcurrently(paths, func(p string) (space.WriteResult, error) {
			dir, _ := space.Split("/top" + p)
			if _, err := folders.EnsureFolder(ctx, dir); err != nil {
				return space.WriteResult{}, err
			}
			return fs.Put(ctx, "/top"+p, strings.NewReader(p), space.PutOptions{})
		})
		createdAt := time.Now()
		if _, err := fs.Copy(ctx, "/top", "/copy", space.CopyOptions{}); err != nil || createdAt.Sub(began) > 4*time.Second || time.Since(createdAt) > 6*time.Second {
			t.Errorf("made in %v, copied in %v: %v", createdAt.Sub(began), time.Since(createdAt), err)
		}
		for i, p := range paths {
			if info, err := fs.Stat(ctx, "/copy"+p); err != nil || errs[i] != nil || info.Size != int64(len(p)) {
				t.Errorf("%s: %v, %v", p, errs[i], err)
			}
		}
	})
}

// TestConcurrentWrites_CreateOnlyOneOfTwoEquivalentNames covers every kind of write that refuses an
// equivalent name. Each write has its own view, as each request does.
func TestConcurrentWrites_CreateOnlyOneOfTwoEquivalentNames(t *testing.T) {
	ctx, names := context.Background(), []string{"/MASSE", "/Maße"}
	put := func(fs *space.FS, _, to string) (space.WriteResult, error) {
		return fs.Put(ctx, to, strings.NewReader(to), space.PutOptions{RejectNameCollision: true})
	}
	for kind, write := range map[string]func(fs *space.FS, from, to string) (space.WriteResult, error){
		"put": put,
		"mkdir": func(fs *space.FS, _, to string) (space.WriteResult, error) {
			return fs.Mkdir(ctx, to, space.WriteOptions{})
		},
		"move": func(fs *space.FS, from, to string) (space.WriteResult, error) {
			return fs.Move(ctx, from, to, space.MoveOptions{})
		},
		"copy": func(fs *space.FS, from, to string) (space.WriteResult, error) {
			return fs.Copy(ctx, from, to, space.CopyOptions{})
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg := space.Config{Store: slowStore{spacetest.New(t)}, Account: "00000000000000aa", NameLocks: &space.NameLocks{}}
			_, errs := space.WriteConcurrently([]int{0, 1}, func(i int) (space.WriteResult, error) {
				fs, source := space.New(cfg), fmt.Sprint("/source", i)
				if _, err := put(fs, "", source); err != nil {
					t.Error(err)
				}
				return write(fs, source, names[i])
			})
			if (errs[0] == nil) == (errs[1] == nil) || !errors.Is(errors.Join(errs...), space.ErrNameCollision) {
				t.Errorf("%s: got %v, want one success and one name collision", kind, errs)
			}
		})
	}
}
