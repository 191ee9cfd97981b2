package circlestate

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/raftnode/storage/kv"
)

// wedding is a Marry on its way. Unlike other commands it reads what it has written.
type wedding struct {
	*txn
	before   *roster.State
	dowry    Dowry
	supposed bool // nothing is signed, and nothing will be kept

	layer    *kv.Layer
	done     []write
	marriage Marriage
	wanted   map[string]bool          // the names that the dowry has
	came     map[ident.AccountID]bool // who was not in the circle before
}

func newWedding(t *txn, d Dowry) *wedding {
	layer, own := kv.NewLayer(t.r), *t
	own.r, own.writes = layer, nil
	w := &wedding{
		txn: &own, before: t.roster, dowry: d, layer: layer, wanted: map[string]bool{}, came: map[ident.AccountID]bool{},
		marriage: Marriage{From: d.Circle, Name: d.Name, Time: t.cmd.Time, Below: map[ident.ShardID]ident.ReplicaID{}},
	}
	for _, a := range d.Accounts {
		w.wanted[a.Name] = true
	}
	for _, s := range d.Spaces {
		w.wanted[s.Space.Name] = true
	}
	return w
}

// flush makes what was written readable.
func (w *wedding) flush() {
	for _, x := range w.writes {
		if x.value == nil {
			w.layer.Delete(x.key)
		} else {
			w.layer.Put(x.key, x.value)
		}
	}
	w.done, w.writes = append(w.done, w.writes...), nil
}

// hold takes the dowry in, with so many people at most in the circle afterwards.
func (w *wedding) hold(people int) Code {
	switch {
	case w.dowry.Circle == w.roster.Circle():
		return Exists
	case w.Level() < max(w.dowry.Level, 2):
		return TooNew
	}
	for _, step := range []func() Code{w.boxes, w.accounts, w.spaces, w.agrees} {
		if code := step(); code != Done {
			return code
		}
	}
	switch {
	case len(w.came) > 0 && w.meta.Accounts > uint64(min(people, MaxAccounts)):
		return TooManyPeople
	case w.meta.Spaces > MaxSpaces:
		return TooManySpaces
	}
	w.record()
	return Done
}

// boxes admits them. Their numbers in the circle's shard are none that either circle has given out: for a while
// some boxes still drive the shard of the circle that comes, and raft's messages do not name the circle.
func (w *wedding) boxes() Code {
	p, _ := w.Placement(ident.CircleShard)
	p.Next = max(p.Next, w.dowry.Next)
	w.putPlacement(ident.CircleShard, p)
	for _, b := range w.dowry.Boxes {
		w.flush()
		body, _ := b.Change.MarryBody() // the dowry was checked
		if code := w.admit(b.Change, body); code != Done {
			return code
		}
		if b.Settings.Reads < w.Level() {
			return TooOld
		}
		b.Settings.Updating = 0
		w.put(boxKey(body.Box), b.Settings)
		if code := w.admitReplica(body.Box); code != Done {
			return code
		}
		w.marriage.Boxes = append(w.marriage.Boxes, body.Box)
		w.noteNames(body)
	}
	w.flush()
	return Done
}

// noteNames remembers what a box and its house were called, where that was taken.
func (w *wedding) noteNames(body roster.MarryBody) {
	b, _ := w.roster.Box(body.Box)
	if h, _ := w.roster.House(b.House); b.Name != body.BoxName || h.Name != body.HouseName {
		w.marriage.Called = append(w.marriage.Called, Foreseen{Box: b.ID, Name: body.BoxName, House: body.HouseName})
	}
}

func (w *wedding) admit(c roster.Change, body roster.MarryBody) Code {
	if w.supposed {
		was, _ := w.roster.Box(body.Box)
		body.Circle, body.Inviter, body.Rev = w.roster.Circle(), w.cmd.By, was.Rev
	}
	next, err := w.roster.Suppose(body)
	switch {
	case errors.Is(err, roster.ErrFull):
		return TooManyBoxes
	case errors.Is(err, roster.ErrStolen):
		return Barred
	case w.roster.Active(body.Box):
		return Exists
	case err != nil || body.Inviter != w.cmd.By:
		return Refused
	case w.supposed:
		w.roster = next
		return Done
	}
	return w.extend(c)
}

func (w *wedding) accounts() Code {
	for _, a := range w.dowry.Accounts {
		old, known := w.Account(a.ID)
		switch {
		case a.Removed && !known:
			w.putAccount(a)
		case a.Removed: // they chose this side
		case !known || old.Removed:
			w.arrive(a, old)
		default:
			w.unite(a, old)
		}
		w.delete(sideKey(a.ID)) // nobody is left to wait for the end of their account on one side
		w.flush()
		if now, _ := w.Account(a.ID); !a.Removed && now.Name != a.Name {
			w.marriage.Logins = append(w.marriage.Logins, Login{a.ID, a.Name, now.Name})
		}
	}
	return Done
}

