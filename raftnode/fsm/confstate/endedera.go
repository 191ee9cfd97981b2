package confstate

import (
	"redhen/provision/wire"
	"redhen/raftnode/storage/kv"
)

// maxEndedEras is how many eras a state remembers.
const maxEndedEras = 16

// keyEndedEras is of level 2.
var keyEndedEras = []byte{0x01, 'p'}

// EndedEra is an era that has ended, as far as the next one goes on from it.
type EndedEra struct {
	Era              uint64 `cbor:"1,keyasint,omitempty"`
	LastTerm         uint64 `cbor:"2,keyasint"` // of its last entry
	LastIndex        uint64 `cbor:"3,keyasint"`
	NextEraFirstTerm uint64 `cbor:"4,keyasint"` // the first term of the era that followed
}

// ReadEndedEras returns the eras that a state remembers, the oldest first; none where that cannot be read.
func ReadEndedEras(r kv.Reader) (eras []EndedEra) {
	if b := r.Get(keyEndedEras); b == nil || wire.Unmarshal(b, &eras) != nil {
		return nil
	}
	return eras
}

// AppendToState has a state remember the era.
func (p EndedEra) AppendToState(tx kv.Writer) {
	eras := append(ReadEndedEras(tx), p)
	tx.Put(keyEndedEras, wire.MustMarshal(eras[max(0, len(eras)-maxEndedEras):]))
}
