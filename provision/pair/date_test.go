package pair

import (
	"context"
	"testing"
	"time"

	"redhen/provision/p2p/p2ptest"
)

const year = 365 * 24 * time.Hour

func TestTicketsKeepTheirAgeWhenTheClockIsSet(t *testing.T) {
	for _, wrong := range []time.Duration{-29 * year, -time.Hour, 14 * year} {
		inBubble(t, func(t *testing.T, n *p2ptest.Net) {
			w, m := found(t, n.Spot())
			go m.desk.Run(t.Context())
			w.ahead.Store(int64(wrong))
			short, long := issue(t, m.desk, Terms{TTL: time.Second}), issue(t, m.desk, Terms{Waived: true})
			w.ahead.Store(0)
			time.Sleep(2 * dateEvery)
			m.Stop()
			w.start(m)
			j := newJoiner(t, n.Spot(), 2, "Mill")
			refusedWith(t, m, j, short, Expired)
			ctx, end := context.WithTimeout(t.Context(), time.Minute)
			defer end()
			j.settle(t, w, <-j.join(ctx, long))
		})
	}
}

func TestAGiftOutlivesAStartYearsAhead(t *testing.T) {
	inBubble(t, func(t *testing.T, n *p2ptest.Net) {
		w, m := found(t, n.Spot())
		gift := issue(t, m.desk, Terms{TTL: GiftTTL, Waived: true, Gift: "Mill"})
		m.Stop()
		w.ahead.Store(int64(14 * year))
		go w.start(m).desk.Run(t.Context())
		issue(t, m.desk, Terms{}) // old tickets are forgotten
		w.ahead.Store(0)
		time.Sleep(time.Hour)
		j := newJoiner(t, n.Spot(), 2, "Mill")
		ctx, end := context.WithTimeout(t.Context(), time.Minute)
		defer end()
		j.settle(t, w, <-j.join(ctx, gift))
	})
}

func TestATicketThatWasUsedYearsAheadOpensNoDoor(t *testing.T) {
	b, then := openBook("", nil), time.Now().Add(14*year)
	b.put(stored{State: UsedUp, Ended: then.UnixMilli()}, then)
	if until := b.door(time.Now()); !until.IsZero() {
		t.Errorf("open until %v", until)
	}
}
