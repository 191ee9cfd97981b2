package appliance

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"redhen/appliance/circle"
	"redhen/appliance/frontend/api"
	"redhen/appliance/health/status"
	"redhen/appliance/system/update"
	"redhen/images/disk/datadisk"
	"redhen/images/disk/flash"
	"redhen/images/layout"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/statedir"
	"redhen/raftnode/fsm/circlestate"
)

// tried is what statedir.Installed says.
type tried struct {
	Release string        `json:"release"`
	Number  uint64        `json:"number"`
	At      time.Time     `json:"at,omitzero"`
	Links   []ident.BoxID `json:"links,omitempty"` // that were up before
}

// openUpdates opens the updater, where the box follows releases.
func (a *Appliance) openUpdates() error {
	if a.cfg.Update == nil {
		return nil
	}
	cfg := *a.cfg.Update
	cfg.Healthy, cfg.Log, cfg.Installed = a.healthy, a.log, a.rememberUpdate
	cfg.Dir, cfg.Turn = filepath.Join(a.cfg.Dir, statedir.Updates), a.turn
	cfg.Level = func() uint64 {
		agreed, _, err := a.circle.Formats()
		if err != nil {
			a.log.Warn("formats of the circle", "err", err)
			return layout.Level // what runs is not too old
		}
		return agreed
	}
	a.updater = update.New(cfg)
	if _, ok := cfg.Card(); ok {
		a.disks = &dataDisks{Box: &datadisk.Box{Disks: a.cfg.Machine, Card: layout.DataDir, State: a.cfg.Dir}, updater: a.updater}
	}
	a.host.Handle(update.Protocol, p2p.Departed, a.updater.Serve)     // who was given up may need it to come home
	if t, ok := a.lastTried(); ok && t.Number != cfg.Running.Number { // also where no diary will hear of it
		if _, err := a.updater.NoteFailed(t.Number, t.At); err != nil {
			a.log.Warn("release that did not do well", "err", err)
		}
	}
	return nil
}

// turnFor is how long an update may take until another box may begin with one.
const turnFor = 30 * time.Minute

// turn takes the circle's one turn to update a box, or gives it back. Where the circle
// cannot be asked, nobody else gets a turn either, and this box goes ahead unless it knows
// of one that has the turn: whoever is left alone can still be updated.
func (a *Appliance) turn(ctx context.Context, take bool) error {
	if !a.circle.Claimed() || a.leftBehind() {
		return nil
	}
	var until time.Time
	if take {
		until = time.Now().Add(turnFor)
	}
	ctx, end := context.WithTimeout(ctx, 10*time.Second)
	defer end()
	err := a.circle.BeginUpdate(ctx, until)
	if errors.Is(err, circle.ErrAnotherUpdates) {
		return err
	}
	if err != nil {
		a.log.Warn("turn to update", "take", take, "err", err)
	}
	return nil
}

// takeFromFriends takes releases that did well at other boxes, until ctx ends.
func (a *Appliance) takeFromFriends(ctx context.Context) error {
	if a.updater == nil {
		return nil
	}
	return a.updater.Follow(ctx, update.Friends{
		InReach: a.inReach, Canary: a.cfg.Canary, Every: a.cfg.LookForUpdates, Needed: a.leftBehind,
		Open: func(ctx context.Context, box ident.BoxID) (p2p.Stream, error) {
			return a.host.Open(ctx, box, update.Protocol)
		},
		Pinned: func() bool {
			wishes, err := a.circle.BoxWishes()
			return err != nil && !a.tooOld || wishes.Pinned
		},
	})
}

// bakery writes cards for others from the slot that runs, nil where there is none.
func (a *Appliance) bakery() api.Bakery {
	card, ok := a.cfg.Update.Card()
	if !ok {
		return nil
	}
	running := card.Running()
	return flash.Bakery{Disks: a.cfg.Machine, Own: flash.OwnOf(a.cfg.Update.Running, running, card.Boot, card.Root(running), a.cfg.Dir)}
}

// dataDisks has the box keep its data on a disk. It moves there at the next start, when
// redhen does not run.
type dataDisks struct {
	*datadisk.Box
	updater *update.Updater
}

var _ api.DataDisks = (*dataDisks)(nil)

// Choose implements api.DataDisks. A release on trial that restarts might be given up for that.
func (d *dataDisks) Choose(ctx context.Context, device, typed string) (datadisk.Target, error) {
	return d.thenRestart(func() (datadisk.Target, error) { return d.Box.Choose(ctx, device, typed) })
}

// GoOn implements web.FoundDisks.
func (d *dataDisks) GoOn(device string) (datadisk.Target, error) {
	return d.thenRestart(func() (datadisk.Target, error) { return d.Box.GoOn(device) })
}

func (d *dataDisks) thenRestart(order func() (datadisk.Target, error)) (datadisk.Target, error) {
	trial, err := d.updater.OnTrial()
	if err != nil {
		return datadisk.Target{}, err
	}
	if trial {
		return datadisk.Target{}, &flash.Refusal{Code: string(datadisk.OnTrial), Sentence: "The release that this box runs has yet to prove itself. Nothing was changed. Try it again in some minutes."}
	}
	t, err := order()
	if err == nil {
		d.updater.AskRestart()
	}
	return t, err
}

