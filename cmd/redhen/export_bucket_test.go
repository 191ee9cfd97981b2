//go:build !race || long

package main

import (
	"context"
	"fmt"
	"io/fs"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"redhen/appliance"
	"redhen/appliance/feature/buckets/bucketapi"
	"redhen/appliance/frontend/api"
	"redhen/appliance/frontend/api/boxapi"
	"redhen/provision/testtier"
	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
)

// runBoxWithBucket runs a box with the bucket "backups" on a state directory until the test ends.
func runBoxWithBucket(t *testing.T, dir string) (*appliance.Appliance, *api.Client, *raftnode.Space) {
	box, err := appliance.Open(appliance.Config{StateDir: dir, P2PListenIP: netip.MustParseAddr("127.0.0.1")})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- box.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	client, keeper := api.NewClient(dir), boxapi.KeeperCredentials{Login: "anna", FullName: "Anna", Password: "a good enough password"}
	if err := boxapi.CreateCircle.Run(t.Context(), client, boxapi.CreateCircleRequest{CircleName: "Hens", HouseName: "Mill Lane", BoxName: "hen", KeeperCredentials: keeper}); err != nil {
		t.Fatal(err)
	}
	for changed := box.RaftNode().CircleChanged(); box.RaftNode().CircleFormatLevel() < catalog.Objects.MinLevel(); changed = box.RaftNode().CircleChanged() {
		<-changed
	}
	if _, err := bucketapi.CreateBucket.Call(t.Context(), client, bucketapi.CreateBucketRequest{As: "anna", Name: "backups"}); err != nil {
		t.Fatal(err)
	}
	b, err := bucketsOf(box).ByName(t.Context(), "backups")
	if err != nil {
		t.Fatal(err)
	}
	return box, client, box.RaftNode().Space(b.ID)
}

// putKeysAsObjects stores objects whose contents are their keys.
func putKeysAsObjects(ctx context.Context, space *raftnode.Space, keys []string) error {
	var puts errgroup.Group
	for _, key := range keys {
		puts.Go(func() error {
			c, err := space.UploadObject(ctx, strings.NewReader(key), 0)
			if err == nil {
				_, err = space.WriteObjects(ctx, "", raftnode.ObjectWrite{Put: &catalog.Object{Name: catalog.ObjectPrefix + key, Content: c}})
			}
			return err
		})
	}
	return puts.Wait()
}

func TestExport_WritesEveryObjectOfABucket(t *testing.T) {
	testtier.LongOnly(t)
	keys := []string{"a", "a/", "a/b", "a//b", "a/../b", "../b", "/b", ".", "zero\x00", strings.Repeat("k", catalog.MaxObjectKeyLen)}
	for i := range catalog.MaxObjectPage + 1 {
		keys = append(keys, fmt.Sprint("data/", i))
	}
	_, client, space := runBoxWithBucket(t, t.TempDir())
	// The new space must elect its leader before a thousand writers compete with it for the processor.
	for _, batch := range [][]string{keys[:1], keys[1:]} {
		if err := putKeysAsObjects(t.Context(), space, batch); err != nil {
			t.Fatal(err)
		}
	}
	e, err := newSpaceExporter(client, "backups", t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer e.root.Close()
	if err := e.exportAll(t.Context()); err != nil || e.numFiles != len(keys) || strings.Contains(e.summary("", ""), "/data") {
		t.Fatalf("%s, %v", e.summary("", ""), err)
	}
	pathByKey := map[string]string{}
	err = fs.WalkDir(e.root.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		key, _ := e.root.ReadFile(path) // empty for a directory
		pathByKey[string(key)] = path
		return err
	})
	for _, key := range keys {
		if path := pathByKey[key]; err != nil || path == "" || strings.HasPrefix(key, "data/") && path != key {
			t.Errorf("%q was saved as %q, %v", key, path, err)
		}
	}
}
