package draft

import (
	"bytes"
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/provision/sleep"
	"redhen/raftnode/fsm/catalog"
)

const (
	// maxPreparedAge is how long an unused copy is kept. It is far below maxStagingAge, so that no
	// other box deletes a copy that may still become the draft.
	maxPreparedAge = 4 * time.Hour
	// maxUnpreparedFiles is the size up to which a site is copied quickly enough at the first save.
	maxUnpreparedFiles = 64
	// maxPreparedSites is the number of sites for which a box has a copy at the same time. Each
	// keeps listings of a few megabytes in memory.
	maxPreparedSites = 4
)

// Preparer copies the published files of a large site while an editor is still typing, so that the
// first save only has to rename the copy. The copy is an ordinary hidden staging folder that only
// this box uses. Each box has one Preparer. It is safe for concurrent use. A nil Preparer prepares
// nothing.
type Preparer struct {
	queue chan *preparedCopy

	mu     sync.Mutex // guards copies
	copies map[space.Identity]*preparedCopy
}

// preparedCopy is a copy of a site's published folder, or the request for one.
type preparedCopy struct {
	publisher Publisher
	source    space.Info    // the published folder when the copy was requested
	outdated  chan struct{} // closed when a request for a newer version has replaced this one
	install   chan struct{} // receives a value if the copy is to become the draft
	done      chan struct{} // closed when the copy has become the draft or has been given up

	public  folderTree    // the files that are copied; set when started is closed
	started chan struct{} // closed when the site has turned out to be large
	isReady atomic.Bool   // all files have been copied
}

// NewPreparer returns a Preparer. [Preparer.Run] must be running while the Preparer is used.
func NewPreparer() *Preparer {
	return &Preparer{queue: make(chan *preparedCopy, maxPreparedSites), copies: map[space.Identity]*preparedCopy{}}
}

// Run makes the requested copies until ctx is done.
func (p *Preparer) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	for {
		select {
		case <-ctx.Done():
			return nil
		case c := <-p.queue:
			workers.Go(func() {
				defer p.forget(c)
				_ = c.run(ctx) // after a failure, BeginDraft copies the files itself and reports errors
			})
		}
	}
}

func (p *Preparer) forget(c *preparedCopy) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if id := c.publisher.fs.Identity(); p.copies[id] == c {
		delete(p.copies, id)
	}
	close(c.done)
}

// Prepare starts to copy the published files of a site in the background, unless the site has a
// complete draft or an up-to-date copy.
func (p *Preparer) Prepare(ctx context.Context, d Publisher) {
	public, ok := d.draftSource(ctx)
	if p == nil || !ok {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.copies[d.fs.Identity()]
	if old.isCopyOf(public) || old == nil && len(p.copies) >= maxPreparedSites {
		return
	}
	d.pause = make(chan struct{}, 1)
	c := &preparedCopy{
		publisher: d, source: public, outdated: make(chan struct{}), install: make(chan struct{}, 1), done: make(chan struct{}),
		started: make(chan struct{}),
	}
	select {
	case p.queue <- c:
		if p.copies[d.fs.Identity()] = c; old != nil {
			close(old.outdated)
		}
	default:
	}
}

// BeginDraft is like [Publisher.BeginDraft] but uses the prepared copy if the published files have
// not changed since. It waits for a copy that is still being made.
func (p *Preparer) BeginDraft(ctx context.Context, d Publisher) error {
	if c := p.findCopy(ctx, d); c != nil {
		c.requestInstall()
		select {
		case <-c.done:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return d.BeginDraft(ctx)
}

func (c *preparedCopy) requestInstall() { sleep.Wake(c.install) }

// findCopy returns the copy from which a site's draft can be created, or nil.
func (p *Preparer) findCopy(ctx context.Context, d Publisher) *preparedCopy {
	public, ok := d.draftSource(ctx)
	if p == nil || !ok {
		return nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if c := p.copies[d.fs.Identity()]; c.isCopyOf(public) {
		return c
	}
	return nil
}

// draftSource returns the published folder if the site needs a copy of it, and if the folder has a
// digest that reveals later changes.
func (d Publisher) draftSource(ctx context.Context) (public space.Info, ok bool) {
	if needed, _ := d.needsCopy(ctx); !needed {
		return public, false
	}
	public, err := d.fs.Stat(ctx, site.PublicDir)
	return public, err == nil && public.DirDigest != catalog.Digest{}
}

// isCopyOf reports whether c, which may be nil, was requested for this version of the folder.
func (c *preparedCopy) isCopyOf(public space.Info) bool {
	return c != nil && isSameFolderVersion(c.source, public)
}

func isSameFolderVersion(a, b space.Info) bool {
	return a.NodeID == b.NodeID && a.DirDigest == b.DirDigest && maps.EqualFunc(a.Props, b.Props, bytes.Equal)
}

// run makes the copy and keeps it until it becomes the draft, is outdated or expires.
func (c *preparedCopy) run(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(site.WithStagingAccess(ctx), maxPreparedAge)
	defer cancel()
	d := c.publisher
	public, err := d.readTree(ctx, site.PublicDir)
	if err != nil || len(public.files) <= maxUnpreparedFiles {
		return err
	}
	c.public = public
	close(c.started)
	return d.withDraftCopy(ctx, public, func(staged folderTree) error {
		c.isReady.Store(true)
		if _, base := d.readPartialDraft(ctx); base != nil {
			c.requestInstall()
		}
		// A copy that was made during a change may mix two versions, even if the change is undone.
		if current, ok := d.draftSource(ctx); !ok || !c.isCopyOf(current) {
			return nil
		}
		select {
		case <-c.install:
			if current, err := d.fs.Stat(ctx, staged.path); err == nil && isSameFolderVersion(current, staged.rootInfo) {
				return d.installDraft(ctx, staged, public)
			}
		case <-c.outdated:
		case <-ctx.Done():
		}
		return nil
	})
}
