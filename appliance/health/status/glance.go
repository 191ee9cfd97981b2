package status

import (
	"context"
	"reflect"
	"slices"
	"time"

	"redhen/appliance/i18n"
	"redhen/raftnode"
)

// answersHold is for how long those who look by themselves, again and again, do not ask other boxes while nothing happens.
const answersHold = 5 * time.Minute

// answers is what the boxes said when they were asked last, this one first.
type answers struct {
	at    time.Time
	boxes []raftnode.Status
}

// Glance is Report for what looks all day, such as a light. While all is at rest, what only another box knows may be minutes old.
func (w *Watch) Glance(ctx context.Context) (Report, error) {
	f, err := w.facts(ctx, answersHold)
	if err != nil {
		return Report{}, err
	}
	f.Words = i18n.In(ctx)
	return Build(f), nil
}

// boxes returns what the boxes know of themselves. The others are not asked where they were at rest less than so long ago,
// and this box has seen nothing happen since.
func (w *Watch) boxes(ctx context.Context, holds time.Duration) (list []raftnode.Status, asked bool, err error) {
	now := w.cfg.Now()
	if last := w.answers.Load(); last != nil && w.cfg.Own != nil && now.Sub(last.at).Abs() < holds && atRest(last.boxes) {
		own, err := w.cfg.Own(ctx)
		if err == nil && reflect.DeepEqual(happened(own), happened(last.boxes[0])) {
			return last.with(own), false, nil
		}
	}
	if list, err = w.cfg.Node.CircleStatus(ctx); err == nil {
		w.answers.Store(&answers{now, list})
	}
	return list, true, err
}

// with returns the answers with a later one of this box. The clocks of the others have gone on as far as its own.
func (a *answers) with(own raftnode.Status) []raftnode.Status {
	list := []raftnode.Status{own}
	for _, st := range a.boxes[1:] {
		st.Time += own.Time - a.boxes[0].Time
		list = append(list, st)
	}
	return list
}

// atRest reports whether all boxes in reach have answered, and none has anything to do.
func atRest(boxes []raftnode.Status) bool {
	if len(boxes) == 0 {
		return false
	}
	inReach := slices.DeleteFunc(slices.Clone(boxes[0].Boxes), func(b raftnode.BoxStatus) bool { return !b.Alive })
	return len(boxes) == 1+len(inReach) && !slices.ContainsFunc(boxes, func(st raftnode.Status) bool {
		return slices.ContainsFunc(st.Shards, restless)
	})
}

func restless(sh raftnode.ShardStatus) bool {
	return sh.Owes || sh.Pending > 0 || sh.Leader == "" || sh.Failed != "" || sh.Trouble != "" || sh.Card.Behind || sh.Card.Branch ||
		sh.Leads && slices.ContainsFunc(sh.Members, func(m raftnode.MemberStatus) bool { return m.Alive && !m.Complete() })
}

// happened leaves out of a status what changes by itself.
func happened(st raftnode.Status) raftnode.Status {
	out := raftnode.Status{Boxes: slices.Clone(st.Boxes), Shards: slices.Clone(st.Shards)}
	for i := range out.Boxes {
		out.Boxes[i].Last, out.Boxes[i].RTT = 0, 0
	}
	for i := range out.Shards {
		out.Shards[i].Asleep = false
	}
	return out
}
