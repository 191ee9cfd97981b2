package circlestate

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/wire"
	"redhen/raftnode/fsm/placement"
)

// MaxDowry is the size in bytes of the largest Dowry.
const MaxDowry = 2 << 20

// logouts is the name below which boxes list the sessions that were ended.
const logouts = "logout"

// Dowry is the records that a circle brings into another one. Passkeys, invites, petitions, the diary and
// all that is sealed stay behind.
type Dowry struct {
	Circle ident.CircleID `cbor:"1,keyasint"`
	Name   string         `cbor:"2,keyasint"`
	Level  uint64         `cbor:"3,keyasint"`
	// Next is above all numbers that replicas of its own shard have had.
	Next      ident.ReplicaID             `cbor:"4,keyasint"`
	Boxes     []DowryBox                  `cbor:"5,keyasint"`
	Accounts  []Account                   `cbor:"6,keyasint"`
	NextKeys  map[ident.AccountID]NextKey `cbor:"7,keyasint,omitempty"`
	Spaces    []DowrySpace                `cbor:"8,keyasint,omitempty"`
	Removed   []ident.ShardID             `cbor:"9,keyasint,omitempty"`
	Marriages []Marriage                  `cbor:"10,keyasint,omitempty"`
	Logouts   map[ident.BoxID][]byte      `cbor:"11,keyasint,omitempty"`
}

// DowryBox is an active box with its admission, a roster.Marry.
type DowryBox struct {
	Change   roster.Change `cbor:"1,keyasint"`
	Settings BoxSettings   `cbor:"2,keyasint"`
}

// DowrySpace is a space with where it is.
type DowrySpace struct {
	Space     Space     `cbor:"1,keyasint"`
	Placement Placement `cbor:"2,keyasint"`
	Links     []Link    `cbor:"3,keyasint,omitempty"`
}

// Dowry returns the records of this circle. The admissions that no keeper has signed yet name no circle.
func (v View) Dowry() Dowry {
	r := v.Roster()
	e, _ := v.Engagement()
	p, _ := v.Placement(ident.CircleShard)
	d := Dowry{
		Circle: r.Circle(), Name: r.Name(), Level: v.Level(), Next: p.Next, Removed: v.RemovedSpaces(), Marriages: v.Marriages(),
		NextKeys: map[ident.AccountID]NextKey{}, Logouts: map[ident.BoxID][]byte{},
	}
	for _, b := range r.Members() {
		change := roster.NewMarry(admissionOf(r, b))
		if i := e.signed(b); i >= 0 {
			change = e.Signed[i]
		}
		d.Boxes = append(d.Boxes, DowryBox{change, v.BoxSettings(b.ID)})
		if s, ok := v.Sealed(logouts + "/" + string(b.ID)); ok {
			d.Logouts[b.ID] = s.Value
		}
	}
	for _, a := range v.Accounts() {
		a.Passkeys = nil // they answer only to the public name that is given up
		d.Accounts = append(d.Accounts, a)
		if k, ok := v.NextKey(a.ID); ok {
			d.NextKeys[a.ID] = k
		}
	}
	for _, s := range v.Spaces() {
		p, _ := v.Placement(s.ID)
		d.Spaces = append(d.Spaces, DowrySpace{s, p, v.Links(s.ID)})
	}
	return d
}

// Sketch returns what Foresee needs, and nothing that opens anything: for a circle to which nobody has said yes yet.
func (d Dowry) Sketch() Dowry {
	s := Dowry{Circle: d.Circle, Name: d.Name, Level: d.Level, Next: d.Next}
	for _, b := range d.Boxes {
		s.Boxes = append(s.Boxes, DowryBox{roster.Change{Kind: b.Change.Kind, Body: b.Change.Body}, BoxSettings{Reads: b.Settings.Reads}})
	}
	for _, a := range d.Accounts {
		s.Accounts = append(s.Accounts, Account{ID: a.ID, Name: a.Name, FullName: a.FullName, KeeperKey: a.KeeperKey, Space: a.Space, Removed: a.Removed})
	}
	for _, p := range d.Spaces {
		s.Spaces = append(s.Spaces, DowrySpace{Space: Space{ID: p.Space.ID, Name: p.Space.Name, Owner: p.Space.Owner}})
	}
	return s
}

