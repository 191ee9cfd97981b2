package domain

import (
	"context"
	"errors"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/localname"
	"redhen/provision/p2p/netaddr"
)

const (
	roundWithin = 30 * time.Second // one look, with all knocks
	writeAgain  = 10 * time.Minute // also when nothing changed: somebody may have meddled
	failsUntil  = 2                // knocks in vain, of a house that is in reach otherwise
	maxPerBox   = 8
	maxWait     = time.Hour // between two tries that fail
)

// Run looks after the name until ctx ends.
func (d *Domain) Run(ctx context.Context) error {
	for {
		news := d.cfg.Vault.News()
		d.fulfil(ctx)
		d.round(ctx)
		t := time.NewTimer(d.cfg.Round)
		select {
		case <-ctx.Done():
			t.Stop()
			return nil
		case <-t.C:
		case <-news: // settings, houses; not at once: news come in swarms
			select {
			case <-ctx.Done():
			case <-time.After(min(2*time.Second, d.cfg.Round)):
			}
			t.Stop()
		}
	}
}

func (d *Domain) round(ctx context.Context) {
	s, ok, err := d.Settings()
	if err != nil || !ok || !d.mine(ctx) {
		d.forget()
		return
	}
	ctx, done := context.WithTimeout(ctx, roundWithin)
	defer done()
	open := d.findOpen(ctx)
	hosts := d.hosts(s, open)
	t := NoTrouble
	switch {
	case len(hosts[0].Addrs) == 0:
		t = Nobody // what the name server has may be right again soon
	default:
		t = d.write(ctx, s, hosts)
	}
	if t == NoTrouble && d.stolenSince(s.Since) && s.Provider != ByHand {
		t = TokenStolen
	}
	if t == NoTrouble && d.leadsElsewhere(ctx, s, hosts[0].Addrs) {
		t = Elsewhere
	}
	if ctx.Err() == nil {
		d.report(ctx, t)
	}
}

// mine reports whether this box looks after the name: the leader, or while there is
// none the first of the boxes that reach each other. One that is out leaves it to those who stay.
func (d *Domain) mine(ctx context.Context) bool {
	if !d.cfg.Roster().Active(d.cfg.Self) {
		return false
	}
	leads, some := d.cfg.Leads(ctx)
	if some {
		return leads
	}
	for _, l := range d.cfg.Links() {
		if l.State != p2p.None && l.Box < d.cfg.Self {
			return false
		}
	}
	return true
}

// forget drops what was written, so that the next turn begins with writing.
func (d *Domain) forget() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.last, d.failed = written{}, failure{}
	clear(d.fails)
}

// candidates are the addresses where a box may have its public door: those that the
// whole internet can reach. In a circle on one machine loopback is the internet.
func (d *Domain) candidates(box ident.BoxID) (list []netip.Addr) {
	for _, a := range d.cfg.AddrsOf(box) {
		ip := a.Addr().Unmap().WithZone("")
		if (netaddr.IsPublic(ip) || ip.IsLoopback()) && !slices.Contains(list, ip) && len(list) < maxPerBox {
			list = append(list, ip)
		}
	}
	return list
}

// findOpen knocks everywhere.
func (d *Domain) findOpen(ctx context.Context) map[ident.BoxID][]netip.Addr {
	var doors []door
	for _, b := range d.cfg.Roster().Members() {
		for _, a := range d.candidates(b.ID) {
			doors = append(doors, door{b.ID, a})
		}
	}
	for _, r := range d.cfg.Relays() {
		doors = append(doors, door{r.Box, r.At.Addr().Unmap()})
	}
	open := make([]bool, len(doors))
	var wg sync.WaitGroup
	for i, one := range doors {
		wg.Go(func() { open[i] = d.isOpen(ctx, one) })
	}
	wg.Wait()
	found := map[ident.BoxID][]netip.Addr{}
	for i, one := range doors {
		if d.believe(one, open[i]) {
			found[one.box] = append(found[one.box], one.at)
		}
	}
	return found
}

