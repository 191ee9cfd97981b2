package revocation

import (
	"crypto/sha256"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"time"

	"redhen/provision/ident"
)

// MaxTokenLifetime is how long a token of a session holds at most.
const MaxTokenLifetime = 30 * 24 * time.Hour

const (
	encodedEntrySize = 8 + 4 + 8 + 4 // the fields, big-endian, and their CRC-32
	maxEntries       = 2500          // fit into one value of the directory
	allSessions      = 0             // as a session: all tokens of the account that were issued before
)

// logoutEntry is one log-out.
type logoutEntry struct {
	sessionKey
	unixMillis int64 // Unix milliseconds
}

type sessionKey struct {
	accountHash uint64 // a hash of its ID
	sessionID   uint32
}

func newLogoutEntry(account ident.AccountID, session uint32, at time.Time) logoutEntry {
	sum := sha256.Sum256([]byte(account))
	return logoutEntry{sessionKey{binary.BigEndian.Uint64(sum[:]), session}, at.UnixMilli()}
}

// logoutList is the log-outs at one box, the oldest first. None goes because of its age, so no
// clock that is wrong brings a session back.
type logoutList []logoutEntry

// revokes reports whether the list ends a token that was issued at token.at.
func (l logoutList) revokes(token logoutEntry) bool {
	return slices.ContainsFunc(l, func(e logoutEntry) bool {
		if e.sessionKey == (sessionKey{token.accountHash, allSessions}) { // not all before: a box may think that it is 1970
			return token.unixMillis <= e.unixMillis && e.unixMillis-token.unixMillis <= MaxTokenLifetime.Milliseconds()
		}
		return e.sessionKey == token.sessionKey
	})
}

// merge returns a new list of both.
func (l logoutList) merge(newer logoutList) (all logoutList) {
	index := map[sessionKey]int{}
	for _, e := range slices.Concat(l, newer) {
		if i, ok := index[e.sessionKey]; ok {
			all[i].unixMillis = max(all[i].unixMillis, e.unixMillis)
		} else {
			index[e.sessionKey] = len(all)
			all = append(all, e)
		}
	}
	for len(all) > maxEntries {
		all = all.compact()
	}
	return all
}

// compact makes room: the two oldest entries of the account that has most become one that
// ends all its tokens up to then. Those are long over, unless it logs out all day.
func (l logoutList) compact() logoutList {
	counts, topAccount := map[uint64]int{}, l[0].accountHash
	for _, e := range l {
		if counts[e.accountHash]++; counts[e.accountHash] > counts[topAccount] {
			topAccount = e.accountHash
		}
	}
	if counts[topAccount] < 2 {
		return l[1:]
	}
	first := slices.IndexFunc(l, func(e logoutEntry) bool { return e.sessionKey == sessionKey{topAccount, allSessions} })
	isSingleSession := func(e logoutEntry) bool { return e.accountHash == topAccount && e.sessionID != allSessions }
	if first < 0 {
		first = slices.IndexFunc(l, isSingleSession)
		l[first].sessionID = allSessions
	}
	next := slices.IndexFunc(l, isSingleSession)
	l[first].unixMillis = max(l[first].unixMillis, l[next].unixMillis)
	return slices.Delete(l, next, next+1)
}

func (l logoutList) encode() (b []byte) {
	for _, e := range l {
		start := len(b)
		b = binary.BigEndian.AppendUint64(b, e.accountHash)
		b = binary.BigEndian.AppendUint32(b, e.sessionID)
		b = binary.BigEndian.AppendUint64(b, uint64(e.unixMillis))
		b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b[start:]))
	}
	return b
}

// decodeLogoutList returns the entries that are whole.
func decodeLogoutList(b []byte) logoutList {
	l := make(logoutList, 0, len(b)/encodedEntrySize)
	for ; len(b) >= encodedEntrySize; b = b[encodedEntrySize:] {
		if crc32.ChecksumIEEE(b[:20]) == binary.BigEndian.Uint32(b[20:]) {
			l = append(l, logoutEntry{sessionKey{binary.BigEndian.Uint64(b), binary.BigEndian.Uint32(b[8:])}, int64(binary.BigEndian.Uint64(b[12:]))})
		}
	}
	return l
}