// DecodeDowry reads one and checks all its limits.
func DecodeDowry(b []byte) (d Dowry, err error) {
	if len(b) > MaxDowry {
		return d, fmt.Errorf("directory: dowry of %d bytes: %w", len(b), wire.ErrTooLarge)
	}
	if err = wire.Unmarshal(b, &d); err == nil {
		err = d.check()
	}
	if err != nil {
		return Dowry{}, fmt.Errorf("directory: dowry: %w", err)
	}
	return d, nil
}

// maxNumber leaves room above the numbers of replicas that a dowry names.
const maxNumber = 1 << 60

func (d *Dowry) check() error {
	if len(d.Boxes) == 0 || len(d.Boxes) > roster.MaxBoxes || d.Next > maxNumber {
		return errSize
	}
	errs := []error{checkCircle(d.Circle), roster.CheckName(d.Name)}
	for _, b := range d.Boxes {
		_, err := b.Change.MarryBody()
		errs = append(errs, err, b.Settings.check())
	}
	for _, a := range d.Accounts {
		errs = append(errs, a.check())
	}
	for _, k := range d.NextKeys {
		errs = append(errs, checkSizes(k.Key, k.SealedKey, []byte(k.Helper)))
	}
	for _, s := range d.Spaces {
		errs = append(errs, s.check())
	}
	for _, m := range d.Marriages {
		errs = append(errs, m.check())
	}
	if slices.ContainsFunc(d.Removed, func(id ident.ShardID) bool { return id <= ident.CircleShard }) {
		errs = append(errs, errors.New("no space was removed by that number"))
	}
	return errors.Join(errs...)
}

func (s *DowrySpace) check() error {
	if len(s.Links) > MaxLinks || len(s.Space.First) > placement.MaxReplicas || s.Placement.Next > maxNumber {
		return errSize
	}
	errs := []error{s.Space.check(), placement.Check(s.Placement.Replicas, s.Placement.Next)}
	for _, l := range s.Links {
		errs = append(errs, (&PutLink{Link: l}).check())
	}
	return errors.Join(errs...)
}

func checkCircle(id ident.CircleID) error {
	if len(id) != 32 {
		return fmt.Errorf("%.40q is no circle", id)
	}
	return errors.Join(checkHexID(string(id[:16])), checkHexID(string(id[16:])))
}

// dowryName is the name below which a dowry waits for its Marry, in parts.
func dowryName(from ident.CircleID) string { return "dowry/" + string(from) }

func dowryPart(from ident.CircleID, n int) string { return dowryName(from) + "/" + strconv.Itoa(n) }

// Commands returns the commands by which the inviter has its circle take the dowry, whose admissions it signs: the parts,
// then the Marry, which has so many people at most in the circle. After a refusal, drop removes the parts.
//
// The ID of the Marry follows from the invite. So its first outcome is that of every try, and a refusal is for good.
func (d Dowry) Commands(inviter ident.Key, invite string, people int) (parts []Command, marry, drop Command) {
	d.Boxes = slices.Clone(d.Boxes)
	for i, b := range d.Boxes {
		d.Boxes[i].Change = roster.AddSignature(b.Change, inviter)
	}
	all := wire.MustMarshal(d)
	for part := range slices.Chunk(all, MaxSealedValue) {
		parts = append(parts, Command{PutSealed: &PutSealed{Name: dowryPart(d.Circle, len(parts)), Value: part}})
	}
	id := sha256.Sum256([]byte("marry " + string(d.Circle) + " " + invite))
	marry = Command{ID: [16]byte(id[:]), Marry: &Marry{From: d.Circle, Parts: len(parts), Sum: sha256.Sum256(all), People: people}}
	return parts, marry, Command{DropSealed: &DropSealed{Name: dowryName(d.Circle)}}
}
