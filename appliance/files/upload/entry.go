package upload

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/raftnode/storage/manifest"
)

// entry is one upload. Its store works on it while pieces come; when it was left, what is
// here waits in half.
type entry struct {
	file  File
	id    string
	store Store
	life  context.Context // of the box, not of a request
	now   func() time.Time

	piece sync.Mutex // held while a piece arrives, and while it gives way

	mu     sync.Mutex // guards what follows
	at     int64      // bytes that the store has taken
	last   time.Time  // when the last bytes came, or when it was over
	work   *run       // nil: the store does not work on it
	half   *manifest.Content
	letGo  context.CancelFunc // of the run that left half: the store keeps that while it lasts
	ended  bool               // no store may work on it any more
	over   bool               // answer and err are its outcome
	answer space.Answer
	err    error
}

// run is the store at work on one upload.
type run struct {
	pipe *io.PipeWriter
	stop context.CancelFunc
	over chan struct{} // closed when the store has returned
}

// start has the store work on what comes, behind what is here already.
func (e *entry) start() (*run, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ended {
		return nil, ErrUnknown
	}
	r, w := io.Pipe()
	ctx, stop := context.WithCancel(e.life)
	e.work = &run{pipe: w, stop: stop, over: make(chan struct{})}
	go e.keep(ctx, e.work, r, e.half) // ends with the last piece, when it gives way, or with ctx
	return e.work, nil
}

// keep runs the store, once.
func (e *entry) keep(ctx context.Context, run *run, r *io.PipeReader, half *manifest.Content) {
	defer close(run.over)
	defer context.AfterFunc(ctx, func() { r.CloseWithError(space.ErrCut) })()
	all := io.Reader(r)
	var before *lostReader
	if half != nil {
		old := e.store.Kept(ctx, *half)
		defer old.Close()
		before = &lostReader{r: old}
		all = io.MultiReader(before, r)
	}
	if e.file.Size != Endless {
		all = space.Expect(all, e.file.Size)
	}
	c, err := e.store.Keep(ctx, all)
	var answer space.Answer
	whole := err == nil && c.Size == e.file.Size
	if whole {
		answer, err = e.store.Name(ctx, c)
	}
	r.CloseWithError(errors.Join(space.ErrCut, err))
	e.mu.Lock()
	defer e.mu.Unlock()
	e.work, e.last = nil, e.now()
	e.dropHalf()
	switch {
	case before != nil && before.err != nil: // what was here is gone: it begins anew
		e.half, e.at = nil, 0
	case err == nil && !whole:
		e.half, e.at = &c, c.Size
	default:
		e.half, e.over, e.answer, e.err = nil, true, answer, err
	}
	if e.letGo = run.stop; e.half == nil || e.ended {
		e.dropHalf()
	}
}

// dropHalf tells the store that nobody waits for what it kept. mu is held.
func (e *entry) dropHalf() {
	if e.letGo != nil {
		e.letGo()
	}
}

// lostReader remembers that what was kept cannot be read any more.
type lostReader struct {
	r   io.Reader
	err error
}

// Read reads and remembers.
func (l *lostReader) Read(b []byte) (int, error) {
	n, err := l.r.Read(b)
	if err != nil && !errors.Is(err, io.EOF) {
		l.err = err
	}
	return n, err
}

// giveWay ends the store's work on an upload that was left; what is here stays. False
// when its next piece has come in this moment.
func (e *entry) giveWay() bool {
	if !e.piece.TryLock() {
		return false
	}
	defer e.piece.Unlock()
	if run := e.atWork(); run != nil {
		run.pipe.Close()
		<-run.over
	}
	return true
}

// kept returns what is here of an upload that has given way.
func (e *entry) kept() (c manifest.Content, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.half != nil {
		c = *e.half
	}
	return c, e.err
}

// end gives an upload up.
func (e *entry) end() {
	e.mu.Lock()
	run := e.work
	e.ended = true
	e.dropHalf()
	e.mu.Unlock()
	if run != nil {
		run.stop()
		<-run.over
	}
}

// take hands the bytes on to the store. More than the file was to have are refused.
func (e *entry) take(run *run, body io.Reader) error {
	left := e.file.Size - e.have()
	buf := make([]byte, 64<<10)
	for {
		n, err := body.Read(buf)
		if int64(n) > left {
			e.end()
			return space.ErrCut
		}
		written, failed := run.pipe.Write(buf[:n])
		left -= int64(written)
		switch {
		case failed != nil: // the store has ended: its error says why
			<-run.over
			if e.finished() {
				_, why := e.state()
				return why
			}
			return ErrElsewhere // what was here is gone
		case errors.Is(err, io.EOF):
			e.came(written)
			return nil
		case err != nil:
			e.came(written)
			return errors.Join(space.ErrCut, err)
		}
		e.came(written)
	}
}

func (e *entry) came(n int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.at += int64(n)
	e.last = e.now()
}

func (e *entry) atWork() *run {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.work
}

func (e *entry) finished() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.over
}

func (e *entry) have() int64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.at
}

// quiet is for how long nothing has come.
func (e *entry) quiet() time.Duration {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.now().Sub(e.last)
}

func (e *entry) state() (State, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return State{At: e.at, Done: e.over && e.err == nil, Answer: e.answer}, e.err
}
