package webxdc

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"encoding/binary"
	"encoding/json"
	"io"
	"strings"
	"unicode/utf8"

	"redhen/appliance/feature/sitehost/site"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// Each webxdc update is stored as a file X/ADDRESS-ID.json in updatesDir. ADDRESS is the author's
// pseudonym, and X is the first character of the update's ID. The digests of these 32 small folders
// show which of them contain something new, so a box does not have to list all files again after a
// change.
const (
	updatesDir = site.DataDir + "/updates"
	// resetMarkerFile gets a new modification time whenever the site's editors remove updates.
	resetMarkerFile = site.DataDir + "/begun.json"
	updateFileExt   = ".json"
)

// updateRecord is the content of the file of one update.
type updateRecord struct {
	// AuthorName is the author's display name at the time. The site's editors can see it, but apps
	// cannot.
	AuthorName string `json:"name"`
	// Update is the value that the app passed to sendUpdate.
	Update json.RawMessage `json:"update"`
}

// VisitorAddress is the pseudonym by which apps know a visitor, webxdc's selfAddr. It is the same at all
// houses and different at every site.
type VisitorAddress string

// The first character of a VisitorAddress distinguishes users of the circle from anonymous
// visitors.
const (
	userAddressPrefix      = "c"
	anonymousAddressPrefix = "s"
)

// userAddress returns the pseudonym by which the webxdc app at the site s knows a user of the
// circle.
func userAddress(s site.Site, who ident.AccountID) VisitorAddress {
	return VisitorAddress(userAddressPrefix + shortHash("person", s.ID.String(), string(who)))
}

// anonymousAddress returns the pseudonym by which the webxdc app at the site s knows an anonymous
// visitor. It is derived from a secret that the visitor's browser stores.
func anonymousAddress(s site.Site, secret string) VisitorAddress {
	return VisitorAddress(anonymousAddressPrefix + shortHash("stranger", s.ID.String(), secret))
}

// IsAnonymous reports whether the address belongs to a visitor who has not authenticated as a user
// of the circle.
func (a VisitorAddress) IsAnonymous() bool {
	return strings.HasPrefix(string(a), anonymousAddressPrefix)
}

const (
	hashAlphabet = "abcdefghijklmnopqrstuvwxyz234567"
	hashLength   = 16
)

// shortHash returns the SHA-256 hash of parts as hashLength base32 characters.
func shortHash(parts ...string) string {
	h := sha256.New()
	for _, p := range parts {
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(p))))
		io.WriteString(h, p)
	}
	return strings.ToLower(base32.StdEncoding.EncodeToString(h.Sum(nil)[:hashLength*5/8]))
}

// updateKey identifies an update. The id is derived from what the browser sent, so the same update
// has the same key at every house.
type updateKey struct {
	author VisitorAddress
	id     string
}

func (k updateKey) bucketDir() string { return updatesDir + "/" + k.id[:1] }

func (k updateKey) path() string {
	return k.bucketDir() + "/" + string(k.author) + "-" + k.id + updateFileExt
}

// parseUpdateKey returns the key of an update's file. It returns false for any other file that the
// site's editors may have put in the folder.
func parseUpdateKey(file space.Info) (updateKey, bool) {
	author, id, _ := strings.Cut(strings.TrimSuffix(file.Name, updateFileExt), "-")
	k := updateKey{VisitorAddress(author), id}
	ok := !file.IsDir && len(author) == 1+hashLength && len(id) == hashLength && strings.Trim(author+id, hashAlphabet) == ""
	return k, ok && k.path() == file.Path
}

// readRecord reads the file of an update. It returns a record with a nil Update if the file has
// invalid content.
func readRecord(ctx context.Context, files *space.FS, k updateKey) (rec updateRecord, err error) {
	f, err := files.Open(ctx, k.path())
	if err != nil {
		return rec, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, 2*maxUpdateBytes))
	if err != nil {
		return rec, err
	}
	if json.Unmarshal(b, &rec) != nil || !isValidUpdate(rec.Update) {
		return updateRecord{}, nil
	}
	return rec, nil
}

// isValidUpdate reports whether raw is a JSON object with a "payload" member.
func isValidUpdate(raw json.RawMessage) bool {
	var fields map[string]json.RawMessage
	return utf8.Valid(raw) && json.Unmarshal(raw, &fields) == nil && fields["payload"] != nil
}