// arrive takes somebody in who is new, or was removed here.
func (w *wedding) arrive(a, old Account) {
	a.Name = w.freeName(a.Name, func(name string) bool { return w.has(accountNameKey(name)) || w.spaceNameTaken(name, a.Space) })
	a.Epoch, a.Passkeys = max(a.Epoch, old.Epoch), nil
	w.putAccount(a)
	w.putRaw(accountNameKey(a.Name), []byte(a.ID))
	w.meta.Accounts++
	w.came[a.ID] = true
	w.takeNextKey(a.ID)
}

func (w *wedding) takeNextKey(id ident.AccountID) {
	if k, ok := w.dowry.NextKeys[id]; ok {
		w.put(nextKeyKey(id), k)
	}
}

// unite makes one account of somebody who went on in both circles after they parted. A keeper's password is that
// of the side where their box stands; anybody else's, the one that was changed more often. Of the passwords
// of programs those hold that both sides have, and those that were made since.
func (w *wedding) unite(a, old Account) {
	_, keptHere := w.before.KeeperKey(a.ID)
	if !keptHere && (w.keeps(a.ID) || a.Epoch > old.Epoch) {
		old.Password, old.KeeperKey, old.SealedKey, old.Epoch = a.Password, a.KeeperKey, a.SealedKey, max(a.Epoch, old.Epoch)
		w.takeNextKey(a.ID)
	}
	parted := w.partedAt()
	old.Devices = slices.DeleteFunc(old.Devices, func(d Device) bool { return a.device(d.ID) < 0 && d.Created < parted })
	for _, d := range a.Devices {
		if old.device(d.ID) < 0 && d.Created >= parted && len(old.Devices) < MaxDevices {
			old.Devices = append(old.Devices, d)
		}
	}
	w.putAccount(old)
}

// partedAt is when the first of the boxes that come left this circle; zero if none was ever in it.
func (w *wedding) partedAt() (at int64) {
	for _, id := range w.marriage.Boxes {
		if b, known := w.before.Box(id); known && (at == 0 || b.Until < at) {
			at = b.Until
		}
	}
	return at
}

// freeName returns a name, or the first with a number behind it that nobody has or brings.
func (w *wedding) freeName(name string, taken func(string) bool) string {
	try := name
	for n := 2; taken(try) || try != name && w.wanted[try]; n++ {
		end := strconv.Itoa(n)
		try = strings.TrimRight(name[:min(len(name), maxLogin-len(end))], ".-_") + end
	}
	return try
}

// agrees sees to it that the records fit together, whatever the dowry said.
func (w *wedding) agrees() Code {
	for _, id := range w.marriage.Boxes {
		b, _ := w.roster.Box(id)
		if a, ok := w.standing(b.Keeper); !ok || !a.KeeperKey.Equal(b.KeeperKey) {
			return Refused
		}
	}
	for id := range w.came {
		a, _ := w.Account(id)
		if s, ok := w.Space(a.Space); a.Space != 0 && (!ok || s.Owner != id || s.Name != a.Name || s.level() > 1) {
			return Invalid // Invariant: nobody's own files come to lie where others look.
		}
	}
	return Done
}

// record notes the marriage, with those that the other circle remembered: a box of one of them may
// not have followed yet, and people still type their old names.
func (w *wedding) record() {
	(&DropSealed{Name: dowryName(w.dowry.Circle)}).apply(w.txn)
	for _, id := range w.marriage.Boxes {
		w.flush()
		if list := w.dowry.Logouts[id]; len(list) > 0 && len(list) <= MaxSealedValue {
			(&PutSealed{Name: logouts + "/" + string(id), Value: list}).apply(w.txn) // without room, the box says it again
		}
	}
	known := w.Marriages()
	n := uint64(len(known))
	brought := slices.Clone(w.dowry.Marriages)
	for i := range brought { // the numbers of a twin are those of this circle
		brought[i].Below = maps.Clone(brought[i].Below)
		maps.DeleteFunc(brought[i].Below, func(id ident.ShardID, _ ident.ReplicaID) bool { return w.marriage.Below[id] != 0 })
	}
	for _, m := range append(brought, w.marriage) {
		if m.From != w.marriage.From && slices.ContainsFunc(known, func(k Marriage) bool { return k.From == m.From && k.Time == m.Time }) {
			continue
		}
		m.Twins = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Twins, w.marriage.Twins))))
		w.put(numberKey(tableMarriages, n), m)
		n++
	}
	for _, l := range w.marriage.Logins {
		w.note(Entry{What: "login-changed", About: map[string]string{"account": string(l.Account), "was": l.Was, "name": l.Now}})
	}
	w.note(Entry{What: "circles-joined", About: map[string]string{"was": w.dowry.Name, "name": w.roster.Name()}})
	w.flush()
}
