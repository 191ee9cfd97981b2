package raftnode_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"redhen/raftnode"
	"redhen/raftnode/fsm/catalog"
	"redhen/raftnode/network/transport/transporttest"
	"redhen/raftnode/raftnodetest"
)

var modelObjectNames = []string{catalog.LeaseName, "oa", "ob"}

// bucketState holds the ETag of each of modelObjectNames, or "" if the name is absent.
type bucketState [3]string

// objectCall is a write with its conditions, or a listing if IsRead is set.
type objectCall struct {
	IsRead   bool
	Name     int            // index in modelObjectNames
	ETag     string         // "" deletes the name
	Requires map[int]string // the ETags that names must have
}

type objectResult struct {
	Listed             bucketState
	Succeeded, Unknown bool
}

// stepBucketModel returns the states that can follow a call. Every write requires its run's ETag on
// the lease, so the model allows no write of a run after the next run has begun.
func stepBucketModel(state, input, output any) []any {
	before, call, result := state.(bucketState), input.(objectCall), output.(objectResult)
	after, holds := before, !call.IsRead
	for name, etag := range call.Requires {
		holds = holds && before[name] == etag
	}
	if holds {
		after[call.Name] = call.ETag
	}
	switch {
	case result.Unknown:
		return []any{before, after}
	case call.IsRead && result.Listed != before, result.Succeeded != holds:
		return nil
	}
	return []any{after}
}

// objectScenario runs clients of one bucket at all boxes, in rounds with one fault each.
type objectScenario struct {
	bucketFixture
	clock atomic.Int64 // counts calls and returns in real-time order

	mu      sync.Mutex
	history []porcupine.Operation // Return is zero while a write may still take effect
}

// TestRandomObjects checks that objects are linearizable, that the lease fences earlier runs, and
// that a failed write takes no effect once a later write has been committed. With two houses,
// indispensable boxes answer reads. With four, one box has no replica.
func TestRandomObjects(t *testing.T) {
	forEachSeed(t, 12, func(t *testing.T, seed uint64) {
		s := &objectScenario{bucketFixture: newBucketFixture(t, raftnodetest.Config{Seed: seed}, 2+int((seed+1)%3))}
		s.circle.Network.SetDefaultLink(transporttest.LinkConfig{Latency: 30 * time.Millisecond, Jitter: 20 * time.Millisecond, DuplicateRate: 0.02})
		rng := rand.New(rand.NewPCG(seed, 43))
		for range 5 {
			s.runRound(rng)
		}
		model := porcupine.NondeterministicModel{Init: func() []any { return []any{bucketState{}} }, Step: stepBucketModel}
		if !porcupine.CheckOperations(model.ToModel(), s.history) {
			t.Error("the object reads and writes are not linearizable")
			for _, op := range s.history {
				t.Logf("%d–%d %+v -> %+v", op.Call, op.Return, op.Input, op.Output)
			}
		}
	})
}

func (s *objectScenario) runRound(rng *rand.Rand) {
	var clients sync.WaitGroup
	for _, b := range slices.Repeat(s.boxes, 2) {
		clientRNG := rand.New(rand.NewPCG(rng.Uint64(), 0))
		clients.Go(func() { s.runClient(b, clientRNG) })
	}
	time.Sleep(time.Duration(rng.IntN(2000)) * time.Millisecond)
	i, fault := rng.IntN(len(s.boxes)), rng.IntN(3)
	victim, survivor := s.boxes[i], s.boxes[(i+1)%len(s.boxes)]
	if s.isolate(victim); fault == 0 {
		victim.CutPower()
	}
	if clients.Wait(); fault == 1 {
		victim.Stop()
	}
	if len(s.boxes) > 2 {
		s.endUnknownWrites(survivor)
	}
	if s.circle.Network.Heal(); fault < 2 {
		s.must(victim.Start())
	}
	s.endUnknownWrites(victim)
	s.waitUntilReplicated()
}