// followUpdates confirms the release that runs, tells the diary what became of an update,
// and returns update.ErrRestart when one was installed.
func (a *Appliance) followUpdates(ctx context.Context) error {
	if a.updater == nil {
		return nil
	}
	telling, end := context.WithCancel(ctx)
	told := make(chan struct{})
	go func() { // ends with telling
		defer close(told)
		a.tellUpdate(telling)
	}()
	defer func() { end(); <-told }()
	return a.updater.Run(ctx)
}

// rememberUpdate notes what is about to be tried.
func (a *Appliance) rememberUpdate(release string, number uint64) error {
	t := tried{Release: release, Number: number, At: time.Now(), Links: a.inReach()}
	b, err := json.Marshal(t)
	if err != nil {
		return fmt.Errorf("remember update: %w", err)
	}
	return atomicfile.Keep(filepath.Join(a.cfg.Dir, statedir.Installed), b)
}

// inReach are the boxes in reach.
func (a *Appliance) inReach() (boxes []ident.BoxID) {
	for _, l := range a.host.Links() {
		if l.State != p2p.None {
			boxes = append(boxes, l.Box)
		}
	}
	return boxes
}

// lastTried returns what was tried last, false when the diary knows already.
func (a *Appliance) lastTried() (t tried, ok bool) {
	b, err := atomicfile.Kept(filepath.Join(a.cfg.Dir, statedir.Installed), 64<<10)
	if err == nil {
		err = json.Unmarshal(b, &t)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		a.log.Warn("last update is not known", "err", err)
	}
	return t, err == nil
}

// sayEvery is the pause between two tries to write into the diary.
const sayEvery = 10 * time.Second

// tellUpdate writes into the diary what became of the last update: it waits until the
// circle's records can be written.
func (a *Appliance) tellUpdate(ctx context.Context) {
	t, ok := a.lastTried()
	if !ok {
		return
	}
	for {
		if a.sayUpdate(ctx, t) {
			atomicfile.Drop(filepath.Join(a.cfg.Dir, statedir.Installed)) // what stays is said again, which changes nothing
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(sayEvery):
		}
	}
}

func (a *Appliance) sayUpdate(ctx context.Context, t tried) bool {
	trial, err := a.updater.OnTrial()
	about := a.About()
	if err != nil || trial || !about.Claimed {
		return err == nil && !trial && about.Stuck.IsZero() // a fresh box has no diary
	}
	wishes, err := a.circle.BoxWishes()
	row := a.whatBecame(t, about, err == nil && wishes.Pinned) // first: nothing is taken again meanwhile
	if err == nil && wishes.Updating != 0 && a.circle.BeginUpdate(ctx, time.Time{}) != nil {
		return false
	}
	return a.watch.Say(ctx, row) == nil
}

// whatBecame is the diary's row of an update. A release that did not do well is tried
// again after a pause, unless the box is pinned to the one that runs.
func (a *Appliance) whatBecame(t tried, about api.Box, pinned bool) circlestate.Entry {
	key := fmt.Sprintf("%s %d", about.ID, t.Number)
	if a.updater.Running().Number == t.Number {
		return status.Updated(key, about.Name, about.House, t.Release)
	}
	pause, err := a.updater.NoteFailed(t.Number, t.At)
	if err != nil {
		a.log.Warn("release that did not do well", "err", err)
	}
	if pinned {
		pause = 0
	}
	return status.WentBack(fmt.Sprintf("%s %d", key, t.At.UnixMilli()), about.Name, about.House, t.Release, pause)
}

// The reasons for which a box is not healthy yet.
var (
	errNotServing = errors.New("the pages do not answer")
	errLate       = errors.New("this box has not caught up")
	errAlone      = errors.New("no friend is in reach who was before the update")
)

// healthy says why the box, after an update, is not yet as well as before: it serves,
// has caught up with what is in reach, and reaches friends again if it did before. One
// is enough: another may have been switched off meanwhile.
func (a *Appliance) healthy(ctx context.Context) error {
	if a.tooOld {
		return ErrTooOld
	}
	if why := a.Stuck(); !why.IsZero() {
		return fmt.Errorf("the box is stuck: %s", why.Code)
	}
	ctx, end := context.WithTimeout(ctx, 10*time.Second)
	defer end()
	if err := a.serves(ctx); err != nil {
		return err
	}
	if !a.circle.Claimed() {
		return nil
	}
	if t, ok := a.lastTried(); ok && len(t.Links) > 0 {
		up := a.inReach()
		if !slices.ContainsFunc(t.Links, func(b ident.BoxID) bool { return slices.Contains(up, b) }) {
			return errAlone
		}
	}
	r, err := a.watch.Report(ctx)
	if err != nil {
		return err
	}
	for _, s := range r.Spaces {
		if slices.ContainsFunc(s.Late, func(l status.Late) bool { return l.Box == r.Box && l.Behind > 0 }) {
			return errLate
		}
	}
	return nil
}

// serves asks the box's own pages, by their address: not every Linux knows the name localhost.
func (a *Appliance) serves(ctx context.Context) error {
	if a.http == nil {
		return nil
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+a.Addr()+"/healthz", nil)
	if err != nil {
		return err
	}
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req) // by no proxy of the machine
	if err != nil {
		return errNotServing
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errNotServing
	}
	return nil
}
