package fire

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"redhen/appliance/feature/site/templates"
	"redhen/appliance/frontend/sitehost/access"
	"redhen/cmd/redhen/boxproc"
)

const (
	shopName  = "shopping"
	shopTitle = "For the picnic"
	shopEvery = 150 * time.Millisecond
)

// shop is a shopping list to which the keepers add, each at their own house, while that of its maker burns.
type shop struct {
	shoppers []*shopper
	stands   *boxproc.Box
	burning  chan struct{} // closed just before the fire
	group    errgroup.Group
	enough   context.CancelFunc
	safe     atomic.Int64 // when an entry was begun that two houses keep, in Unix nanoseconds
}

// shopper does what webxdc.js does in a browser.
type shopper struct {
	speaker
	base, addr string // of their pages, with a ticket; and their own at the site
	turn       chan struct{}
	mark       string
	heard      map[string]bool // by that mark
	added      []added
}

// added is an entry that was answered.
type added struct {
	thing               string
	box                 *boxproc.Box
	kept                int
	began, shown, taken time.Time // when the page was asked for, when it was there, and when the entry was answered
}

// makeShop publishes the starter at the box that will burn, which then leads its space.
func (s *story) makeShop(ctx context.Context) error {
	files, err := templates.Files("shopping", shopTitle, nil)
	if err != nil {
		return err
	}
	dir := filepath.Join(s.dir, shopName)
	if err := os.CopyFS(dir, files); err != nil {
		return err
	}
	return s.redhen(ctx, s.a, password, nil, "site", shopName, "--from", dir, "--as", person)
}

// openShop has the keepers add to the list until its report. Until the fire they take turns: the lead of a
// space follows a box that writes by itself.
func openShop(ctx context.Context, keepers []speaker, stands *boxproc.Box) (*shop, error) {
	sh := &shop{stands: stands, burning: make(chan struct{})}
	for _, k := range keepers {
		v := &shopper{speaker: k, heard: map[string]bool{}, turn: make(chan struct{}, 1)}
		if err := v.enter(ctx); err != nil {
			return nil, err
		}
		sh.shoppers = append(sh.shoppers, v)
	}
	going, enough := context.WithCancel(ctx)
	sh.enough = enough
	sh.shoppers[0].turn <- struct{}{}
	for i, v := range sh.shoppers {
		next := sh.shoppers[(i+1)%len(sh.shoppers)]
		sh.group.Go(func() (err error) {
			for err == nil && pause(going, shopEvery) == nil {
				select {
				case <-v.turn:
					err = sh.add(ctx, v)
					next.turn <- struct{}{}
				case <-sh.burning:
					err = sh.add(ctx, v)
				case <-going.Done():
				}
			}
			return err
		})
	}
	return sh, nil
}

// add has a shopper add one more thing. The first, whose box burns, sends the same again at the house that is to stand.
func (sh *shop) add(ctx context.Context, v *shopper) error {
	n := len(v.added)
	thing := fmt.Sprintf("%d eggs for %s", n, v.login)
	err := v.add(ctx, thing)
	if errors.Is(err, errSilent) && v == sh.shoppers[0] && v.box != sh.stands {
		v.box = sh.stands
		err = v.add(ctx, thing)
	}
	if err == nil && v.added[n].kept > 1 {
		sh.safe.Store(v.added[n].began.UnixNano())
	}
	return err
}

// enter gets the ticket, which holds at every house.
func (v *shopper) enter(ctx context.Context) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, v.box.URL()+access.Path(shopName), nil)
	if err != nil {
		return err
	}
	req.AddCookie(v.session)
	resp, err := browser().Do(req)
	if err != nil {
		return err
	}
	resp.Body.Close()
	v.base = resp.Header.Get("Location")
	script, err := v.ask(ctx, "webxdc.js", nil)
	found := regexp.MustCompile(`"addr":"(\w+)"`).FindSubmatch(script)
	if found == nil {
		return errors.Join(fmt.Errorf("the list does not know %s: %s", v.login, resp.Status), err)
	}
	v.addr = string(found[1])
	return nil
}

// errSilent says that a box did not answer at all.
var errSilent = errors.New("no answer")

