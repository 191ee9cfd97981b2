package organizer

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"strconv"
	"strings"

	"redhen/appliance/files/space"
)

// syncPoint is the part of a sync token from which any box can reconstruct the listing for which
// the token was issued. The two times suggest which files and versions belonged to the listing, and
// the two checksums verify that suggestion. A wrong clock can therefore cause a full sync, but not
// a missed change.
//
// The fields are exported for package encoding/binary.
type syncPoint struct {
	// FolderID is a hash of the folder's node ID, which changes if the collection is recreated.
	FolderID uint64
	// LastCreated and LastModified are the latest times among the items, in Unix milliseconds.
	LastCreated, LastModified int64
	// NameSum and VersionSum are the sums of the hashes of the items' names and versions.
	NameSum, VersionSum uint64
	// LastTrashed is a hash of the newest entry in the trash of the space, or 0 if it was empty.
	LastTrashed uint64
}

// add includes an item in the times and checksums.
func (p *syncPoint) add(item space.Info) {
	p.LastCreated = max(p.LastCreated, item.CreatedAt.UnixMilli())
	p.LastModified = max(p.LastModified, item.ModTime.UnixMilli())
	p.NameSum += hashString(item.Name)
	p.VersionSum += hashVersion(item)
}

// include adds the items of another point.
func (p *syncPoint) include(other syncPoint) {
	p.LastCreated = max(p.LastCreated, other.LastCreated)
	p.LastModified = max(p.LastModified, other.LastModified)
	p.NameSum += other.NameSum
	p.VersionSum += other.VersionSum
}

// predatesFile reports whether a file was created after all items of the listing.
func (p syncPoint) predatesFile(file space.Info) bool {
	return file.CreatedAt.UnixMilli() > p.LastCreated
}

// predatesVersion reports whether a version was written after all items of the listing.
func (p syncPoint) predatesVersion(version space.Info) bool {
	return version.ModTime.UnixMilli() > p.LastModified
}

func formatSyncToken(ctag string, p syncPoint) string {
	b, _ := binary.Append(nil, binary.BigEndian, p) // a struct of integers always encodes
	return ctag + "." + base64.RawURLEncoding.EncodeToString(b)
}

// parseSyncToken splits a token into its parts. The syncPoint is zero if the token has no valid
// one. Earlier versions of redhen issued tokens that consist of only the ctag.
func parseSyncToken(token string) (ctag string, p syncPoint) {
	ctag, encoded, _ := strings.Cut(token, ".")
	b, errText := base64.RawURLEncoding.DecodeString(encoded)
	if n, err := binary.Decode(b, binary.BigEndian, &p); errText != nil || err != nil || n != len(b) {
		return ctag, syncPoint{}
	}
	return ctag, p
}

// hashString uses SHA-256, because sums of simpler hashes collide for similar names.
func hashString(s string) uint64 {
	sum := sha256.Sum256([]byte(s))
	return binary.BigEndian.Uint64(sum[:])
}

func hashVersion(version space.Info) uint64 {
	return hashString(version.Name + "/" + version.VersionID.String())
}

func hashTrashItem(t space.TrashItem) uint64 {
	return hashString(t.NodeID.String() + strconv.FormatInt(t.DeletedAt.UnixMilli(), 10))
}
