package upload

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"redhen/appliance/files/space"
)

const (
	// Small is the most bytes of a file that is stored beside others: it waits in memory.
	Small = 256 << 10
	// crowdBytes is the memory of all crowds of a box. A file counts twice its bytes, and crowdLeast at least.
	crowdBytes = 24 << 20
	crowdLeast = 48 << 10
)

// Crowd stores the files of one request side by side, so that they wait for the other houses together.
// It is for one goroutine, which ends it with Wait.
type Crowd struct {
	u     *Uploads
	queue []*inCrowd // in the order of coming
}

// Coming is a file for a Crowd.
type Coming struct {
	// Name says which files may want the same place: those get theirs in the order of coming.
	Name  string
	Store Store
	// Tell gets the outcome: within Add or Wait, and after that of all files before.
	Tell func(space.Answer, error)
}

type inCrowd struct {
	Coming
	over   chan struct{} // closed when answer and err are set
	answer space.Answer
	err    error
}

// Crowd returns an empty one.
func (u *Uploads) Crowd() *Crowd { return &Crowd{u: u} }

// Add reads a file to its end; space.Expect may say how long it is at most. For a small one it returns before that is stored.
func (c *Crowd) Add(ctx context.Context, f Coming, r io.Reader) {
	head, err := io.ReadAll(io.LimitReader(r, Small+1))
	if err == nil && len(head) <= Small {
		c.addSmall(ctx, f, head)
		return
	}
	if err != nil {
		c.enter(f).end(space.Answer{}, errors.Join(space.ErrCut, err))
		return
	}
	before := c.alike(f)
	c.enter(f).store(ctx, space.Expect(io.MultiReader(bytes.NewReader(head), r), space.Expected(r)), before)
}

// addSmall waits for memory, and has a file stored in a goroutine of its own.
func (c *Crowd) addSmall(ctx context.Context, f Coming, b []byte) {
	before, weight := c.alike(f), max(2*int64(len(b)), crowdLeast)
	one := c.enter(f)
	if err := c.u.memory.Acquire(ctx, weight); err != nil {
		one.end(space.Answer{}, err)
		return
	}
	go func() { // Wait waits for it
		defer c.u.memory.Release(weight)
		one.store(ctx, space.Expect(bytes.NewReader(b), int64(len(b))), before)
	}()
}

// alike returns the last file that may want the place of f, or nil.
func (c *Crowd) alike(f Coming) *inCrowd {
	for _, one := range slices.Backward(c.queue) {
		if strings.EqualFold(one.Name, f.Name) {
			return one
		}
	}
	return nil
}

func (c *Crowd) enter(f Coming) *inCrowd {
	c.tellDownTo(MaxBundle - 1)
	one := &inCrowd{Coming: f, over: make(chan struct{})}
	c.queue = append(c.queue, one)
	return one
}

// Wait returns when all files have been told their outcomes.
func (c *Crowd) Wait() { c.tellDownTo(0) }

func (c *Crowd) tellDownTo(n int) {
	for ; len(c.queue) > n; c.queue = c.queue[1:] {
		one := c.queue[0]
		<-one.over
		one.Tell(one.answer, one.err)
	}
}

// store keeps the bytes, and names them when the file before, if there is one, is over.
func (f *inCrowd) store(ctx context.Context, r io.Reader, before *inCrowd) {
	c, err := f.Store.Keep(ctx, r)
	if before != nil {
		<-before.over
	}
	if err != nil {
		f.end(space.Answer{}, err)
		return
	}
	f.end(f.Store.Name(ctx, c))
}

func (f *inCrowd) end(a space.Answer, err error) {
	f.answer, f.err = a, err
	close(f.over)
}
