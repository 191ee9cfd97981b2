package datadisk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"redhen/images/layout"
	"redhen/provision/atomicfile"
	"redhen/provision/seed"
	"redhen/provision/statedir"
)

// What is known here of a state directory.
const (
	settings = statedir.Seed
	replicas = statedir.Shards + "/*" + statedir.DotDB // a box has some once it is in a circle
	logs     = statedir.Log + "/*"                     // written at every change
)

// takenUp ends the name of a file beside a state directory that a new card went on with.
const takenUp = ".taken-up"

// TakeUp has the data that was found on a disk count, and nothing on the card any more but
// its way into the Wi-Fi; card and found are where both are mounted. It refuses when the disk
// has no box, or the card has got one of its own since the order.
func (o Order) TakeUp(card, found string) (Order, error) {
	fresh, state := filepath.Join(card, layout.DiskState), filepath.Join(found, layout.DiskState)
	if err := hasBox(found); err != nil {
		return o, err
	}
	if inCircle(fresh) {
		return o, errors.New("this box has got into a circle meanwhile")
	}
	if err := carryWifi(seed.Path(filepath.Join(fresh, settings)), seed.Path(filepath.Join(state, settings))); err != nil {
		return o, err
	}
	if err := atomicfile.Replace(state+takenUp, []byte("another card went on with this disk\n")); err != nil {
		return o, err
	}
	taken := Order{Part: o.Part, Words: o.Words, Moved: true}
	if err := taken.Write(card); err != nil {
		return o, err
	}
	return taken, nil
}

// hasBox says why what is mounted at dir is not the data of a box; nil: it is.
func hasBox(dir string) error {
	if o, _, _ := Read(dir); o.Moved { // what is left here is old, and must never run
		return fmt.Errorf("the data of that card has moved to “%s”", o.Words)
	}
	if !inCircle(filepath.Join(dir, layout.DiskState)) {
		return errors.New("the disk has no box's data")
	}
	return nil
}

// inCircle reports whether a state directory is that of a box in a circle, be it one that has lost its key or its states.
func inCircle(state string) bool {
	some, _ := fs.Glob(os.DirFS(state), replicas) // fails for a bad pattern alone
	_, err := os.Stat(filepath.Join(state, statedir.Members))
	return len(some) > 0 || err == nil
}

// carryWifi keeps a box on the network by which somebody reached it just now: the old board
// may have had a cable, or another home.
func carryWifi(from, to seed.Store) error {
	fresh, _ := seed.Load(from) // of damaged settings, what can be read
	if len(fresh.Wifi) == 0 {
		return nil
	}
	old, _ := seed.Load(to)
	return seed.Save(to, seed.Seed{Wifi: fresh.Wifi, Country: fresh.Country}.Over(old))
}

// LastUsed is when the box of a state directory last noted a change; zero: never.
func LastUsed(state string) (last time.Time) {
	dir := os.DirFS(state)
	names, _ := fs.Glob(dir, logs) // fails for a bad pattern alone
	// After a power cut the logs of a card may bear an earlier time.
	for _, name := range append(names, statedir.Running) {
		if st, err := fs.Stat(dir, name); err == nil && st.ModTime().After(last) {
			last = st.ModTime()
		}
	}
	return last
}
