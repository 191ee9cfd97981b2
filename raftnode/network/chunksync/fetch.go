package chunksync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode/network/transport"
	"redhen/raftnode/storage/chunk"
)

// fetchService is getService for what nobody waits for: it has streams of its own, and its bytes
// give way. Boxes of levels 1 and 2 may not offer it.
const fetchService = "redhen/chunk-fetch/1"

const (
	holders = 4 // that are fetched from at a time
	// A holder is asked for two chunks more than it has brought in the last askAhead: so its line
	// stays full, and a slow one owes little.
	askAhead  = 500 * time.Millisecond
	mostAsked = 64

	maxFailures = 4 // in a row, before a holder is left
)

// Fetch brings chunks here from those that hold them, from several at once, and
// stores them. done, unless nil, is called once for every chunk that is here, one call at a time. A
// holder that sends wrong bytes is left; what a slow one owes is asked of others, and what
// another Fetch has asked for is waited for. After an
// error, what could be had is here; the error is chunk.ErrMissing only when every holder was reached
// and some chunks are with none of them.
func (x *Exchange) Fetch(ctx context.Context, from []ident.BoxID, hs []chunk.Hash, done func(chunk.Hash)) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if done == nil {
		done = func(chunk.Hash) {}
	}
	t := newTask(from, x.claims, done)
	seen := make(map[chunk.Hash]bool, len(hs))
	for _, h := range hs {
		switch {
		case seen[h]:
		case x.cfg.Chunks.Has(h):
			t.call(h)
		default:
			t.add(h)
		}
		seen[h] = true
	}
	t.look()
	var wg sync.WaitGroup
	seats := make(chan struct{}, holders)
	for i, box := range from {
		wg.Go(func() { // ends when nothing is left, when the box fails, or with ctx
			s := &supplier{x: x, task: t, i: i, box: box, service: fetchService}
			t.leave(i, s.work(ctx, seats))
		})
	}
	select {
	case <-t.over:
	case <-ctx.Done():
	}
	cancelled := ctx.Err()
	cancel()
	wg.Wait()
	if err := t.result(cancelled); err != nil {
		return fmt.Errorf("fetch chunks: %w", err)
	}
	return nil
}

// supplier is one holder's part in a task.
type supplier struct {
	x       *Exchange
	task    *task
	i       int
	box     ident.BoxID
	service string

	asked    []chunk.Hash // claimed, in the order of the requests
	brought  []time.Time  // when, within askAhead
	failures int          // sessions that failed since its last answer
}

// work works on the task, sitting down only while there is something to ask for.
func (s *supplier) work(ctx context.Context, seats chan struct{}) error {
	defer s.giveBack()
	for s.await(ctx) {
		if err := sit(ctx, seats); err != nil {
			return err
		}
		err := s.x.patiently(ctx, func() (bool, error) {
			n, err := s.session(ctx)
			if errors.Is(err, transport.ErrNoService) && s.service != getService {
				s.service = getService
				n, err = s.session(ctx)
			}
			return n > 0, s.countFailure(n, err)
		})
		<-seats
		if err != nil {
			return fmt.Errorf("%s: %w", s.box.Short(), err)
		}
	}
	return nil
}

// countFailure makes an error final when the holder has failed too often without bringing anything.
// A retry that finds all chunks claimed by other holders ends without an error, so the count of
// patiently would begin anew, and three stalled holders would take turns for ever.
func (s *supplier) countFailure(answers int, err error) error {
	if answers > 0 {
		s.failures = 0
	}
	if _, done := errors.AsType[final](err); err == nil || done {
		return err
	}
	if s.failures++; s.failures >= maxFailures {
		return final{err}
	}
	return err
}

// await waits until it has claimed a chunk; false when the task or ctx has ended.
func (s *supplier) await(ctx context.Context) bool {
	look := time.NewTicker(tooSlow / 8) // somebody may have become too slow
	defer look.Stop()
	for {
		news := s.x.claims.news()
		if s.claim() {
			return true
		}
		select {
		case <-news:
		case <-look.C:
		case <-s.task.over:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// claim adds one to asked, if there is any. What has come by another way meanwhile is done.
func (s *supplier) claim() bool {
	for {
		h, ok := s.task.next(s.i)
		if !ok {
			return false
		}
		if !s.x.cfg.Chunks.Has(h) {
			s.asked = append(s.asked, h)
			return true
		}
		s.task.arrived(h)
		s.x.claims.release(s.box, h)
	}
}

func (s *supplier) giveBack() {
	s.x.claims.release(s.box, s.asked...)
	s.asked = nil
}

// session is one stream: it keeps some requests under way, and ends when there
// is nothing to ask for. It returns how many answers it got.
func (s *supplier) session(ctx context.Context) (n int, err error) {
	defer s.giveBack()
	f, err := s.x.dial(ctx, s.box, s.service)
	if err != nil {
		return 0, err
	}
	defer func() { f.close(err) }()
	for _, h := range s.asked {
		if err := f.request(h); err != nil {
			return 0, err
		}
	}
	for ; ; n++ {
		s.brought = slices.DeleteFunc(s.brought, func(at time.Time) bool { return time.Since(at) > askAhead })
		for len(s.asked) < min(2+len(s.brought), mostAsked) && s.claim() {
			if err := f.request(s.asked[len(s.asked)-1]); err != nil {
				return n, err
			}
		}
		if len(s.asked) == 0 {
			return n, nil
		}
		if err := s.receive(ctx, f, s.asked[0]); err != nil {
			return n, err
		}
		s.x.claims.release(s.box, s.asked[0])
		s.asked, s.brought = s.asked[1:], append(s.brought, time.Now())
	}
}

// receive takes one answer, and stores its chunk unless another holder was quicker.
func (s *supplier) receive(ctx context.Context, f *flow, h chunk.Hash) error {
	b, err := s.x.response(f, s.box, h)
	if errors.Is(err, chunk.ErrMissing) {
		s.task.lacks(s.i, h)
		return nil
	}
	if err != nil {
		return err
	}
	if s.task.needs(h) {
		if err := s.x.keep(spaceOf(ctx), h, b); err != nil {
			s.task.fail(err)
			return final{err}
		}
		s.task.arrived(h)
	}
	return nil
}
