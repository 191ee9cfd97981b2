package alert

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/health/mail"
	"redhen/appliance/health/status"
	"redhen/appliance/i18n"
	"redhen/provision/atomicfile"
	"redhen/provision/ident"
)

// Bounds of what is noted.
const (
	maxMatters = 40
	maxWhat    = 250     // letters
	maxNote    = 1 << 20 // bytes
	overShown  = 3 * 24 * time.Hour
)

// told is what one person has been told, and not heard the end of.
type told struct {
	Matters []matter `json:"matters,omitempty"`
	// Over is what ended last, for their apps.
	Over *matter `json:"over,omitempty"`
	// Trouble is why no mail has reached them for an hour.
	Trouble mail.Trouble `json:"trouble,omitempty"`
}

// matter is an alarm that was told. Times are Unix milliseconds.
type matter struct {
	Key    string `json:"key"`
	Family string `json:"family"`
	What   string `json:"what"`
	Told   int64  `json:"told"`
	Ended  int64  `json:"ended,omitempty"`
	Own    bool   `json:"own,omitempty"`
}

func (t told) has(key string) bool {
	return slices.ContainsFunc(t.Matters, func(m matter) bool { return m.Key == key })
}

func (t told) knows(family string) bool {
	return slices.ContainsFunc(t.Matters, func(m matter) bool { return m.Family == family })
}

// with adds those that it lacks.
func (t told) with(more []matter) told {
	t.Matters = slices.Clone(t.Matters)
	for _, m := range more {
		if what := []rune(m.What); len(what) > maxWhat {
			m.What = string(what[:maxWhat]) + "…"
		}
		if !t.has(m.Key) {
			t.Matters = append(t.Matters, m)
		}
	}
	return t
}

// ownNote is what this box has told its keeper by itself.
type ownNote struct {
	Keeper ident.AccountID `json:"keeper"`
	told
}

// readOwn begins with nothing where the file cannot be read: at worst, something is told twice.
func readOwn(file string) (n ownNote) {
	if b, err := atomicfile.Kept(file, maxNote); err != nil || json.Unmarshal(b, &n) != nil {
		return ownNote{}
	}
	return n
}

func (a *Alarm) toldHere(who ident.AccountID) told {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.own.Keeper != who {
		return told{}
	}
	return a.own.told
}

// noteHere remembers it also where the disk takes nothing, which may be the matter.
func (a *Alarm) noteHere(who ident.AccountID, t told) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.own = ownNote{who, t}
	b, err := json.Marshal(a.own)
	if err != nil {
		return err
	}
	return atomicfile.Keep(a.cfg.File, b)
}

func toldName(who ident.AccountID) string { return vault.Of(who, "told") }

// get reads a value of the vault; it leaves v as it is when there is none.
func (a *Alarm) get(name string, v any) error {
	b, err := a.cfg.Vault.Get(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(b, v)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	return nil
}

func (a *Alarm) put(ctx context.Context, name string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return a.cfg.Vault.Put(ctx, name, b)
}

// Notices are for a person's apps, beside the faults that are there: that something is over.
func (a *Alarm) Notices(who ident.AccountID, in *i18n.Words) (list []status.Notice) {
	var shared told
	_ = a.get(toldName(who), &shared) // then there is nothing to add
	now := a.cfg.Now()
	for _, t := range []told{shared, a.toldHere(who)} {
		if m := t.Over; m != nil && !t.knows(m.Family) && now.Sub(time.UnixMilli(m.Ended)).Abs() < overShown {
			list = append(list, status.Notice{
				Key: fmt.Sprint("over ", m.Key, m.Told), Head: in.Say("alarm.over"), Text: a.wasSaid(in, *m), Path: status.FaultsPath, Since: time.UnixMilli(m.Ended),
			})
		}
	}
	return list
}
