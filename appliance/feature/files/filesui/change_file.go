package filesui

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"time"

	"redhen/appliance/files/space"
)

const (
	// maxChangeAttempts is how often a change is tried while other houses keep changing the file.
	maxChangeAttempts = 8
	// changeRetryDelay limits the wait for another house's write before the next attempt.
	changeRetryDelay = 500 * time.Millisecond
)

// fileLocks makes the requests of this box take turns at changing a file. Without it, one of two
// simultaneous writes would be rejected, and a rejected write leaves its content in the trash.
type fileLocks struct {
	held sync.Map // from the ID of a file to a channel that is closed on unlock
}

func (l *fileLocks) lock(ctx context.Context, id string) (unlock func(), err error) {
	unlocked := make(chan struct{})
	for {
		holder, isHeld := l.held.LoadOrStore(id, unlocked)
		if !isHeld {
			return func() {
				l.held.Delete(id)
				close(unlocked)
			}, nil
		}
		select {
		case <-holder.(chan struct{}):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// changeFile calls change with the file that [pathRequest.findOpenedFile] returns for id. It calls
// change again if that returns [space.ErrPrecondition], which means that another write came first.
func (p pathRequest) changeFile(id string, change func(current space.Info) error) error {
	ctx := p.R.Context()
	unlock, err := p.fileLocks.lock(ctx, id)
	if err != nil {
		return err
	}
	defer unlock()
	for attempt := 1; ; attempt++ {
		p.fs.CatchUp(ctx, true)
		changed := p.fs.Changed()
		current, _, err := p.findOpenedFile(id)
		if err != nil {
			return err
		}
		err = change(current)
		if !errors.Is(err, space.ErrPrecondition) || attempt == maxChangeAttempts {
			return err
		}
		select {
		case <-changed:
		case <-time.After(changeRetryDelay):
		}
	}
}

// replaceVersion makes data the content of a file, unless the file has changed since it was read. The
// write continues if the browser disconnects.
func (p pathRequest) replaceVersion(read space.Info, data []byte) (space.WriteResult, error) {
	options := space.PutOptions{Size: int64(len(data)), AcceptsRepeat: true}
	options.IfMatch = []string{read.ETag()}
	return p.fs.Put(context.WithoutCancel(p.R.Context()), read.Path, bytes.NewReader(data), options)
}
