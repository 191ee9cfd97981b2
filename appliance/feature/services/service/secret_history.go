package service

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"redhen/appliance/files/space"
	"redhen/raftnode/fsm/circlestate"
)

// The label of a snapshot names the vault entry with which the program ran, and an entry never changes.
// Keeping the replaced entries therefore keeps the secrets of every snapshot.

const (
	// secretHistoryMinFormatLevel is the level from which replaced entries stay. An older box deletes them
	// with any change of their program, and counts them against the limits of all other programs.
	secretHistoryMinFormatLevel = 6
	// unnamedSecretsLifetime is how long an entry stays although neither a record nor a snapshot names it.
	// A snapshot that names it may be on its way, or a merge may be about to bring both.
	unnamedSecretsLifetime = 24 * time.Hour
	// maxCommitTime is more than the time between storing an entry and committing the record that names it.
	maxCommitTime = 5 * time.Minute
)

// EarlierSecrets compares the secrets of a snapshot with those that a program has now.
type EarlierSecrets struct {
	// Changed names the secrets that had another value, or that the program no longer has. Lost names those
	// whose value of that time is not stored. Both are sorted.
	Changed, Lost []string

	values map[string]string
}

// Values returns the stored values for [Registry.SetProgram]. They include no client secret of that time.
func (e EarlierSecrets) Values() map[string]string { return maps.Clone(e.values) }

// Without returns e without the secrets that p has.
func (e EarlierSecrets) Without(p circlestate.Program) EarlierSecrets {
	keys := secretKeys(p)
	isInProgram := func(key string) bool { return slices.Contains(keys, key) }
	rest := EarlierSecrets{
		Changed: slices.DeleteFunc(slices.Clone(e.Changed), isInProgram),
		Lost:    slices.DeleteFunc(slices.Clone(e.Lost), isInProgram),
		values:  e.Values(),
	}
	maps.DeleteFunc(rest.values, func(key, _ string) bool { return isInProgram(key) })
	return rest
}

// EarlierSecrets returns the secrets with which a hosted service ran under the settings saved.
func (r Registry) EarlierSecrets(s Service, saved circlestate.Program) (EarlierSecrets, error) {
	then, err := r.readSecrets(s.ID, &saved)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return EarlierSecrets{}, err
	}
	now, err := r.readSecrets(s.ID, s.Program)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return EarlierSecrets{}, err
	}
	e := EarlierSecrets{values: map[string]string{}}
	presentKeys := secretKeys(*s.Program)
	for _, key := range slices.Sorted(slices.Values(secretKeys(saved))) {
		old, isStored := then.Variables[key]
		if !isStored {
			e.Lost = append(e.Lost, key)
			continue
		}
		value := old.Value
		if then.ClientSecret != "" && now.ClientSecret != "" { // a manager may have pasted it into a variable
			value = strings.ReplaceAll(value, then.ClientSecret, now.ClientSecret)
		}
		if latest, has := now.Variables[key]; has && latest.Value != value && !r.keepsSecretHistory() {
			e.Lost = append(e.Lost, key) // going back would lose the latest value
			continue
		}
		e.values[key] = value
		if value != now.Variables[key].Value || !slices.Contains(presentKeys, key) {
			e.Changed = append(e.Changed, key)
		}
	}
	return e, nil
}

func (r Registry) keepsSecretHistory() bool {
	return r.sites.CheckFormatLevel(secretHistoryMinFormatLevel) == nil
}

// HasSecrets reports whether the circle has a hosted service, without decoding any space.
func (r Registry) HasSecrets() bool {
	names, _ := r.vault.Names(secretsPrefix) // without a circle, there is none
	return len(names) > 0
}

