package space_test

import (
	"context"
	"fmt"
	"testing"

	"redhen/appliance/files/space"
	"redhen/appliance/files/space/spacetest"
	"redhen/raftnode/fsm/catalog"
)

// upgradingStore is a store that converts the space from format version 1 to version 2, which sorts
// names differently, after the first page of a directory listing.
type upgradingStore struct{ *spacetest.Store }

func (s upgradingStore) List(ctx context.Context, path, from string, limit int) ([]catalog.Entry, error) {
	if from != "" && s.FormatLevel == 1 {
		s.FormatLevel = 2
		if _, _, err := s.Write(ctx, "", catalog.Op{Kind: catalog.Cleanup}, 0); err != nil {
			return nil, err
		}
	}
	return s.Store.List(ctx, path, from, limit)
}

// TestList_MissesNothingDuringFormatConversion checks that a paged directory listing misses no name
// if a format conversion changes the sort order between two pages. It relies on "ß" sorting last in
// format version 1 and first in version 2.
func TestList_MissesNothingDuringFormatConversion(t *testing.T) {
	store := spacetest.New(t)
	store.FormatLevel = 1
	names := []string{"ß"}
	for i := range 1000 {
		names = append(names, fmt.Sprint("t", i))
	}
	for _, name := range names {
		if _, _, err := store.Write(t.Context(), "", catalog.Op{Kind: catalog.Mkdir, Name: name}, 0); err != nil {
			t.Fatal(err)
		}
	}
	got, err := space.New(space.Config{Store: upgradingStore{store}}).List(t.Context(), "/")
	if err != nil || len(got) != len(names) || got[0].Name != "ß" {
		t.Errorf("got %d names of %d, %v", len(got), len(names), err)
	}
}
