package gc

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"testing"

	"redhen/raftnode/storage/chunk"
	"redhen/raftnode/storage/vfs/vfstest"
)

func TestCollectNow_RemovesOnlyUnusedChunks(t *testing.T) {
	data := []byte("hen")
	h, asked, silent := chunk.Sum(data), chunk.LeaseHolderSetOf("asked"), chunk.LeaseHolderSetOf("silent")
	for name, c := range map[string]struct {
		leaseHolders []chunk.LeaseHolderSet
		restart      bool
		duringSurvey func(*chunk.Store) error
		wantRemoved  bool
	}{
		"nobody's":              {wantRemoved: true},
		"its holder let go":     {leaseHolders: []chunk.LeaseHolderSet{asked}, wantRemoved: true},
		"one holder is silent":  {leaseHolders: []chunk.LeaseHolderSet{silent, asked}},
		"leased before a start": {leaseHolders: []chunk.LeaseHolderSet{asked}, restart: true},
		"not known":             {duringSurvey: func(*chunk.Store) error { return errors.New("apart") }},
		"found meanwhile":       {duringSurvey: func(s *chunk.Store) error { s.Has(h); return nil }},
		"put meanwhile":         {duringSurvey: func(s *chunk.Store) error { return s.PutWithHash(h, data) }},
		"leased meanwhile": {duringSurvey: func(s *chunk.Store) error {
			_, err := s.LeaseToHolder(asked, []chunk.Hash{h}, math.MaxInt64)
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			must := func(_ any, err error) {
				if err != nil {
					t.Fatal(err)
				}
			}
			cfg := chunk.Config{FS: vfstest.New(1), Dir: "/chunks"}
			s, err := chunk.Open(cfg)
			must(s, err)
			must(s.Put(data))
			for _, who := range c.leaseHolders {
				must(s.LeaseToHolder(who, []chunk.Hash{h}, math.MaxInt64))
			}
			if c.restart {
				s, err = chunk.Open(cfg)
				must(s, err)
			}
			_, err = New(Config{ChunkStore: s, Logger: slog.New(slog.DiscardHandler)}).CollectNow(t.Context(), func(context.Context, func(chunk.Hash)) (chunk.LeaseHolderSet, error) {
				if c.duringSurvey != nil {
					return silent, c.duringSurvey(s)
				}
				return silent, nil
			})
			if gone := s.SizeOf(h) == 0; gone != c.wantRemoved {
				t.Errorf("gone: %v, want %v (%v)", gone, c.wantRemoved, err)
			}
		})
	}
}
