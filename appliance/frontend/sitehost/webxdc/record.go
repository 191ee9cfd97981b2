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
	folder = site.Data + "/updates"
	// begunFile changes its time whenever makers take updates away.
	begunFile = site.Data + "/begun.json"
	ending    = ".json"
)

// record is what stands in the file of an update.
type record struct {
	// Name is what its writer was called; makers see it, apps do not.
	Name string `json:"name"`
	// Update is what the app gave to sendUpdate.
	Update json.RawMessage `json:"update"`
}

// Address is a visitor as apps know them, webxdc's selfAddr: the same at all houses, another at every site.
type Address string

// The first letter of an Address.
const (
	ofCircle   = "c"
	ofStranger = "s"
)

func personAt(s site.Site, who ident.AccountID) Address {
	return Address(ofCircle + hash("person", s.ID.String(), string(who)))
}

// strangerAt is whoever knows a secret, which their browser keeps.
func strangerAt(s site.Site, secret string) Address {
	return Address(ofStranger + hash("stranger", s.ID.String(), secret))
}

// Stranger reports whether it is somebody who has not shown that they are of the circle.
func (a Address) Stranger() bool { return strings.HasPrefix(string(a), ofStranger) }

const (
	hashLetters = "abcdefghijklmnopqrstuvwxyz234567"
	hashLength  = 16
)

// hash returns hashLength letters that stand for its parts.
func hash(parts ...string) string {
	h := sha256.New()
	for _, p := range parts {
		h.Write(binary.BigEndian.AppendUint64(nil, uint64(len(p))))
		io.WriteString(h, p)
	}
	return strings.ToLower(base32.StdEncoding.EncodeToString(h.Sum(nil)[:hashLength*5/8]))
}

// A key names an update. Its id follows from what was sent, so the same update has the same key at every house.
type key struct {
	by Address
	id string
}

func (k key) folder() string { return folder + "/" + k.id[:1] }

func (k key) path() string { return k.folder() + "/" + string(k.by) + "-" + k.id + ending }

// keyOf is false for whatever else makers may have put there.
func keyOf(file space.Info) (key, bool) {
	by, id, _ := strings.Cut(strings.TrimSuffix(file.Name, ending), "-")
	k := key{Address(by), id}
	ok := !file.Dir && len(by) == 1+hashLength && len(id) == hashLength && strings.Trim(by+id, hashLetters) == ""
	return k, ok && k.path() == file.Path
}

// read returns a record; one without an Update when the file has something else.
func read(ctx context.Context, files *space.FS, k key) (rec record, err error) {
	f, err := files.Open(ctx, k.path())
	if err != nil {
		return rec, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, 2*maxUpdate))
	if err != nil {
		return rec, err
	}
	if json.Unmarshal(b, &rec) != nil || !isUpdate(rec.Update) {
		return record{}, nil
	}
	return rec, nil
}

// isUpdate reports whether JSON is an object with a payload.
func isUpdate(raw json.RawMessage) bool {
	var fields map[string]json.RawMessage
	return utf8.Valid(raw) && json.Unmarshal(raw, &fields) == nil && fields["payload"] != nil
}
