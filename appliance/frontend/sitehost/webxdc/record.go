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

	"redhen/appliance/feature/site"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// What is stored. An update is folder/X/ADDRESS-ID.json, where X is the first letter of its ID: the digests of
// 32 small folders tell where something is new, and no box lists all names again.
const (
	updatesDir = site.DataDir + "/updates"
	// resetMarkerFile changes its time whenever makers take updates away.
	resetMarkerFile = site.DataDir + "/begun.json"
	updateFileExt   = ".json"
)

// updateRecord is what stands in the file of an update.
type updateRecord struct {
	// Name is what its writer was called; makers see it, apps do not.
	Name string `json:"name"`
	// Update is what the app gave to sendUpdate.
	Update json.RawMessage `json:"update"`
}

// Address is a visitor as apps know them, webxdc's selfAddr: the same at all houses, another at every site.
type Address string

// The first letter of an Address.
const (
	userAddressPrefix      = "c"
	anonymousAddressPrefix = "s"
)

func userAddress(s site.Site, who ident.AccountID) Address {
	return Address(userAddressPrefix + shortHash("person", s.ID.String(), string(who)))
}

// anonymousAddress is whoever knows a secret, which their browser keeps.
func anonymousAddress(s site.Site, secret string) Address {
	return Address(anonymousAddressPrefix + shortHash("stranger", s.ID.String(), secret))
}

// IsAnonymous reports whether it is somebody who has not shown that they are of the circle.
func (a Address) IsAnonymous() bool { return strings.HasPrefix(string(a), anonymousAddressPrefix) }

const (
	hashAlphabet = "abcdefghijklmnopqrstuvwxyz234567"
	hashLength   = 16
)

// shortHash returns hashLength letters that stand for its parts.
func shortHash(parts ...string) string {
	h := sha256.New()
	for _, p := range parts {
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(p))))
		io.WriteString(h, p)
	}
	return strings.ToLower(base32.StdEncoding.EncodeToString(h.Sum(nil)[:hashLength*5/8]))
}

// A key names an update. Its id follows from what was sent, so the same update has the same key at every house.
type updateKey struct {
	author Address
	id     string
}

func (k updateKey) bucketDir() string { return updatesDir + "/" + k.id[:1] }

func (k updateKey) path() string {
	return k.bucketDir() + "/" + string(k.author) + "-" + k.id + updateFileExt
}

// parseUpdateKey is false for whatever else makers may have put there.
func parseUpdateKey(file space.Info) (updateKey, bool) {
	author, id, _ := strings.Cut(strings.TrimSuffix(file.Name, updateFileExt), "-")
	k := updateKey{Address(author), id}
	ok := !file.IsDir && len(author) == 1+hashLength && len(id) == hashLength && strings.Trim(author+id, hashAlphabet) == ""
	return k, ok && k.path() == file.Path
}

// readRecord returns a record; one without an Update when the file has something else.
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

// isValidUpdate reports whether JSON is an object with a payload.
func isValidUpdate(raw json.RawMessage) bool {
	var fields map[string]json.RawMessage
	return utf8.Valid(raw) && json.Unmarshal(raw, &fields) == nil && fields["payload"] != nil
}
