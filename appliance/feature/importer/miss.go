package importer

import (
	"context"
	"errors"
	"io/fs"

	"redhen/appliance/feature/importer/sourcefs"
	"redhen/appliance/files/space"
)

// miss notes what is not brought in. It returns an error where that is not the file's fault.
func (p *Plan) miss(cfg Config, name string, why error) error {
	if errors.Is(why, context.Canceled) {
		return why
	}
	key, left := reason(why)
	count, names := &p.Unread, &p.UnreadNames
	if left {
		count, names = &p.Left, &p.LeftNames
	} else if !cfg.There() {
		return ErrGone
	}
	if *count++; len(*names) < MaxNamed {
		*names = append(*names, Miss{name, key})
	}
	return nil
}

// reason returns the key of the words for an error, and whether the file is left on purpose.
func reason(err error) (key string, left bool) {
	for _, r := range []struct {
		err  error
		key  string
		left bool
	}{
		{errNoPhoto, "bring.why.no-photo", true},
		{errRemoved, "bring.why.removed", true},
		{sourcefs.ErrLink, "bring.why.link", true},
		{sourcefs.ErrPrograms, "bring.why.programs", true},
		{errEmpty, "bring.why.empty", false},
		{sourcefs.ErrArchive, "bring.why.archive", false},
		{sourcefs.ErrBroken, "bring.why.broken", false},
		{sourcefs.ErrNested, "bring.why.nested", false},
		{sourcefs.ErrLocked, "bring.why.locked", false},
		{sourcefs.ErrMethod, "bring.why.method", false},
		{sourcefs.ErrCrowded, "bring.why.crowded", false},
		{sourcefs.ErrChanged, "bring.why.changed", false},
		{sourcefs.ErrDeep, "bring.why.deep", false},
		{fs.ErrPermission, "bring.why.forbidden", false},
		{fs.ErrNotExist, "bring.why.missing", false},
		{space.ErrNotFound, "bring.why.missing", false},
		{space.ErrOwed, "bring.why.away", false},
	} {
		if errors.Is(err, r.err) {
			return r.key, r.left
		}
	}
	return "bring.why.disk", false
}
