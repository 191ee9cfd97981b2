package revocation

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"time"

	"redhen/provision/ident"
)

// TokenLife is how long a token of a session holds at most.
const TokenLife = 30 * 24 * time.Hour

const (
	entrySize  = 8 + 4 + 8 + 4 // the fields, big-endian, and their CRC-32
	maxEntries = 2500          // fit into one value of the directory
	everyOne   = 0             // as a session: all tokens of the account that were issued before
)

// entry is one log-out.
type entry struct {
	whose
	at int64 // Unix milliseconds
}

type whose struct {
	account uint64 // a hash of its ID
	session uint32
}

func newEntry(account ident.AccountID, session uint32, at time.Time) entry {
	sum := sha256.Sum256([]byte(account))
	return entry{whose{binary.BigEndian.Uint64(sum[:]), session}, at.UnixMilli()}
}

// list is the log-outs at one box, the oldest first. None goes because of its age, so no
// clock that is wrong brings a session back.
type list []entry

// ends reports whether the list ends a token that was issued at token.at.
func (l list) ends(token entry) bool {
	return slices.ContainsFunc(l, func(e entry) bool {
		if e.whose == (whose{token.account, everyOne}) { // not all before: a box may think that it is 1970
			return token.at <= e.at && e.at-token.at <= TokenLife.Milliseconds()
		}
		return e.whose == token.whose
	})
}

// with returns a new list of both.
func (l list) with(newer list) (all list) {
	index := map[whose]int{}
	for _, e := range slices.Concat(l, newer) {
		if i, ok := index[e.whose]; ok {
			all[i].at = max(all[i].at, e.at)
		} else {
			index[e.whose] = len(all)
			all = append(all, e)
		}
	}
	for len(all) > maxEntries {
		all = all.folded()
	}
	return all
}

// folded makes room: the two oldest entries of the account that has most become one that
// ends all its tokens up to then. Those are long over, unless it logs out all day.
func (l list) folded() list {
	counts, most := map[uint64]int{}, l[0].account
	for _, e := range l {
		if counts[e.account]++; counts[e.account] > counts[most] {
			most = e.account
		}
	}
	if counts[most] < 2 {
		return l[1:]
	}
	first := slices.IndexFunc(l, func(e entry) bool { return e.whose == whose{most, everyOne} })
	single := func(e entry) bool { return e.account == most && e.session != everyOne }
	if first < 0 {
		first = slices.IndexFunc(l, single)
		l[first].session = everyOne
	}
	next := slices.IndexFunc(l, single)
	l[first].at = max(l[first].at, l[next].at)
	return slices.Delete(l, next, next+1)
}

func (l list) encode() (b []byte) {
	for _, e := range l {
		start := len(b)
		b = binary.BigEndian.AppendUint64(b, e.account)
		b = binary.BigEndian.AppendUint32(b, e.session)
		b = binary.BigEndian.AppendUint64(b, uint64(e.at))
		b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b[start:]))
	}
	return b
}

// decode returns the entries that are whole.
func decode(b []byte) list {
	l := make(list, 0, len(b)/entrySize)
	for ; len(b) >= entrySize; b = b[entrySize:] {
		if crc32.ChecksumIEEE(b[:20]) == binary.BigEndian.Uint32(b[20:]) {
			l = append(l, entry{whose{binary.BigEndian.Uint64(b), binary.BigEndian.Uint32(b[8:])}, int64(binary.BigEndian.Uint64(b[12:]))})
		}
	}
	return l
}
