package appliance

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"path/filepath"
	"time"

	"redhen/provision/atomicfile"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/p2p/localname"
	"redhen/provision/roster"
	"redhen/provision/statedir"
	"redhen/provision/wire"
)

// identityRecord is what a box must know about itself when its circle state cannot be read. The box
// signs the record. A corrupt record is therefore ignored, and a record from before a reset is
// recognized as such.
type identityRecord struct {
	Box            ident.BoxID   `cbor:"1,keyasint"`
	Name           string        `cbor:"2,keyasint,omitempty"` // as shown on the screen
	MDNSLabels     []string      `cbor:"3,keyasint,omitempty"` // mDNS labels on the local network
	ScreenLanguage string        `cbor:"4,keyasint,omitempty"` // language of the screen
	CircleMembers  []ident.BoxID `cbor:"5,keyasint,omitempty"`
}

const (
	identitySignaturePurpose = "redhen name plate"
	maxIdentityRecordSize    = 64 << 10 // bytes
	identityRefreshInterval  = time.Hour
)

// readIdentityRecord returns the identity record in a state directory, or the zero value if there
// is no valid record.
func readIdentityRecord(dir string) (p identityRecord) {
	b, err := atomicfile.Read(filepath.Join(dir, statedir.SignedBoxInfoFile), maxIdentityRecordSize)
	sigStart := len(b) - ed25519.SignatureSize
	if err != nil || sigStart < 0 || wire.Unmarshal(b[:sigStart], &p) != nil || !ident.Verify(p.Box.PublicKey(), identitySignaturePurpose, b[:sigStart], b[sigStart:]) {
		return identityRecord{}
	}
	return p
}

func (p identityRecord) members() (list []p2p.Member) {
	for _, box := range p.CircleMembers {
		list = append(list, p2p.Member{Box: box})
	}
	return list
}

// maintainIdentityRecord keeps the stored identity record up to date until ctx is done.
func (a *Appliance) maintainIdentityRecord(ctx context.Context) error {
	for {
		changed := a.node.CircleChanged()
		if r := a.circle.Roster(); r != nil {
			if err := a.writeIdentityRecord(a.buildIdentityRecord(ctx, r)); err != nil {
				a.log.Warn("name plate", "err", err) // the disk may be full; the record is needed only after a failure
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-time.After(identityRefreshInterval): // a change of language does not trigger the change signal
		}
	}
}

func (a *Appliance) buildIdentityRecord(ctx context.Context, r *roster.State) identityRecord {
	me, _ := r.Box(a.id)
	house, _ := r.House(me.House)
	p := identityRecord{Box: a.id, Name: boxDisplayName(house.Name, me.Name), MDNSLabels: localname.LabelsFor(r).BoxLabels(a.id)}
	if a.cfg.Panel.Screen != nil {
		p.ScreenLanguage = a.screenTranslator(ctx).Lang()
	}
	for _, b := range r.Members() {
		p.CircleMembers = append(p.CircleMembers, b.ID)
	}
	return p
}

// writeIdentityRecord signs and stores p, unless it equals the current record.
func (a *Appliance) writeIdentityRecord(p identityRecord) error {
	b := wire.MustMarshal(p)
	if bytes.Equal(b, wire.MustMarshal(a.identity.Load())) {
		return nil
	}
	if err := atomicfile.Replace(filepath.Join(a.cfg.Dir, statedir.SignedBoxInfoFile), append(b, a.key.Sign(identitySignaturePurpose, b)...)); err != nil {
		return err
	}
	a.identity.Store(&p)
	return nil
}
