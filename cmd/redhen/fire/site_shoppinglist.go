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

	"redhen/appliance/feature/sitehost/access"
	"redhen/appliance/feature/websites/templates"
	"redhen/cmd/redhen/boxproc"
	"redhen/provision/sleep"
)

const (
	shoppingListSiteName = "shopping"
	shoppingListTitle    = "For the picnic"
	addItemInterval      = 150 * time.Millisecond
)

// shoppingList is a shared shopping list, published as a webxdc site. Each keeper adds items at
// their own house while the house at which the list was created is lost.
type shoppingList struct {
	clients                      []*shoppingListClient
	survivingBox                 *boxproc.Box
	fireStarted                  chan struct{} // closed just before the scenario kills a box
	workers                      errgroup.Group
	stopClients                  context.CancelFunc
	lastDurableAddStartUnixNanos atomic.Int64 // when the last item that is durable in two houses began to be added, in Unix nanoseconds
}

// shoppingListClient is one user of the shopping list. It does what webxdc.js does in a browser.
type shoppingListClient struct {
	keeperSession
	sitePath, webxdcUserID string // the site's URL path, including the user's access token; the user's ID in the webxdc app
	turnSignal             chan struct{}
	updateCursor           string
	seenItems              map[string]bool // the items received up to updateCursor
	addedItems             []addedItem
}

// addedItem is a list item whose write was acknowledged.
type addedItem struct {
	text                                   string
	box                                    *boxproc.Box
	houseCopyCount                         int
	pageRequestedAt, pageLoadedAt, ackedAt time.Time // when the page was requested, when it had loaded, and when the write was acknowledged
}

// setUp publishes the shopping list app as a website through boxA, which the scenario
// later kills. That makes boxA the Raft leader of the space that stores the website.
func (*shoppingList) setUp(ctx context.Context, s *scenario) error {
	files, err := templates.RenderFiles("shopping", shoppingListTitle, nil)
	if err != nil {
		return err
	}
	dir := filepath.Join(s.dir, shoppingListSiteName)
	if err := os.CopyFS(dir, files); err != nil {
		return err
	}
	return s.runCLI(ctx, s.boxA, testPassword, nil, "site", shoppingListSiteName, "--from", dir, "--as", testUserLogin)
}

// start has the keepers add items to the shared shopping list until stopAndReport is
// called. The box that the scenario will kill should remain the Raft leader of the list's space,
// but leadership moves to any box that is the only one writing. The keepers therefore take turns
// until the kill. The keeper of the killed box then continues at boxB.
func (sh *shoppingList) start(ctx context.Context, s *scenario) error {
	sh.survivingBox = s.boxB
	sh.fireStarted = make(chan struct{})
	for _, k := range s.albumActivity.keeperSessions {
		v := &shoppingListClient{keeperSession: k, seenItems: map[string]bool{}, turnSignal: make(chan struct{}, 1)}
		if err := v.fetchSitePathWithTicket(ctx); err != nil {
			return err
		}
		sh.clients = append(sh.clients, v)
	}
	runCtx, cancel := context.WithCancel(ctx)
	sh.stopClients = cancel
	sh.clients[0].turnSignal <- struct{}{}
	for i, v := range sh.clients {
		next := sh.clients[(i+1)%len(sh.clients)]
		sh.workers.Go(func() (err error) {
			for err == nil && sleep.For(runCtx, addItemInterval) == nil {
				select {
				case <-v.turnSignal:
					err = sh.addNextItem(ctx, v)
					next.turnSignal <- struct{}{}
				case <-sh.fireStarted:
					err = sh.addNextItem(ctx, v)
				case <-runCtx.Done():
				}
			}
			return err
		})
	}
	return nil
}

func (sh *shoppingList) signalFire() { close(sh.fireStarted) }

func (sh *shoppingList) cancel() { sh.stopClients() }

// addNextItem has client v add one more item to the shopping list. The first client uses the box
// that the scenario kills. When that box stops responding, the client resends the item to a
// surviving box.
func (sh *shoppingList) addNextItem(ctx context.Context, v *shoppingListClient) error {
	n := len(v.addedItems)
	item := fmt.Sprintf("%d eggs for %s", n, v.login)
	err := v.addItem(ctx, item)
	if errors.Is(err, errNoResponse) && v == sh.clients[0] && v.box != sh.survivingBox {
		v.box = sh.survivingBox
		err = v.addItem(ctx, item)
	}
	if err == nil && v.addedItems[n].houseCopyCount > 1 {
		sh.lastDurableAddStartUnixNanos.Store(v.addedItems[n].pageRequestedAt.UnixNano())
	}
	return err
}

// fetchSitePathWithTicket stores in c the URL path of the shopping list website, which contains an access
// token (ticket) that is valid at every house. It also stores the address that identifies the user
// to the webxdc app.
func (c *shoppingListClient) fetchSitePathWithTicket(ctx context.Context) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.box.URL()+access.SitePath(shoppingListSiteName), nil)
	if err != nil {
		return err
	}
	req.AddCookie(c.sessionCookie)
	resp, err := newWebClient().Do(req)
	if err != nil {
		return err
	}
	resp.Body.Close()
	c.sitePath = resp.Header.Get("Location")
	script, err := c.request(ctx, "webxdc.js", nil)
	found := regexp.MustCompile(`"addr":"(\w+)"`).FindSubmatch(script)
	if found == nil {
		return errors.Join(fmt.Errorf("the list does not know %s: %s", c.login, resp.Status), err)
	}
	c.webxdcUserID = string(found[1])
	return nil
}

