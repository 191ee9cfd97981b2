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

// plate is a box's name plate: what it must know of itself on the day when its circle's records cannot be
// read. The box signs it, so a damaged one is none, and one of an earlier life is known as that.
type plate struct {
	Box     ident.BoxID   `cbor:"1,keyasint"`
	Name    string        `cbor:"2,keyasint,omitempty"` // as on its screen
	Labels  []string      `cbor:"3,keyasint,omitempty"` // on the local network
	Lang    string        `cbor:"4,keyasint,omitempty"` // of its screen
	Members []ident.BoxID `cbor:"5,keyasint,omitempty"`
}

const (
	platePurpose = "redhen name plate"
	maxPlate     = 64 << 10 // bytes
	plateEvery   = time.Hour
)

// readPlate returns the plate of a state directory, zero where there is no good one.
func readPlate(dir string) (p plate) {
	b, err := atomicfile.Read(filepath.Join(dir, statedir.Plate), maxPlate)
	cut := len(b) - ed25519.SignatureSize
	if err != nil || cut < 0 || wire.Unmarshal(b[:cut], &p) != nil || !ident.Verify(p.Box.PublicKey(), platePurpose, b[:cut], b[cut:]) {
		return plate{}
	}
	return p
}

func (p plate) members() (list []p2p.Member) {
	for _, box := range p.Members {
		list = append(list, p2p.Member{Box: box})
	}
	return list
}

// keepPlate keeps the plate up to date until ctx ends.
func (a *Appliance) keepPlate(ctx context.Context) error {
	for {
		news := a.node.News()
		if r := a.circle.Roster(); r != nil {
			if err := a.writePlate(a.plateOf(ctx, r)); err != nil {
				a.log.Warn("name plate", "err", err) // a full disk: it serves only a worse day
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-news:
		case <-time.After(plateEvery): // a language is no news
		}
	}
}

func (a *Appliance) plateOf(ctx context.Context, r *roster.State) plate {
	me, _ := r.Box(a.id)
	house, _ := r.House(me.House)
	p := plate{Box: a.id, Name: screenName(house.Name, me.Name), Labels: localname.Of(r).Box(a.id)}
	if a.cfg.Panel.Screen != nil {
		p.Lang = a.screenWords(ctx).Lang()
	}
	for _, b := range r.Members() {
		p.Members = append(p.Members, b.ID)
	}
	return p
}

func (a *Appliance) writePlate(p plate) error {
	b := wire.MustMarshal(p)
	if bytes.Equal(b, wire.MustMarshal(a.plate.Load())) {
		return nil
	}
	if err := atomicfile.Replace(filepath.Join(a.cfg.Dir, statedir.Plate), append(b, a.key.Sign(platePurpose, b)...)); err != nil {
		return err
	}
	a.plate.Store(&p)
	return nil
}