// PruneSecrets deletes the replaced secrets of a service, except for the entries whose IDs are in keep.
func (r Registry) PruneSecrets(ctx context.Context, s Service, keep []string) error {
	entries, err := r.listSecrets()
	if err != nil {
		return err
	}
	for _, e := range entries {
		if e.isCurrent || path.Dir(e.name) != circlestate.ProgramSecretsDir(s.ID) {
			continue
		}
		if slices.Contains(keep, path.Base(e.name)) || time.Since(e.writtenAt) < unnamedSecretsLifetime {
			continue
		}
		if err := r.vault.Delete(ctx, e.name); err != nil {
			return err
		}
	}
	return nil
}

// secretsEntry describes one vault entry of a hosted service.
type secretsEntry struct {
	name      string
	size      int64
	writtenAt time.Time
	isCurrent bool // the record of its service names it
}

func secretsEntryName(sp circlestate.Space) string {
	return circlestate.ProgramSecretsDir(sp.ID) + "/" + cmp.Or(sp.Program(), &circlestate.Program{}).SecretsID
}

// listSecrets returns the entries of all services, the oldest first.
func (r Registry) listSecrets() (entries []secretsEntry, _ error) {
	names, err := r.vault.Names(secretsPrefix)
	if err != nil {
		return nil, err
	}
	isCurrent := map[string]bool{}
	err = r.sites.CircleState.ViewCircleState(func(v circlestate.View) error {
		for _, sp := range v.Spaces() {
			isCurrent[secretsEntryName(sp)] = true
		}
		return v.Err()
	})
	for _, name := range names {
		if at, size, err := r.vault.Stat(name); err == nil { // or else it has just been deleted
			entries = append(entries, secretsEntry{name: name, size: size, writtenAt: at, isCurrent: isCurrent[name]})
		}
	}
	slices.SortStableFunc(entries, func(a, b secretsEntry) int { return a.writtenAt.Compare(b.writtenAt) })
	return entries, err
}

// planRoom returns the replaced entries that must go when sp gets a new entry of the given size. It fails
// only if the current secrets alone would exceed the limits, so history never blocks a change.
func (r Registry) planRoom(sp circlestate.Space, size int64) (excess []string, _ error) {
	entries, err := r.listSecrets()
	if err != nil {
		return nil, err
	}
	var replaced []secretsEntry
	var own []string
	freeBytes := MaxTotalSecretsSize - size
	freeEntries := maxSecretsEntries - 1
	for _, e := range entries {
		isOwn := path.Dir(e.name) == circlestate.ProgramSecretsDir(sp.ID)
		switch {
		case isOwn:
			own = append(own, e.name)
			replaced = append(replaced, e)
		case e.isCurrent:
			freeBytes -= e.size
			freeEntries--
		case time.Since(e.writtenAt).Abs() > maxCommitTime: // a younger one may be about to become current
			replaced = append(replaced, e)
		}
	}
	if freeBytes < 0 || freeEntries < 0 {
		return nil, &space.CodedError{Cause: space.ErrLimitExceeded, Code: "hosted-vault-full"}
	}
	if !r.keepsSecretHistory() {
		return own, nil
	}
	return chooseExcess(replaced, freeBytes, freeEntries), nil
}

// chooseExcess returns the entries to delete so that the rest fit the limits. It takes the oldest entry of
// the service that has the most, so that one service's frequent changes spare the history of the others.
func chooseExcess(oldestFirst []secretsEntry, maxBytes int64, maxEntries int) (excess []string) {
	for {
		var totalBytes int64
		for _, e := range oldestFirst {
			totalBytes += e.size
		}
		if totalBytes <= maxBytes && len(oldestFirst) <= maxEntries {
			return excess
		}
		shares := map[string]int64{}
		for _, e := range oldestFirst {
			if totalBytes > maxBytes {
				shares[path.Dir(e.name)] += e.size
			} else {
				shares[path.Dir(e.name)]++
			}
		}
		largest := slices.Max(slices.Collect(maps.Values(shares)))
		i := slices.IndexFunc(oldestFirst, func(e secretsEntry) bool { return shares[path.Dir(e.name)] == largest })
		excess = append(excess, oldestFirst[i].name)
		oldestFirst = slices.Concat(oldestFirst[:i], oldestFirst[i+1:])
	}
}
