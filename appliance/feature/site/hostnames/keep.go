package hostnames

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/feature/site"
	"redhen/appliance/public/certs"
	"redhen/appliance/public/domain"
)

const (
	soonAgain = 30 * time.Second // between two looks at a domain that does not work yet
	settles   = 10 * time.Second // from leading here to the order: relays hear of the name meanwhile
	swarm     = 2 * time.Second  // news come in them
	askWithin = 5 * time.Second  // for a name server
)

// Run looks after the domains while this box is the one to, until ctx ends.
func (h *Hosts) Run(ctx context.Context) error {
	for {
		news, again := h.cfg.Vault.News(), h.cfg.Look
		if order, mine := h.cfg.Order(ctx); mine {
			settled, err := h.round(ctx, order)
			if err != nil && ctx.Err() == nil {
				h.cfg.Logger.Warn("domains of sites not looked after", "err", err)
			}
			if !settled {
				again = min(again, settles)
			}
		}
		select {
		case <-ctx.Done():
		case <-news:
		case <-time.After(again):
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(swarm):
		}
	}
}

// round looks at all domains; settled: all work.
func (h *Hosts) round(ctx context.Context, order certs.Order) (settled bool, err error) {
	all, err := h.cfg.Sites.All()
	if err != nil {
		return false, err
	}
	err = h.noteNames(ctx, all)
	wanted := domainsOf(all, order.Domain)
	settled = true
	for _, d := range wanted {
		one := order
		one.Domain = d
		err = errors.Join(err, h.tend(ctx, one, order.Domain))
		settled = settled && h.findings()[d].Stage == Working
	}
	return settled, errors.Join(err, h.tidy(ctx, order, wanted))
}

// noteNames adds to the names that sites have had. When there is no more room, the oldest go.
func (h *Hosts) noteNames(ctx context.Context, all []site.Site) error {
	raw, err := h.cfg.Vault.Get(hadName)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	had := string(raw)
	for _, s := range all {
		if !strings.Contains("\n"+had, "\n"+s.Name+"\n") {
			had += s.Name + "\n"
		}
	}
	for len(had) > vault.MaxValue {
		_, had, _ = strings.Cut(had, "\n")
	}
	if had == string(raw) {
		return nil
	}
	return h.cfg.Vault.Put(ctx, hadName, []byte(had))
}

// tend looks where a domain leads, and orders its certificate if it needs one and the authority will find us.
func (h *Hosts) tend(ctx context.Context, order certs.Order, circle string) error {
	d, now := order.Domain, time.Now()
	f, paper := h.findings()[d], h.cfg.Papers.Paper(d)
	stolen := !paper.Ends.IsZero() && paper.Era != order.Era
	needs, every := stolen || !now.Before(paper.Due), h.cfg.Look
	if needs || f.Stage != Working {
		every = min(every, soonAgain)
	}
	wait := timeOf(f.Next).Sub(now)
	may := wait <= 0 || wait > h.longestWait() // the clock of who wrote that was wrong
	if now.Sub(h.looked[d]) < every && !(f.Stage == Coming && may && now.Sub(h.looked[d]) >= settles) {
		return nil
	}
	h.looked[d] = now
	switch stage, known := h.leads(ctx, d, circle); {
	case !known:
		return nil
	case stage != Coming:
		if stolen && stage != Unreached { // no new one will take its place
			return h.cfg.Papers.Discard(ctx, order)
		}
		return h.note(ctx, d, f, stage)
	case !needs:
		return h.note(ctx, d, finding{Stage: f.Stage, Since: f.Since}, Working)
	case f.Fails == 0 && f.Stage != Coming && f.Stage != Working:
		f.Next = max(f.Next, now.Add(settles).UnixMilli())
		return h.note(ctx, d, f, Coming)
	case !may && f.Fails > 0:
		return h.note(ctx, d, f, Refused)
	case !may:
		return nil
	}
	return h.obtain(ctx, order, f)
}