// believe lets a house that is in reach fail once.
func (d *Domain) believe(one door, open bool) bool {
	linked := one.box == d.cfg.Self
	for _, l := range d.cfg.Links() {
		linked = linked || l.Box == one.box && l.State != p2p.None
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	n, known := d.fails[one]
	switch {
	case open:
		d.fails[one] = 0
		return true
	case known && linked && n+1 < failsUntil:
		d.fails[one] = n + 1
		return true
	}
	delete(d.fails, one)
	return false
}

// isOpen knocks from here, unless it is here, and from some other houses.
func (d *Domain) isOpen(ctx context.Context, one door) bool {
	at := netip.AddrPortFrom(one.at, d.cfg.Port)
	if one.box != d.cfg.Self && d.cfg.Knock(ctx, at, one.box) == nil {
		return true
	}
	asked := 0
	for _, l := range d.cfg.Links() {
		if l.State == p2p.None || l.Box == one.box || asked == 3 {
			continue
		}
		open, err := d.ask(ctx, l.Box, one)
		if err != nil {
			d.cfg.Logger.Debug("knock not asked for", "box", l.Box.Short(), "err", err)
			continue
		}
		if open {
			return true
		}
		asked++
	}
	// Nobody else can tell: knock at our own door, from inside.
	return asked == 0 && one.box == d.cfg.Self && d.cfg.Knock(ctx, at, one.box) == nil
}

// hosts are the names and the addresses that they should have, the circle's first.
// A house that is not reached from outside has the addresses of all that are.
func (d *Domain) hosts(s Settings, open map[ident.BoxID][]netip.Addr) []Host {
	var all []netip.Addr
	for _, addrs := range open {
		all = append(all, addrs...)
	}
	all = sorted(all)
	r := d.cfg.Roster()
	hosts := []Host{{s.Domain, all}}
	labels := d.labels(r)
	for _, h := range r.Houses() {
		var own []netip.Addr
		for _, b := range h.Boxes {
			own = append(own, open[b]...)
		}
		if len(own) == 0 {
			own = all
		}
		for _, label := range labels[h.ID] {
			hosts = append(hosts, Host{label + "." + s.Domain, sorted(own)})
		}
	}
	for _, label := range localname.Of(r).Left() {
		hosts = append(hosts, Host{Name: label + "." + s.Domain})
	}
	for _, h := range r.Houses() { // what a house has left to a site: its records would stand before the wildcard
		for _, label := range localname.Of(r).House(h.ID) {
			if !slices.Contains(labels[h.ID], label) {
				hosts = append(hosts, Host{Name: label + "." + s.Domain})
			}
		}
	}
	if d.wild(s) {
		hosts = append(hosts, Host{"*." + s.Domain, d.forVisitors(open, all)})
	}
	slices.SortFunc(hosts[1:], func(a, b Host) int { return strings.Compare(a.Name, b.Name) })
	return hosts
}

// forVisitors leaves out the doors of houses that rest, while there are others: what a door passes on takes its line, too.
func (d *Domain) forVisitors(open map[ident.BoxID][]netip.Addr, all []netip.Addr) (list []netip.Addr) {
	for box, addrs := range open {
		if !d.cfg.Rests(box) {
			list = append(list, addrs...)
		}
	}
	if len(list) == 0 {
		return all
	}
	return sorted(list)
}

func sorted(list []netip.Addr) []netip.Addr {
	list = slices.Clone(list)
	slices.SortFunc(list, netip.Addr.Compare)
	return slices.Compact(list)
}

// write has the provider point the names, when something changed. What failed is tried
// again after a while, which grows; other settings are tried at once.
func (d *Domain) write(ctx context.Context, s Settings, hosts []Host) Trouble {
	d.mu.Lock()
	last, failed := d.last, d.failed
	d.mu.Unlock()
	now := d.cfg.Now()
	same := reflect.DeepEqual(last.hosts, hosts) && reflect.DeepEqual(last.settings, s)
	switch {
	case same && now.Sub(last.at) < writeAgain:
		return NoTrouble
	case now.Before(failed.until) && reflect.DeepEqual(failed.settings, s):
		return failed.trouble
	}
	err := d.cfg.Provider(s).Point(ctx, slices.Concat(hosts, dropped(last, s, hosts)), s.ttl())
	if err != nil {
		d.cfg.Logger.Warn("name not pointed", "name", s.Domain, "err", err)
		return d.failedBy(err, s, same)
	}
	d.cfg.Logger.Info("name pointed", "name", s.Domain, "at", hosts[0].Addrs)
	d.mu.Lock()
	d.last, d.failed = written{hosts, s, now}, failure{}
	d.mu.Unlock()
	return NoTrouble
}

// failure is a write that did not succeed.
type failure struct {
	settings Settings
	wait     time.Duration // before the next try
	until    time.Time     // of that try
	trouble  Trouble
}

// failedBy notes a failure; right: what the provider has was right when it was last asked.
func (d *Domain) failedBy(err error, s Settings, right bool) Trouble {
	f := failure{settings: s, trouble: NotWritten}
	if errors.Is(err, ErrToken) {
		f.trouble = TokenRefused
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	f.wait = min(max(2*d.failed.wait, d.cfg.Round), maxWait)
	if slow, ok := errors.AsType[*SlowError](err); ok {
		f.wait = slow.Wait
		if right {
			f.trouble = NoTrouble
		}
	}
	f.until = d.cfg.Now().Add(f.wait)
	d.failed = f
	return f.trouble
}

// dropped are names that were pointed last and are none any more, since their house is
// called otherwise; without addresses, so that the provider forgets them.
func dropped(last written, s Settings, hosts []Host) (list []Host) {
	for _, old := range last.hosts {
		if last.settings.Domain == s.Domain && !slices.ContainsFunc(hosts, func(h Host) bool { return h.Name == old.Name }) {
			list = append(list, Host{Name: old.Name})
		}
	}
	return list
}

// stolenSince reports whether a box was stolen, or has parted, that knew what was set at the time.
func (d *Domain) stolenSince(ms int64) bool {
	for _, b := range d.cfg.Roster().Boxes() {
		if b.Status.ShutOut() && b.Until > ms {
			return true
		}
	}
	return false
}

// leadsElsewhere reports whether the name has addresses, and none of them is ours.
func (d *Domain) leadsElsewhere(ctx context.Context, s Settings, ours []netip.Addr) bool {
	got, err := d.cfg.Lookup(ctx, s.Domain)
	if err != nil && s.Provider != ByHand {
		return false // this box has no resolver, or records are new
	}
	for _, a := range got {
		if slices.Contains(ours, a.Unmap()) {
			return false
		}
	}
	return true
}