// endUnknownWrites commits a write and reads the bucket. No write that failed before may take
// effect afterwards.
func (s *objectScenario) endUnknownWrites(b *raftnodetest.Box) {
	time.Sleep(time.Second) // proposals that are in flight arrive
	waitUntil(s.T, s.ctx, "a write is committed", func() bool { return s.put(b, "omarker", nil) == nil })
	for i, op := range s.history {
		if op.Return == 0 {
			s.history[i].Return = s.clock.Add(1)
		}
	}
	waitUntil(s.T, s.ctx, "the bucket is readable", func() bool { return !s.record(s.ctx, b, objectCall{IsRead: true}).Unknown })
}

// runClient reads and writes as the run that held the lease at the client's last read.
func (s *objectScenario) runClient(b *raftnodetest.Box, rng *rand.Rand) {
	var seen bucketState
	for i, failed := 0, false; i < 8; i++ {
		call := objectCall{Name: 1 + rng.IntN(2), ETag: fmt.Sprint(s.clock.Add(1)), Requires: map[int]string{0: seen[0]}}
		switch n := rng.IntN(30); {
		case i == 0 || failed || n < 9: // more writes with unknown outcomes would make the check too slow
			call = objectCall{IsRead: true}
		case n < 10:
			call.Name = 0
		case n < 13:
			call.ETag = ""
		case n < 18:
			call.Requires[call.Name] = seen[call.Name]
		}
		ctx, cancel := context.WithTimeout(s.ctx, 8*time.Second)
		result := s.record(ctx, b, call)
		cancel()
		if failed = failed || result.Unknown; call.IsRead {
			seen = result.Listed
		}
		time.Sleep(time.Duration(rng.IntN(500)) * time.Millisecond)
	}
}

// record makes a call and adds it to the history.
func (s *objectScenario) record(ctx context.Context, b *raftnodetest.Box, call objectCall) objectResult {
	op, generation := porcupine.Operation{Input: call, Call: s.clock.Add(1)}, b.RunGeneration()
	node, err := b.RunningNode()
	if err != nil {
		return objectResult{Unknown: true}
	}
	result, err := call.run(ctx, node.Space(s.bucket))
	if result.Unknown = err != nil || generation%2 == 0 || b.RunGeneration() != generation; !result.Unknown {
		op.Return = s.clock.Add(1)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if op.Output = result; !call.IsRead || !result.Unknown {
		s.history = append(s.history, op)
	}
	return result
}

func (c objectCall) run(ctx context.Context, space *raftnode.Space) (result objectResult, err error) {
	if c.IsRead {
		page, err := space.ListObjects(ctx, catalog.ObjectQuery{}, raftnode.Linearizable)
		for _, o := range page.Objects {
			if i := slices.Index(modelObjectNames, o.Name); i >= 0 {
				result.Listed[i] = o.ETag
			}
		}
		return result, err
	}
	w := raftnode.ObjectWrite{Delete: []string{modelObjectNames[c.Name]}}
	if c.ETag != "" {
		w = raftnode.ObjectWrite{Put: &catalog.Object{Name: modelObjectNames[c.Name], ETag: c.ETag}}
		body := bytes.Repeat([]byte(c.ETag), []int{0, 1, 17_000}[c.Name]) // empty, inline, and in a chunk
		if w.Put.Content, err = space.UploadObject(ctx, bytes.NewReader(body), 0); err != nil {
			return result, err
		}
	}
	for name, etag := range c.Requires {
		w.Conditions = append(w.Conditions, catalog.ObjectCondition{Name: modelObjectNames[name], ETag: etag, Absent: etag == ""})
	}
	_, err = space.WriteObjects(ctx, "", w)
	if _, rejected := errors.AsType[*raftnode.ConditionError](err); rejected {
		return result, nil
	}
	return objectResult{Succeeded: true}, err
}
