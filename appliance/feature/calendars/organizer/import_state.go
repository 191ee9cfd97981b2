package organizer

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"redhen/appliance/feature/calendars/organizer/importmerge"
	"redhen/appliance/files/space"
	"redhen/provision/ident"
)

// importStateProp is the property of an imported item that holds its importState as JSON. Edits
// preserve it, and boxes of earlier releases ignore it.
const importStateProp = "organizer.import"

const (
	maxUndoDepth        = 5 // consecutive imports that can be undone for one item
	maxImportStateBytes = 48 << 10
)

// importStamp identifies an import.
type importStamp struct {
	ID        string          `json:"id,omitempty"`
	User      ident.AccountID `json:"user,omitempty"`
	UnixMilli int64           `json:"time,omitempty"`
}

// importState describes the last import that changed an item.
type importState struct {
	importStamp
	// WrittenHash is the hash of the content that the import wrote.
	WrittenHash string `json:"written,omitempty"`
	// ReplacedVersion is the version that the import replaced. It is empty if the item was new.
	ReplacedVersion string              `json:"replaced,omitempty"`
	History         importmerge.History `json:"history,omitzero"`
	// Previous is the state that belongs to ReplacedVersion, if there is one.
	Previous *importState `json:"previous,omitempty"`
}

// importStateOf returns the state of an item, which is zero if it is missing or corrupt.
func importStateOf(info space.Info) (s importState) {
	if json.Unmarshal(info.Props[importStateProp], &s) != nil {
		return importState{}
	}
	return s
}

// chain returns the state and all previous ones, newest first.
func (s *importState) chain() (all []*importState) {
	for ; s != nil; s = s.Previous {
		all = append(all, s)
	}
	return all
}

// encode returns the state as JSON. It drops the oldest states that exceed the limits.
func (s *importState) encode() (encoded []byte) {
	chain := s.chain()
	for depth := min(len(chain), maxUndoDepth); depth > 0 && (encoded == nil || len(encoded) > maxImportStateBytes); depth-- {
		chain[depth-1].Previous = nil
		encoded, _ = json.Marshal(s) // all fields can be encoded
	}
	return encoded
}

func importedContentHash(file []byte) string {
	sum := sha256.Sum256(file)
	return hex.EncodeToString(sum[:8])
}

// isAsImportedBy reports whether the item has exactly the content that the given import wrote.
func (it storedItem) isAsImportedBy(id string) bool {
	return it.state.ID == id && it.state.WrittenHash == importedContentHash(it.file)
}

// nextState returns the state of the item after an import has replaced its content with file.
func (it storedItem) nextState(stamp importStamp, file []byte, history importmerge.History) *importState {
	next := importState{importStamp: stamp, WrittenHash: importedContentHash(file)}
	switch {
	case bytes.Equal(file, it.file):
		next = it.state
	case it.isAsImportedBy(stamp.ID): // the file has several entries for the item
		next.ReplacedVersion, next.Previous = it.state.ReplacedVersion, it.state.Previous
	case it.Props[importStateProp] != nil:
		next.ReplacedVersion, next.Previous = it.VersionID.String(), &it.state
	case it.Path != "":
		next.ReplacedVersion = it.VersionID.String()
	}
	next.History = history
	return &next
}
