package filesui

import (
	"slices"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

const (
	largeList = 2000        // from how many names on a list is kept
	maxListed = 150_000     // names in all lists that are kept, of some 200 bytes each
	listedFor = time.Minute // how long one is right: a box without the space hears of nobody else's changes
	roughFor  = 10 * listedFor
)

// listCache keeps the large folders that were read last, sorted: whoever goes through 100,000
// photos has them read and sorted once, and not for each page. After a change of the space
// it is read again; but whoever asks roughly, for the folders in it, gets it as it was.
type listCache struct {
	now func() time.Time

	mu   sync.Mutex   // guards kept
	kept []cachedList // the one used last at the end
}

type cachedList struct {
	which   listKey
	list    []space.Info
	changed <-chan struct{}
	read    time.Time
}

func (k cachedList) fresh(now time.Time) bool {
	select {
	case <-k.changed:
		return false
	default:
		return now.Sub(k.read) < listedFor
	}
}

type listKey struct {
	owner       ident.AccountID
	space, path string
	by          order
}

// of returns all that is in a folder. Nobody may change the list.
func (l *listCache) of(p place, by order) ([]space.Info, error) {
	return l.get(p, by, cachedList.fresh)
}

// roughly returns all that is in a folder, or was some minutes ago.
func (l *listCache) roughly(p place) ([]space.Info, error) {
	return l.get(p, byName, func(cachedList, time.Time) bool { return true })
}

func (l *listCache) get(p place, by order, good func(cachedList, time.Time) bool) ([]space.Info, error) {
	which := listKey{p.Who.Account, p.space, p.path, by}
	if k, ok := l.find(which); ok && good(k, l.now()) {
		return k.list, nil
	}
	changed := p.fs.Changed() // before it is read
	list, err := p.fs.List(p.R.Context(), p.path)
	if err != nil {
		return nil, err
	}
	sortList(list, by)
	if len(list) >= largeList {
		l.keep(cachedList{which, list, changed, l.now()})
	}
	return list, nil
}

func (l *listCache) find(which listKey) (cachedList, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept = slices.DeleteFunc(l.kept, func(k cachedList) bool { return l.now().Sub(k.read) > roughFor })
	i := slices.IndexFunc(l.kept, func(k cachedList) bool { return k.which == which })
	if i < 0 {
		return cachedList{}, false
	}
	k := l.kept[i]
	l.kept = append(slices.Delete(l.kept, i, i+1), k)
	return k, true
}

func (l *listCache) keep(k cachedList) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept = append(slices.DeleteFunc(l.kept, func(old cachedList) bool { return old.which == k.which }), k)
	for n := l.names(); n > maxListed; n = l.names() {
		l.kept = slices.Delete(l.kept, 0, 1)
	}
}

func (l *listCache) names() (n int) {
	for _, k := range l.kept {
		n += len(k.list)
	}
	return n
}

// forget is for whoever has just changed something, and wants to see it.
func (l *listCache) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept = nil
}
