package gc

import (
	"slices"

	"redhen/raftnode/storage/chunk"
)

// ReclaimEstimator weighs what would be free if things ended, one after the other. A chunk is free with
// the last thing that has it, and never while anything else needs it. First the things are
// put on it, then it hears what is needed. The zero value is empty.
type ReclaimEstimator struct {
	candidates  []DeletionCandidate
	refsByChunk map[chunk.Hash]chunkRefs
}

// DeletionCandidate is something that may end.
type DeletionCandidate struct {
	Chunks      []chunk.Hash // once for each use
	InlineBytes int64        // bytes that it has outside of chunks
}

type chunkRefs struct {
	lastCandidate int32 // thing that has the chunk
	externalRefs  int32 // all uses less those of the things
}

// AddCandidate puts the next thing on the scale.
func (s *ReclaimEstimator) AddCandidate(t DeletionCandidate) {
	if s.refsByChunk == nil {
		s.refsByChunk = map[chunk.Hash]chunkRefs{}
	}
	for _, h := range t.Chunks {
		s.refsByChunk[h] = chunkRefs{int32(len(s.candidates)), s.refsByChunk[h].externalRefs - 1}
	}
	s.candidates = append(s.candidates, t)
}

// RecordReference hears of one use of a chunk; those by the things are among them.
func (s *ReclaimEstimator) RecordReference(h chunk.Hash) {
	if sh, ok := s.refsByChunk[h]; ok {
		sh.externalRefs++
		s.refsByChunk[h] = sh
	}
}

// SelectCandidates returns the numbers of the first things that free want bytes, or as many as they can, and
// how many bytes all things would free. Things that add nothing are left out, and so are those
// without chunks where the others are enough. size says what removing a chunk frees.
func (s *ReclaimEstimator) SelectCandidates(want int64, size func(chunk.Hash) int64) (chosen []int, total int64) {
	gains := make([]int64, len(s.candidates))
	free := map[chunk.Hash]bool{}
	for h, sh := range s.refsByChunk {
		if sh.externalRefs <= 0 {
			n := size(h)
			gains[sh.lastCandidate] += n
			free[h] = n > 0
		}
	}
	end, byChunks := 0, int64(0)
	for i, t := range s.candidates {
		if total < want {
			end, byChunks = i+1, byChunks+gains[i]
		}
		total += gains[i] + t.InlineBytes
	}
	isFreed := func(h chunk.Hash) bool { return free[h] && int(s.refsByChunk[h].lastCandidate) < end }
	for i, t := range s.candidates[:end] {
		if slices.ContainsFunc(t.Chunks, isFreed) || t.InlineBytes > 0 && byChunks < want {
			chosen = append(chosen, i)
		}
	}
	return chosen, total
}