// errNoResponse means that a box did not respond at all.
var errNoResponse = errors.New("cannot answer call")

// request sends a GET request for a path of the site, or a POST request if body is not nil.
func (c *shoppingListClient) request(ctx context.Context, path string, body []byte) ([]byte, error) {
	method := map[bool]string{true: http.MethodGet, false: http.MethodPost}[body == nil]
	req, err := http.NewRequestWithContext(ctx, method, c.box.URL()+c.sitePath+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	resp, err := newWebClient().Do(req)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoResponse, err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errNoResponse, err)
	}
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s %q of the list at %s: %s: %.200s", method, path, c.box.URL(), resp.Status, b)
	}
	return b, nil
}

// addItem opens the page, fetches new updates, and adds an item to the list.
func (c *shoppingListClient) addItem(ctx context.Context, item string) error {
	a := addedItem{text: item, box: c.box, pageRequestedAt: time.Now()}
	if page, err := c.request(ctx, "", nil); err != nil || !bytes.Contains(page, []byte(shoppingListTitle)) {
		return errors.Join(errors.New("the list does not open"), err)
	}
	if _, err := c.fetchUpdates(ctx); err != nil {
		return err
	}
	a.pageLoadedAt = time.Now()
	body, err := c.request(ctx, "_updates", fmt.Appendf(nil, `{"key":%[1]q,"as":%[2]q,"update":{"payload":{"time":1,"set":{"thing/%[1]s":{"text":%[1]q}}}}}`, item, c.webxdcUserID))
	if err != nil {
		return err
	}
	var receipt struct{ Kept int }
	err = json.Unmarshal(body, &receipt)
	a.houseCopyCount, a.ackedAt = receipt.Kept, time.Now()
	c.addedItems = append(c.addedItems, a)
	return err
}

// fetchUpdates fetches the shopping list's updates that follow c.updateCursor, and advances the
// cursor. It returns how often each list item occurred in those updates.
func (c *shoppingListClient) fetchUpdates(ctx context.Context) (map[string]int, error) {
	items := map[string]int{}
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
		b, err := c.request(ctx, "_updates?after="+c.updateCursor, nil)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(b, &page); err != nil {
			return nil, err
		}
		for _, u := range page.Updates {
			for _, item := range u.Update.Payload.Set {
				items[item.Text]++
				c.seenItems[item.Text] = true
			}
		}
		c.updateCursor, more = page.Mark, page.More
	}
	return items, nil
}

// stopAndReport stops the shopping list's clients as soon as an item added after fireTime, when a
// box was killed, is durable in two houses. It prints how soon after fireTime the list worked at
// the surviving houses. It returns an error if any page load or write failed.
func (sh *shoppingList) stopAndReport(ctx context.Context, s *scenario, fireTime time.Time) error {
	for sh.lastDurableAddStartUnixNanos.Load() < fireTime.UnixNano() && time.Since(fireTime) < time.Minute && sleep.For(ctx, addItemInterval) == nil {
	}
	sh.stopClients()
	if err := sh.workers.Wait(); err != nil {
		return err
	}
	var loaded, acked, durable time.Duration
	first := func(d *time.Duration, at time.Time) {
		if *d == 0 || at.Sub(fireTime) < *d {
			*d = at.Sub(fireTime)
		}
	}
	for _, v := range sh.clients {
		for _, a := range v.addedItems {
			if a.pageRequestedAt.After(fireTime) {
				first(&loaded, a.pageLoadedAt)
				first(&acked, a.ackedAt)
			}
			if a.pageRequestedAt.After(fireTime) && a.houseCopyCount > 1 {
				first(&durable, a.ackedAt)
			}
		}
	}
	if durable == 0 {
		return errors.New("no entry of the list was durable in two houses after the fire")
	}
	s.printSeconds("fire_site_seen_elsewhere_after", loaded)
	s.printSeconds("fire_site_first_entry_answered_after", acked)
	s.printSeconds("fire_site_first_entry_in_two_houses_after", durable)
	return nil
}

// verify checks that every acknowledged item is on the shopping list exactly once. At each of
// the boxes, an existing client fetches the updates that it has not seen yet, and a new client
// reads the whole list. An item that only the lost house stored may be missing, because its
// acknowledgement said that it was not yet replicated.
func (sh *shoppingList) verify(ctx context.Context, s *scenario, boxes ...*boxproc.Box) error {
	itemCount := 0
	for i, box := range boxes {
		old := sh.clients[i]
		old.box = box
		fresh := &shoppingListClient{keeperSession: old.keeperSession, sitePath: old.sitePath, seenItems: map[string]bool{}}
		_, catchUpErr := old.fetchUpdates(ctx)
		items, err := fresh.fetchUpdates(ctx)
		if err := errors.Join(catchUpErr, err); err != nil {
			return err
		}
		for _, v := range sh.clients {
			for _, a := range v.addedItems {
				mayBeLost := a.houseCopyCount < 2 && a.box != s.boxB && a.box != s.boxC
				if n := items[a.text]; n > 1 || !mayBeLost && (n == 0 || !old.seenItems[a.text]) {
					return fmt.Errorf("%s has %q %d times; seen by %s: %v", box.URL(), a.text, n, old.login, old.seenItems[a.text])
				}
			}
		}
		itemCount = len(items)
	}
	s.printCount("fire_site_entries_there_once", itemCount, "writes")
	return nil
}
