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

func TestClearTakesWhatNobodyReliesOn(t *testing.T) {
	data := []byte("hen")
	h, asked, silent := chunk.Sum(data), chunk.Holder("asked"), chunk.Holder("silent")
	for name, c := range map[string]struct {
		leased    []chunk.Holders
		restart   bool
		meanwhile func(*chunk.Store) error
		goes      bool
	}{
		"nobody's":              {goes: true},
		"its holder let go":     {leased: []chunk.Holders{asked}, goes: true},
		"one holder is silent":  {leased: []chunk.Holders{silent, asked}},
		"leased before a start": {leased: []chunk.Holders{asked}, restart: true},
		"not known":             {meanwhile: func(*chunk.Store) error { return errors.New("apart") }},
		"found meanwhile":       {meanwhile: func(s *chunk.Store) error { s.Has(h); return nil }},
		"put meanwhile":         {meanwhile: func(s *chunk.Store) error { return s.PutNamed(h, data) }},
		"leased meanwhile": {meanwhile: func(s *chunk.Store) error {
			_, err := s.LeaseTo(asked, []chunk.Hash{h}, math.MaxInt64)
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
			for _, who := range c.leased {
				must(s.LeaseTo(who, []chunk.Hash{h}, math.MaxInt64))
			}
			if c.restart {
				s, err = chunk.Open(cfg)
				must(s, err)
			}
			_, err = New(Config{Chunks: s, Logger: slog.New(slog.DiscardHandler)}).Clear(t.Context(), func(context.Context, func(chunk.Hash)) (chunk.Holders, error) {
				if c.meanwhile != nil {
					return silent, c.meanwhile(s)
				}
				return silent, nil
			})
			if gone := s.SizeOf(h) == 0; gone != c.goes {
				t.Errorf("gone: %v, want %v (%v)", gone, c.goes, err)
			}
		})
	}
}
