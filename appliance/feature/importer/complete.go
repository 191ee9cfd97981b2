package importer

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
)

func heldOf(i space.Info) Held {
	_, named := photometa.OfName(i.Name)
	h := Held{
		Path: i.Path, Size: i.Size, Dated: named || len(i.Props[photometa.Prop]) > 0, Captioned: len(i.Props[CaptionProp]) > 0,
		Starred: len(i.Props[favouriteProp])+len(i.Props[StarProp]) > 0,
	}
	h.From, _ = brought(i)
	if json.Unmarshal(i.Props[AlbumsProp], &h.Albums) != nil {
		h.Albums = nil
	}
	return h
}

// lacks returns the properties that a tells of and h has not.
func (h Held) lacks(a Arrival) map[string][]byte {
	props := map[string][]byte{}
	if !a.Taken.IsZero() && !h.Dated {
		props[photometa.Prop] = photometa.Format(a.Taken)
	}
	if a.Favourite && !h.Starred {
		props[favouriteProp], props[StarProp] = []byte(favourite), []byte("1")
	}
	if a.Caption != "" && !h.Captioned {
		props[CaptionProp] = []byte(a.Caption)
	}
	albums := slices.Clone(h.Albums)
	for _, title := range a.Albums {
		if len(albums) < maxAlbums && !slices.Contains(albums, title) {
			albums = append(albums, title)
		}
	}
	if len(albums) > len(h.Albums) {
		props[AlbumsProp], _ = json.Marshal(albums) // texts always can be
	}
	return props
}

// addition is what an item that is here may get: a date only if it has none of its own.
func (it *item) addition() Arrival {
	a := it.noted()
	if it.own {
		a.Taken = time.Time{}
	}
	return a
}

func (c *copying) complete(ctx context.Context, it *item) error {
	if err := c.Store.Complete(ctx, it.addition()); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	it.gains, c.Gains, c.Gained = false, c.Gains-1, c.Gained+1
	c.Tell(c.Tally)
	return nil
}

// Complete gives the file at a.Path what it lacks of date, star, albums and caption, and no mark of
// an import. One that is gone, or has another size, is passed over.
func (f *Files) Complete(ctx context.Context, a Arrival) error {
	i, err := f.fs.Stat(ctx, a.Path)
	if props := heldOf(i).lacks(a); err == nil && !i.Dir && i.Size == a.Size && len(props) > 0 {
		_, err = f.fs.SetProps(ctx, i.Path, props, space.WriteOptions{})
	}
	if errors.Is(err, space.ErrNotFound) {
		return nil
	}
	return err
}
