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

// identityRecord is a box's name plate: what it must know of itself on the day when its circle's records cannot be
// read. The box signs it, so a damaged one is none, and one of an earlier life is known as that.
type identityRecord struct {
	Box        ident.BoxID   `cbor:"1,keyasint"`
	Name       string        `cbor:"2,keyasint,omitempty"` // as on its screen
	MDNSLabels []string      `cbor:"3,keyasint,omitempty"` // on the local network
	Lang       string        `cbor:"4,keyasint,omitempty"` // of its screen
	Members    []ident.BoxID `cbor:"5,keyasint,omitempty"`
}

const (
	identitySignaturePurpose = "redhen name plate"
	maxIdentityRecordSize    = 64 << 10 // bytes
	identityRefreshInterval  = time.Hour
)

// readIdentityRecord returns the plate of a state directory, zero where there is no good one.
func readIdentityRecord(dir string) (p identityRecord) {
	b, err := atomicfile.Read(filepath.Join(dir, statedir.NameplateFile), maxIdentityRecordSize)
	sigStart := len(b) - ed25519.SignatureSize
	if err != nil || sigStart < 0 || wire.Unmarshal(b[:sigStart], &p) != nil || !ident.Verify(p.Box.PublicKey(), identitySignaturePurpose, b[:sigStart], b[sigStart:]) {
		return identityRecord{}
	}
	return p
}

func (p identityRecord) members() (list []p2p.Member) {
	for _, box := range p.Members {
		list = append(list, p2p.Member{Box: box})
	}
	return list
}

// maintainIdentityRecord keeps the plate up to date until ctx ends.
func (a *Appliance) maintainIdentityRecord(ctx context.Context) error {
	for {
		changed := a.node.CircleChanged()
		if r := a.circle.Roster(); r != nil {
			if err := a.writeIdentityRecord(a.buildIdentityRecord(ctx, r)); err != nil {
				a.log.Warn("name plate", "err", err) // a full disk: it serves only a worse day
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-time.After(identityRefreshInterval): // a language is no news
		}
	}
}

func (a *Appliance) buildIdentityRecord(ctx context.Context, r *roster.State) identityRecord {
	me, _ := r.Box(a.id)
	house, _ := r.House(me.House)
	p := identityRecord{Box: a.id, Name: boxDisplayName(house.Name, me.Name), MDNSLabels: localname.LabelsFor(r).BoxLabels(a.id)}
	if a.cfg.Panel.Screen != nil {
		p.Lang = a.screenTranslator(ctx).Lang()
	}
	for _, b := range r.Members() {
		p.Members = append(p.Members, b.ID)
	}
	return p
}

func (a *Appliance) writeIdentityRecord(p identityRecord) error {
	b := wire.MustMarshal(p)
	if bytes.Equal(b, wire.MustMarshal(a.identity.Load())) {
		return nil
	}
	if err := atomicfile.Replace(filepath.Join(a.cfg.Dir, statedir.NameplateFile), append(b, a.key.Sign(identitySignaturePurpose, b)...)); err != nil {
		return err
	}
	a.identity.Store(&p)
	return nil
}
