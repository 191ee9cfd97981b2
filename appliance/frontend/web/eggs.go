package web

import (
	"slices"
	"time"

	"redhen/appliance/i18n"
)

const (
	tenPhotos = 10
	// firstDays is how long eggs stand beside a person's things: who has not wanted the app by then is not asked again.
	firstDays = 14 * 24 * time.Hour
)

// beginning is all that the eggs are made of. None of it is stored for them.
type beginning struct {
	Photos    int
	Files     bool          // there are others
	Age       time.Duration // of the account
	Connected bool          // an app has sent a file
	Keeper    bool
	Friend    bool // the circle has a second house
	Spread    bool // two houses have had all of this person's
	Unkept    bool // houses stop keeping it, or this box is out of the circle: the eggs would promise too much
}

// egg is one thing to do on the first day. A cracked one is begun; Path is empty when there is nothing to do.
type egg struct {
	Name, Head, Text, Path, Button string
	Hatched, Cracked, Next         bool
}

// clutch is the three eggs.
type clutch struct {
	List    []egg
	Hatched int
}

// eggs is nil when all have hatched, their time is over, or they would not be true.
func (b beginning) eggs(w *i18n.Words) *clutch {
	c := &clutch{List: []egg{b.photos(w), b.phone(w), b.friend(w)}}
	next := slices.IndexFunc(c.List, func(e egg) bool { return !e.Hatched })
	if next < 0 || b.Unkept || b.Age >= firstDays && (b.Photos > 0 || b.Files) {
		return nil
	}
	c.List[next].Next = true
	for _, e := range c.List {
		if e.Hatched {
			c.Hatched++
		}
	}
	return c
}

func (b beginning) photos(w *i18n.Words) egg {
	e := egg{Name: "photos", Head: w.Say("eggs.photos"), Text: w.Say("eggs.photos.text"), Path: "/photos", Button: w.Say("photos.add")}
	switch {
	case b.Photos >= tenPhotos:
		e.Hatched, e.Path = true, ""
	case b.Photos > 0:
		e.Cracked, e.Text = true, w.Say("eggs.photos.more", "n", tenPhotos-b.Photos)
	}
	return e
}

func (b beginning) phone(w *i18n.Words) egg {
	if b.Connected {
		return egg{Name: "phone", Head: w.Say("eggs.phone"), Text: w.Say("eggs.phone.done"), Hatched: true}
	}
	return egg{Name: "phone", Head: w.Say("eggs.phone"), Text: w.Say("eggs.phone.text"), Path: "/connect", Button: w.Say("eggs.phone.do")}
}

func (b beginning) friend(w *i18n.Words) egg {
	e := egg{Name: "friend", Head: w.Say("eggs.friend")}
	switch {
	case !b.Keeper:
		e.Hatched, e.Text = true, w.Say("eggs.friend.guest")
	case b.Friend && b.Spread:
		e.Hatched, e.Text = true, w.Say("eggs.friend.done")
	case b.Friend:
		e.Cracked, e.Text = true, w.Say("eggs.friend.filling")
	default:
		e.Text, e.Path, e.Button = w.Say("eggs.friend.text"), "/invite/box", w.Say("home.do.invite")
	}
	return e
}
