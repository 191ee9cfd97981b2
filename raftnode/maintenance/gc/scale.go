package gc

import (
	"slices"

	"redhen/raftnode/storage/chunk"
)

// Scale weighs what would be free if things ended, one after the other. A chunk is free with
// the last thing that has it, and never while anything else needs it. First the things are
// put on it, then it hears what is needed. The zero value is empty.
type Scale struct {
	things []Thing
	chunks map[chunk.Hash]share
}

// Thing is something that may end.
type Thing struct {
	Chunks []chunk.Hash // once for each use
	Inline int64        // bytes that it has outside of chunks
}

type share struct {
	last   int32 // thing that has the chunk
	others int32 // all uses less those of the things
}

// Add puts the next thing on the scale.
func (s *Scale) Add(t Thing) {
	if s.chunks == nil {
		s.chunks = map[chunk.Hash]share{}
	}
	for _, h := range t.Chunks {
		s.chunks[h] = share{int32(len(s.things)), s.chunks[h].others - 1}
	}
	s.things = append(s.things, t)
}

// Needed hears of one use of a chunk; those by the things are among them.
func (s *Scale) Needed(h chunk.Hash) {
	if sh, ok := s.chunks[h]; ok {
		sh.others++
		s.chunks[h] = sh
	}
}

// Choose returns the numbers of the first things that free want bytes, or as many as they can, and
// how many bytes all things would free. Things that add nothing are left out, and so are those
// without chunks where the others are enough. size says what removing a chunk frees.
func (s *Scale) Choose(want int64, size func(chunk.Hash) int64) (chosen []int, all int64) {
	gains := make([]int64, len(s.things))
	free := map[chunk.Hash]bool{}
	for h, sh := range s.chunks {
		if sh.others <= 0 {
			n := size(h)
			gains[sh.last] += n
			free[h] = n > 0
		}
	}
	end, byChunks := 0, int64(0)
	for i, t := range s.things {
		if all < want {
			end, byChunks = i+1, byChunks+gains[i]
		}
		all += gains[i] + t.Inline
	}
	goes := func(h chunk.Hash) bool { return free[h] && int(s.chunks[h].last) < end }
	for i, t := range s.things[:end] {
		if slices.ContainsFunc(t.Chunks, goes) || t.Inline > 0 && byChunks < want {
			chosen = append(chosen, i)
		}
	}
	return chosen, all
}
