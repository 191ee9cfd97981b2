package rebuild

import (
	"encoding/json"
	"fmt"
	"time"

	"redhen/appliance/account/vault"
	"redhen/appliance/feature/backups/format"
	"redhen/provision/ident"
	"redhen/provision/p2p"
	"redhen/provision/roster"
	"redhen/raftnode/fsm/circlestate"
	"redhen/raftnode/storage/kv"
)

// material is what a blank box needs besides the states. It is stored as JSON in each snapshot.
type material struct {
	VaultSecrets vault.Secrets `json:"vault_secrets"`
	RestoreKey   []byte        `json:"restore_key"` // an Ed25519 seed
	Admission    []byte        `json:"admission"`   // of the restore key; an encoded roster.Change
	// IPFS is how the sending box used the IPFS directory. A backup of format level 4 may lack it.
	IPFS IPFSChoice `json:"ipfs,omitzero"`
}

// IPFSChoice is a keeper's choice for the IPFS directory, in which a restore looks for survivors.
type IPFSChoice struct {
	IsOff     bool     `json:"off,omitempty"`
	Bootstrap []string `json:"bootstrap,omitempty"` // replaces the default contacts
}

// Restrict returns the options of a blank box, as far as the choice allows them.
func (c IPFSChoice) Restrict(o p2p.DirectoryOptions) p2p.DirectoryOptions {
	o.DisableIPFS = o.DisableIPFS || c.IsOff
	if len(o.IPFSBootstrap) == 0 {
		o.IPFSBootstrap = c.Bootstrap
	}
	return o
}

// IPFSChoice returns the choice at the box that made the backup.
func (c *Circle) IPFSChoice() IPFSChoice { return c.material.IPFS }

// Material returns the value of format.Snapshot.Restore for a copy of the circle state, in which
// boxKey must be a member. It changes nothing in the circle.
func Material(circle kv.Reader, boxKey ident.Key, ipfs IPFSChoice) ([]byte, error) {
	state := &offlineCircle{layer: kv.NewLayer(circle)}
	circleVault, err := vault.New(vault.Config{BoxKey: boxKey, RaftNode: state})
	if err != nil {
		return nil, err
	}
	secrets, err := circleVault.ExportSecrets()
	if err != nil {
		return nil, err
	}
	key, err := ident.NewKey(nil)
	if err != nil {
		return nil, err
	}
	r, name := state.view().Roster(), "Backup "+key.BoxID().Short()
	sender, _ := r.Box(boxKey.BoxID())
	admission := roster.NewAdmitChange(roster.AdmitBody{
		Circle: r.Circle(), InviterBox: sender.ID, JoiningBox: key.BoxID(), BoxName: name, House: roster.RestoreKeyHouse, HouseName: name,
		KeeperID: sender.KeeperID, KeeperKey: sender.KeeperKey, Time: time.Now().UnixMilli(),
	}, boxKey, key)
	if err := state.admit(admission, circlestate.AdmitBox{}); err != nil { // a dry run, so that no backup turns out to be unusable
		return nil, fmt.Errorf("admit the restore key: %w", err)
	}
	return json.Marshal(material{secrets, key.Seed(), roster.Encode(admission), ipfs})
}

// Sender returns the box that has made a snapshot, or "" if its material is malformed.
func Sender(s format.Snapshot) ident.BoxID {
	var m material
	if json.Unmarshal(s.Restore, &m) != nil {
		return ""
	}
	admission, err := roster.Decode(m.Admission)
	if err != nil {
		return ""
	}
	body, _ := admission.AdmitBody() // empty after an error
	return body.InviterBox
}
