package confstate

import (
	"redhen/provision/wire"
	"redhen/raftnode/storage/kv"
)

// maxEndedEras is the maximum number of ended eras that the stored state of a shard records.
const maxEndedEras = 16

// keyEndedEras stores the list of ended eras. The key was introduced in format level 2.
var keyEndedEras = []byte{0x01, 'p'}

// EndedEra records an era that has ended and the log position from which the next era continued.
type EndedEra struct {
	Era              uint64 `cbor:"1,keyasint,omitempty"`
	LastTerm         uint64 `cbor:"2,keyasint"` // term of the era's last entry
	LastIndex        uint64 `cbor:"3,keyasint"`
	NextEraFirstTerm uint64 `cbor:"4,keyasint"` // first term of the following era
}

// ReadEndedEras returns the ended eras that a state records, oldest first. It returns nil if the
// record is missing or cannot be decoded.
func ReadEndedEras(r kv.Reader) (eras []EndedEra) {
	if b := r.Get(keyEndedEras); b == nil || wire.Unmarshal(b, &eras) != nil {
		return nil
	}
	return eras
}

// AppendToState adds the era to the list stored in the state, and drops the oldest eras beyond
// maxEndedEras.
func (p EndedEra) AppendToState(tx kv.Writer) {
	eras := append(ReadEndedEras(tx), p)
	tx.Put(keyEndedEras, wire.MustMarshal(eras[max(0, len(eras)-maxEndedEras):]))
}
