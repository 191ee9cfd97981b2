package syncguard

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// Each album has marks of its own, so one that is out of reach holds up no other. A program carries those of the albums
// that it used last; for any other it is as one that has just been started. Which albums there are has a mark, too.

const (
	keptAlbums = 12 // about 200 bytes each
	maxAlbums  = 24 // where the older ones cover what is not decided

	// albumPatience is how long the list of the top folder waits for albums.
	albumPatience = 1500 * time.Millisecond

	// undecided stands in the state of an album whose marks cover what one house may have alone. Its about counts the uses.
	undecided doubt = "open"
)

// Albums is the albums of an account. As a Space it is the records that say which there are.
type Albums interface {
	Space
	// Marks returns the albums by the same records.
	Marks() (map[ident.ShardID]Space, error)
}

// top is what the list of the top folder has beside the account's own space.
type top struct {
	albums   Albums
	jar      *jar
	admitted bool
	renewed  map[*jar][]string // the marks that albums have from now on
}

// In makes it a visit of an album. That comes before all else.
func (v *Visit) In(id ident.ShardID, album Space) {
	v.space, v.jar = album, v.own.ofAlbum(id.String())
	v.unheld, v.state.sure = v.jar.marks, v.jar.state.sure && len(v.jar.marks) > 0
}

// Among says that albums stand in the list that is to be admitted.
func (v *Visit) Among(albums Albums) {
	v.top = &top{albums: albums, jar: v.own.named(v.own.name + ".albums"), renewed: map[*jar][]string{}}
}

func (j *jar) ofAlbum(id string) *jar { return j.named(j.name + "_" + id) }

// albums returns the jars of those that the program has cookies for, the one used last first.
func (j *jar) albums() (jars []*jar) {
	known := map[string]bool{}
	for _, c := range j.brought {
		rest, ok := strings.CutPrefix(c.Name, j.name+"_")
		if id, _, _ := strings.Cut(rest, "-"); ok && !known[id] && len(jars) < 4*maxAlbums {
			known[id], jars = true, append(jars, j.ofAlbum(id))
		}
	}
	slices.SortFunc(jars, func(a, b *jar) int { return cmp.Or(cmp.Compare(b.use(), a.use()), strings.Compare(a.name, b.name)) })
	return jars
}

func (j *jar) use() int {
	n, _ := strconv.Atoi(j.state.about) // else it is the oldest
	return n
}

func (j *jar) empty(h http.Header) {
	j.setMarks(h, nil)
	j.set(h, j.name, "")
}

// keepAlbum notes the album of the visit as the one used last, and has the program forget the oldest.
func (v *Visit) keepAlbum(open bool) {
	others := slices.DeleteFunc(v.own.albums(), func(o *jar) bool { return o.name == v.jar.name })
	use := v.jar.use()
	for i, o := range others {
		if use = max(use, o.use()+1); i+1 >= maxAlbums || i+1 >= keptAlbums && o.state.doubt != undecided {
			o.empty(v.Header())
		}
	}
	s := state{sure: v.state.sure, about: strconv.Itoa(use)}
	if open {
		s.doubt = undecided
	}
	v.jar.setState(v.Header(), s)
}

// admitAlbums returns space.ErrBehind where the records here may lack an album that the program has.
func (v *Visit) admitAlbums(ctx context.Context) error {
	t := v.top
	if t == nil {
		return nil
	}
	if t.albums.Barrier(ctx) != nil && (len(t.jar.marks) == 0 || len(lacking(v.ctx, t.albums, t.jar.marks)) > 0) {
		return space.ErrBehind
	}
	t.admitted = true
	return nil
}

func lacking(ctx context.Context, s Space, marks []string) []string {
	return slices.DeleteFunc(slices.Clone(marks), func(mark string) bool { return s.Has(ctx, mark) == nil })
}

// sight is how it stands with the albums that a program has marks of.
type sight struct {
	marks []string // what this box shows of them
	open  bool     // some of that is not decided, or nobody can tell
	lost  []string // the program's marks of what their houses lack
}

// lookAtAlbums holds the program's marks against their albums, as a run begins.
func (v *Visit) lookAtAlbums() (all sight) {
	if v.top == nil {
		return all
	}
	albums, err := v.top.albums.Marks()
	if err != nil {
		return sight{open: true}
	}
	byName := map[string]Space{}
	for id, s := range albums {
		byName[v.own.name+"_"+id.String()] = s
	}
	ctx, end := context.WithTimeout(v.ctx, albumPatience)
	defer end()
	jars := v.own.albums()
	sights := make([]sight, len(jars))
	var each sync.WaitGroup
	for i, j := range jars {
		if s := byName[j.name]; s != nil {
			each.Go(func() { sights[i] = lookAt(ctx, s, j.marks) })
		}
	}
	each.Wait()
	for i, s := range sights {
		if len(s.marks) > 0 || byName[jars[i].name] == nil {
			v.top.renewed[jars[i]] = s.marks
		}
		all = sight{append(all.marks, s.marks...), all.open || s.open, append(all.lost, s.lost...)}
	}
	slices.Sort(all.marks)
	slices.Sort(all.lost)
	return all
}

// lookAt takes for lost what an album lacks although its houses are together: the run will send it again.
func lookAt(ctx context.Context, album Space, marks []string) sight {
	lost := lacking(ctx, album, marks)
	if len(lost) > 0 {
		if album.Barrier(ctx) != nil {
			return sight{open: true}
		}
		lost = lacking(ctx, album, lost)
	}
	mark, open, err := album.Shown(ctx)
	if err != nil {
		return sight{open: true}
	}
	return sight{[]string{mark}, open, lost}
}

// keepTop tells the program what the list of the top folder has shown it of albums.
func (v *Visit) keepTop() {
	t := v.top
	if t == nil || !t.admitted {
		return
	}
	if mark, _, err := t.albums.Shown(v.ctx); err == nil {
		t.jar.setMarks(v.Header(), []string{mark})
	} else {
		t.jar.setMarks(v.Header(), nil)
	}
	for j, marks := range t.renewed {
		if len(marks) == 0 { // it is theirs no more
			j.empty(v.Header())
		} else {
			j.setMarks(v.Header(), marks)
		}
	}
}