// longestWait is a day, as a rule.
func (h *Hosts) longestWait() time.Duration { return 144 * h.cfg.Look }

// obtain orders. The circle hears of it before, so that no box does so again and again, whatever becomes of this one.
// After each failure it waits twice as long, 20 minutes at first: Let's Encrypt allows five in an hour.
func (h *Hosts) obtain(ctx context.Context, order certs.Order, f finding) error {
	f.Next = time.Now().Add(h.cfg.Look / 2).UnixMilli()
	if err := h.note(ctx, order.Domain, f, f.Stage); err != nil {
		return err
	}
	err := h.cfg.Papers.Obtain(ctx, order)
	if err == nil {
		return h.note(ctx, order.Domain, finding{Stage: f.Stage, Since: f.Since}, Working)
	}
	f.Fails++
	f.Next = time.Now().Add(min(h.cfg.Look<<min(f.Fails, 8), h.longestWait())).UnixMilli()
	return errors.Join(err, h.note(ctx, order.Domain, f, Refused))
}

// leads returns Coming if all addresses of a domain are the circle's: an authority may try any. known: the name servers answered.
func (h *Hosts) leads(ctx context.Context, name, circle string) (stage Stage, known bool) {
	theirs, known := h.lookup(ctx, name)
	if !known {
		return "", false
	}
	ours, known := h.lookup(ctx, circle)
	t := h.cfg.Name.Report().Trouble
	switch {
	case !known:
		return "", false
	case len(ours) == 0 || t == domain.Nobody || t == domain.Elsewhere:
		return Unreached, true
	case len(theirs) == 0:
		return Nowhere, true
	case slices.ContainsFunc(theirs, func(a netip.Addr) bool { return !slices.Contains(ours, a) }):
		return Elsewhere, true
	}
	return Coming, true
}

func (h *Hosts) lookup(ctx context.Context, name string) (list []netip.Addr, known bool) {
	ctx, done := context.WithTimeout(ctx, askWithin)
	defer done()
	list, err := h.cfg.Lookup(ctx, name)
	for i, a := range list {
		list[i] = a.Unmap()
	}
	if said, ok := errors.AsType[*net.DNSError](err); ok {
		return nil, said.IsNotFound
	}
	return list, err == nil
}

// note tells all boxes of a finding, if it is news.
func (h *Hosts) note(ctx context.Context, name string, f finding, stage Stage) error {
	if f.Stage != stage {
		f.Stage, f.Since = stage, time.Now().UnixMilli()
	}
	all := h.findings()
	if all[name] == f {
		return nil
	}
	all[name] = f
	return h.put(ctx, all)
}

func (h *Hosts) put(ctx context.Context, all map[string]finding) error {
	raw, err := json.Marshal(all)
	if err != nil {
		return err
	}
	return h.cfg.Vault.Put(ctx, statesName, raw)
}

// tidy forgets domains that no site has. Their certificates and failures stay while they count, and there is
// room: to take a domain away and enter it again makes no order.
func (h *Hosts) tidy(ctx context.Context, order certs.Order, wanted []string) (err error) {
	now, papers := time.Now(), h.cfg.Papers.Papers()
	for i, p := range papers {
		if !slices.Contains(wanted, p.Domain) && (p.Era != order.Era || now.After(p.Ends) || len(papers)-i > 2*MaxDomains) {
			order.Domain = p.Domain
			err = errors.Join(err, h.cfg.Papers.Discard(ctx, order))
		}
	}
	maps.DeleteFunc(h.looked, func(d string, _ time.Time) bool { return !slices.Contains(wanted, d) })
	all := h.findings()
	had := len(all)
	maps.DeleteFunc(all, func(d string, f finding) bool {
		return !slices.Contains(wanted, d) && (f.Next < now.UnixMilli() || len(all) > 2*MaxDomains)
	})
	if len(all) < had {
		err = errors.Join(err, h.put(ctx, all))
	}
	return err
}
