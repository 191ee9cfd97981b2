package filesui

import (
	"context"
	"fmt"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"redhen/appliance/feature/albums/album"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
	"redhen/raftnode/fsm/catalog"
)

// offlineStore is a store whose searches wait for a box that does not answer.
type offlineStore struct{ space.Store }

func (offlineStore) Search(ctx context.Context, _ string, _ int) ([]catalog.SearchResult, bool, error) {
	<-ctx.Done()
	return nil, false, ctx.Err()
}

// storesByName opens the spaces that it has a store for.
type storesByName map[string]space.Store

func (s storesByName) Space(_ context.Context, id ident.AccountID, name string) (*space.FS, error) {
	if s[name] == nil {
		return nil, space.ErrNotFound
	}
	return space.New(space.Config{Store: s[name], Account: id}), nil
}

func TestSearch_OfflineFoldersDoNotHideOthers(t *testing.T) {
	w, b := newEnvWithBrowser(t)
	b.Upload("/files/ada?do=upload", "files", "deed.txt", "a house")
	stores := storesByName{"online": w.SpaceStore("ada")}
	var folders []album.Album
	for i := range 3 * sharedSearchConcurrency {
		folders = append(folders, album.Album{SpaceName: fmt.Sprint("offline", i)})
		stores[folders[i].SpaceName] = offlineStore{}
	}
	folders = append(folders, album.Album{SpaceName: "deleted"}, album.Album{SpaceName: "online"})
	synctest.Test(t, func(t *testing.T) {
		q := &pageRequest{&Pages{cfg: Config{SpaceOpener: stores}}, w.Renderer.NewRequest(httptest.NewRecorder(), httptest.NewRequest("GET", "/files", nil))}
		start := time.Now()
		results := q.searchSharedFolders(folders, searchFor("deed"))
		if took := time.Since(start); took > sharedSearchTimeout {
			t.Errorf("the search took %v", took)
		}
		for i, r := range results {
			if online := folders[i].SpaceName == "online"; (r.folderRoot != nil) != online || (len(r.entries) == 1) != online {
				t.Errorf("folder %s: %+v", folders[i].SpaceName, r)
			}
		}
	})
}
