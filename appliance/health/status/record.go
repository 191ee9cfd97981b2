package status

import (
	"context"
	"crypto/sha256"
	"slices"
	"strconv"
	"time"

	"redhen/provision/ident"
	"redhen/raftnode"
	"redhen/raftnode/fsm/circlestate"
)

// recordEvery is how often the recorder looks.
const recordEvery = 15 * time.Second

// Run keeps the diary until ctx ends, and returns nil. What the directory decides
// it notes itself; Run adds what boxes see. Only the box that leads the circle's
// records writes, and what stands in the diary already is not said again: so every
// event is there once, whoever saw it.
func (w *Watch) Run(ctx context.Context) error {
	tick := time.NewTicker(recordEvery)
	defer tick.Stop()
	var last lull
	for {
		select {
		case <-ctx.Done():
			w.pastMu.Lock()
			defer w.pastMu.Unlock()
			w.keep(w.cfg.Now())
			return nil
		case <-tick.C:
		}
		if last.lasts(w.cfg) {
			continue
		}
		last = beginLull(w.cfg)
		if err := w.record(ctx); err != nil && ctx.Err() == nil {
			last = lull{}
			w.cfg.Logger.Debug("diary", "err", err)
		}
	}
}

func (w *Watch) record(ctx context.Context) error {
	f, err := w.facts(ctx, answersHold)
	if err != nil {
		return err
	}
	if w.recorded.Store(&f); !leadsCircle(f) {
		return nil
	}
	var rows []circlestate.Entry
	err = w.cfg.Node.Directory(func(v circlestate.View) error {
		rows = v.Diary(circlestate.MaxDiary)
		return nil
	})
	if err != nil {
		return err
	}
	for _, e := range events(Build(f), rows, w.cfg.AwayAfter) {
		if err := w.Say(ctx, e); err != nil {
			return err
		}
	}
	return nil
}

func leadsCircle(f Facts) bool {
	return slices.ContainsFunc(f.Boxes, func(st raftnode.Status) bool {
		return st.Box == f.Self && slices.ContainsFunc(st.Shards, func(sh raftnode.ShardStatus) bool {
			return sh.Shard == ident.CircleShard && sh.Leads
		})
	})
}

// events lists what the diary does not say yet. It is pure; rows are the newest first.
func events(r Report, rows []circlestate.Entry, awayAfter time.Duration) (list []circlestate.Entry) {
	for _, h := range r.Houses {
		if e, ok := houseEvent(r, h, rows, awayAfter); ok {
			list = append(list, e)
		}
		for _, b := range h.Boxes {
			if e, ok := checkEvent(h, b, rows); ok {
				list = append(list, e)
			}
		}
	}
	if e, ok := gapEvent(r, rows); ok {
		list = append(list, e)
	}
	if e, ok := wholeEvent(r, rows); ok {
		list = append(list, e)
	}
	return list
}

// Updated is the row of an update that did well. key tells it from all others.
func Updated(key, box, house, release string) circlestate.Entry {
	return entry(whatUpdated, key, "box", box, "house", house, "release", release)
}

// WentBack is the row of an update after which the box went back by itself. After a pause
// it takes the release from friends again; 0: it does not.
func WentBack(key, box, house, release string, pause time.Duration) circlestate.Entry {
	e := entry(whatFellBack, key, "box", box, "house", house, "release", release)
	if pause > 0 {
		e.About["pause"] = strconv.Itoa(int(pause.Hours()))
	}
	return e
}

// Hung is the row of a box that did not answer any more and was started again. key tells
// it from all others.
func Hung(key, box, house string) circlestate.Entry {
	return entry(whatHung, key, "box", box, "house", house)
}

// KeyMended is the row of a box that found its key again. key tells it from all others.
func KeyMended(key, box, house string) circlestate.Entry {
	return entry(whatKey, key, "box", box, "house", house)
}

// Say writes a row into the diary, once however often it is said.
func (w *Watch) Say(ctx context.Context, e circlestate.Entry) error {
	id := sha256.Sum256([]byte("redhen diary " + e.What + " " + e.About["key"]))
	_, err := w.cfg.Node.Command(ctx, circlestate.Command{ID: [16]byte(id[:16]), Diary: &e})
	return err
}

// entry makes a row; key tells it from all others of its kind.
func entry(what, key string, pairs ...string) circlestate.Entry {
	e := circlestate.Entry{What: what, About: map[string]string{"key": key}}
	for i := 0; i+1 < len(pairs); i += 2 {
		e.About[pairs[i]] = pairs[i+1]
	}
	return e
}

// houseEvent tells that a house went away or came back.
func houseEvent(r Report, h House, rows []circlestate.Entry, awayAfter time.Duration) (circlestate.Entry, bool) {
	last := newest(rows, h.Name, whatAway, whatBack)
	wasAway := last != nil && last.What == whatAway
	since := h.Reached.Since
	switch isAway := h.Reached.How == Away; {
	case isAway && !wasAway && !since.IsZero() && r.Time.Sub(since) >= awayAfter:
		at := strconv.FormatInt(since.UnixMilli(), 10)
		return entry(whatAway, h.Name+" "+at, "house", h.Name, "since", at), true
	case !isAway && wasAway:
		at := last.About["since"]
		return entry(whatBack, h.Name+" "+at, "house", h.Name, "since", at), true
	}
	return circlestate.Entry{}, false
}

// wholeEvent tells that after something had happened all copies are complete again.
func wholeEvent(r Report, rows []circlestate.Entry) (circlestate.Entry, bool) {
	last := newest(rows, "", whatWhole, whatGone, whatTaken, whatStolen, whatParted, whatRetired, whatAdmitted, whatBack)
	if last == nil || last.What == whatWhole || !r.Settled() {
		return circlestate.Entry{}, false
	}
	least := len(r.Houses)
	for _, s := range r.Spaces {
		least = min(least, len(s.Houses))
	}
	return entry(whatWhole, strconv.FormatInt(last.Time, 10), "houses", strconv.Itoa(least)), true
}

// newest finds the newest row of some kinds, about a house when one is named.
func newest(rows []circlestate.Entry, house string, kinds ...string) *circlestate.Entry {
	for i := range rows {
		if slices.Contains(kinds, rows[i].What) && (house == "" || rows[i].About["house"] == house) {
			return &rows[i]
		}
	}
	return nil
}