// ask gets something of the site, or posts a body.
func (v *shopper) ask(ctx context.Context, path string, body []byte) ([]byte, error) {
	method := map[bool]string{true: http.MethodGet, false: http.MethodPost}[body == nil]
	req, err := http.NewRequestWithContext(ctx, method, v.box.URL()+v.base+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	resp, err := browser().Do(req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errSilent, err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errSilent, err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s %q of the list at %s: %s: %.200s", method, path, v.box.URL(), resp.Status, b)
	}
	return b, nil
}

// add opens the page, hears what is new, and puts a thing on the list.
func (v *shopper) add(ctx context.Context, thing string) error {
	a := added{thing: thing, box: v.box, began: time.Now()}
	if page, err := v.ask(ctx, "", nil); err != nil || !bytes.Contains(page, []byte(shopTitle)) {
		return errors.Join(errors.New("the list does not open"), err)
	}
	if _, err := v.listen(ctx); err != nil {
		return err
	}
	a.shown = time.Now()
	answer, err := v.ask(ctx, "_updates", fmt.Appendf(nil, `{"key":%[1]q,"as":%[2]q,"update":{"payload":{"time":1,"set":{"thing/%[1]s":{"text":%[1]q}}}}}`, thing, v.addr))
	if err != nil {
		return err
	}
	var receipt struct{ Kept int }
	err = json.Unmarshal(answer, &receipt)
	a.kept, a.taken = receipt.Kept, time.Now()
	v.added = append(v.added, a)
	return err
}

// listen returns how often each thing comes behind the mark, which moves on.
func (v *shopper) listen(ctx context.Context) (map[string]int, error) {
	things := map[string]int{}
	for more := true; more; {
		var page struct {
			Updates []struct {
				Update struct {
					Payload struct {
						Set map[string]struct{ Text string }
					}
				}
			}
			Mark string
			More bool
		}
		b, err := v.ask(ctx, "_updates?after="+v.mark, nil)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(b, &page); err != nil {
			return nil, err
		}
		for _, u := range page.Updates {
			for _, thing := range u.Update.Payload.Set {
				things[thing.Text]++
				v.heard[thing.Text] = true
			}
		}
		v.mark, more = page.Mark, page.More
	}
	return things, nil
}

// report ends the shopping as soon as two houses keep an entry again, and prints how soon after the fire the list
// worked at the others. It fails if any page or entry did.
func (sh *shop) report(ctx context.Context, s *story, burnt time.Time) error {
	for sh.safe.Load() < burnt.UnixNano() && time.Since(burnt) < time.Minute && pause(ctx, shopEvery) == nil {
	}
	sh.enough()
	if err := sh.group.Wait(); err != nil {
		return err
	}
	var shown, taken, safe time.Duration
	first := func(d *time.Duration, at time.Time) {
		if *d == 0 || at.Sub(burnt) < *d {
			*d = at.Sub(burnt)
		}
	}
	for _, v := range sh.shoppers {
		for _, a := range v.added {
			if a.began.After(burnt) {
				first(&shown, a.shown)
				first(&taken, a.taken)
			}
			if a.began.After(burnt) && a.kept > 1 {
				first(&safe, a.taken)
			}
		}
	}
	if safe == 0 {
		return errors.New("no entry of the list was kept in two houses after the fire")
	}
	s.seconds("fire_site_seen_elsewhere_after", shown)
	s.seconds("fire_site_first_entry_answered_after", taken)
	s.seconds("fire_site_first_entry_in_two_houses_after", safe)
	return nil
}

// check has each shopper go on with their mark at a box, and a new one read all there: what was answered is there once.
// What the burnt house alone had was said to be on its way.
func (sh *shop) check(ctx context.Context, s *story, boxes ...*boxproc.Box) error {
	there := 0
	for i, box := range boxes {
		old := sh.shoppers[i]
		old.box = box
		fresh := &shopper{speaker: old.speaker, base: old.base, heard: map[string]bool{}}
		_, behind := old.listen(ctx)
		things, err := fresh.listen(ctx)
		if err := errors.Join(behind, err); err != nil {
			return err
		}
		for _, v := range sh.shoppers {
			for _, a := range v.added {
				burnt := a.kept < 2 && a.box != s.b && a.box != s.c
				if n := things[a.thing]; n > 1 || !burnt && (n == 0 || !old.heard[a.thing]) {
					return fmt.Errorf("%s has %q %d times; %s has heard of it: %v", box.URL(), a.thing, n, old.login, old.heard[a.thing])
				}
			}
		}
		there = len(things)
	}
	s.count("fire_site_entries_there_once", there, "writes")
	return nil
}
