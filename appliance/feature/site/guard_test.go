package site

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/manifest"
)

func TestTheLimitsHoldForEveryWayIn(t *testing.T) {
	ctx, none := t.Context(), space.WriteOptions{}
	g := guard{files: files{spacetest.New(t)}, may: func() error { return nil }}
	fs := space.New(space.Config{Store: g, Account: "ada"})
	why := func(_ space.Answer, err error) error { return err }
	put := func(p string) error { return why(fs.Put(ctx, p, strings.NewReader("x"), space.PutOptions{})) }
	want := func(what string, err error, says string) {
		t.Helper()
		if says == "" && err != nil || says != "" && (err == nil || !strings.Contains(space.Explain(err).What, says)) {
			t.Fatalf("%s: %v; want %q", what, err, says)
		}
	}
	for _, dir := range []string{Public, Public + "/deep", Next, Data, "/other"} {
		want(dir, why(fs.Mkdir(ctx, dir, none)), "")
	}
	for i := range MaxFiles - 1 {
		want("fill", why(fs.Put(Working(ctx), fmt.Sprint(Public, "/deep/", i), strings.NewReader("x"), space.PutOptions{})), "")
	}
	const many = "5,000 files"
	want("the last file", put(Public+"/last"), "")
	want("one more", put(Public+"/more"), many)
	want("a change", put(Public+"/last"), "")
	want("a copy", why(fs.Copy(ctx, Public+"/last", Public+"/copy", space.CopyOptions{})), many)
	want("a new name", why(fs.Move(ctx, Public+"/last", Public+"/deep/last", space.MoveOptions{})), "")
	for _, p := range []string{Next + "/a", Data + "/a", "/other/a"} {
		want("beside a full site", put(p), "")
		want("a move into it", why(fs.Move(ctx, p, Public+"/a", space.MoveOptions{})), many)
	}
	want("a folder into it", why(fs.Move(ctx, "/other", Public+"/other", space.MoveOptions{})), many)
	want("a move over a file", why(fs.Move(ctx, "/other/a", Public+"/deep/last", space.MoveOptions{Overwrite: true})), "")
	gone, err := fs.Remove(ctx, Public+"/deep/0", none)
	want("make room", errors.Join(err, put(Public+"/more")), "")
	want("bring back", why(fs.Undo(ctx, gone.Info.Node, none)), many)
	want("records do not count", why(fs.Move(ctx, Public+"/deep", Data+"/deep", space.MoveOptions{})), "")

	film := manifest.Content{Size: manifest.MaxHashes * chunk.Size, Chunks: make([]chunk.Hash, manifest.MaxHashes)}
	for i := range MaxBytes/film.Size - 1 {
		want("a film", why(fs.PutKept(ctx, fmt.Sprint(Public, "/film", i), film, space.PutOptions{})), "")
	}
	want("a page", put(Public+"/page"), "")
	want("one film too many", why(fs.PutKept(ctx, Public+"/film", film, space.PutOptions{})), "1 GB")
	want("a file that grows", why(fs.PutKept(ctx, Public+"/more", film, space.PutOptions{})), "1 GB")
	want("the film in the draft", why(fs.PutKept(ctx, Next+"/film", film, space.PutOptions{})), "")
	want("a name of publishing's", put(Work+"x"), "name")
}
