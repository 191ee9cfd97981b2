package photos

import (
	"context"
	"errors"

	"redhen/appliance/feature/photos/thumbsync"
	"redhen/appliance/feature/thumbnail"
	"redhen/appliance/files/space"
)

// Screen returns the picture of a photo for a whole screen, and has those of its neighbours
// in the order made next. Callers must not change its bytes. After ErrNone a browser may
// still show the file itself.
func (l *Library) Screen(ctx context.Context, fs *space.FS, path string) ([]byte, error) {
	c, done := l.use(fs)
	defer done()
	j, err := jobOf(ctx, c, fs, path)
	if err != nil {
		return nil, err
	}
	jpeg, err := l.screen(ctx, j, l.turns.now, true)
	if err == nil {
		select {
		case <-l.ahead: // they have gone on
		default:
		}
		select {
		case l.ahead <- wish{fs, j.Path}:
		default:
		}
	}
	return jpeg, err
}

// turn is one of the methods of turns.
type turn func(context.Context, picture, func(context.Context) error) error

// screen makes the picture here if the bytes are here. Else it may ask a holder first, whose
// answer is a twentieth of them.
func (l *Library) screen(ctx context.Context, j job, take turn, ask bool) (jpeg []byte, err error) {
	if jpeg, ok := l.recent.get(j.picture(true)); ok {
		return jpeg, nil
	}
	work := func(ctx context.Context) error {
		file, err := j.open(ctx)
		if err != nil {
			return err
		}
		defer file.Close()
		if e, _ := j.shelf().Get(j.Key); hopeless(e, j.Path, file.Info().Size) {
			return ErrNone
		}
		if ask && !file.Near() && thumbnail.Can(j.Path, file.Info().Size) {
			if jpeg = l.screenElsewhere(ctx, j); jpeg != nil {
				return nil
			}
		}
		jpeg, err = l.cfg.Previews.Of(ctx, file, thumbnail.Size{Width: ScreenSide, Height: ScreenSide})
		return err
	}
	if err := take(ctx, j.picture(true), work); err != nil {
		return nil, err
	}
	l.recent.put(j.picture(true), jpeg)
	return jpeg, nil
}

func (l *Library) screenElsewhere(ctx context.Context, j job) []byte {
	for _, box := range l.others(j.collection) {
		if item, ok := l.askAbout(ctx, box, j, thumbsync.Screen); ok && item.JPEG != nil {
			return item.JPEG
		}
	}
	return nil
}

// wish is a photo that somebody looks at.
type wish struct {
	fs   *space.FS
	path string
}

const maxWishes = 256

// wishFor has a print made before those of newer photos.
func (l *Library) wishFor(w wish) {
	select {
	case l.wishes <- w:
	default: // its time will come
	}
}

// grant makes what people will look at next, until ctx ends.
func (l *Library) grant(ctx context.Context) {
	for {
		var err error
		select {
		case <-ctx.Done():
			return
		case w := <-l.ahead:
			err = l.neighbours(ctx, w)
		case w := <-l.wishes:
			err = l.with(ctx, w, func(j job) error {
				_, err := l.obtain(ctx, j, thumbsync.Make)
				return err
			})
		}
		if err != nil && !errors.Is(err, ErrNone) {
			l.cfg.Logger.Debug("no picture ahead of time", "err", err)
		}
	}
}

func (l *Library) with(ctx context.Context, w wish, fn func(job) error) error {
	c, done := l.use(w.fs)
	defer done()
	j, err := jobOf(ctx, c, w.fs, w.path)
	if err != nil {
		return err
	}
	return fn(j)
}

// neighbours makes the screens of the next photo and of the one before, unless the person has gone on.
func (l *Library) neighbours(ctx context.Context, w wish) error {
	all, err := l.Order(ctx, w.fs)
	if err != nil {
		return err
	}
	at, ok := all.Index(w.path)
	for _, i := range []int{at + 1, at - 1} {
		if !ok || i < 0 || i >= all.Len() || len(l.ahead) > 0 || all.At(i).Film {
			continue
		}
		err = errors.Join(err, l.with(ctx, wish{w.fs, all.At(i).Path}, func(j job) error {
			_, err := l.screen(ctx, j, l.turns.later, true)
			return err
		}))
	}
	return err
}
