package circlestate

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"redhen/provision/ident"
	"redhen/provision/roster"
	"redhen/provision/text/unicode15"
)

// ProgramMinFormatLevel is the format level from which boxes can host the program of a service.
const ProgramMinFormatLevel = 4

// Limits of a [Program].
const (
	MaxProgramSize      = 32 << 10 // bytes in the encoded record
	MaxProgramVariables = 512
	MaxProgramArgs      = 256
	MaxProgramVolumes   = 32
	MinProgramMiB       = 16 // of memory and of disk space
	MaxProgramMemoryMiB = 64 << 10
	MaxProgramDiskMiB   = 4 << 10
)

// Program holds the settings of the containers that the boxes run for a service. A merge treats it
// as one setting, because its fields only make sense together.
//
// ImageName, Image, Args, Env, Port, Volumes and the options describe the main container, which serves
// HTTP. [Program.Containers] lists it together with the side containers. The architectures are those
// that all images have, and all containers share the limits.
type Program struct {
	ImageName     string   `cbor:"1,keyasint,omitempty"` // as typed, or the file name of the archive
	Image         string   `cbor:"2,keyasint"`           // the digest of the stored image, "sha256:…"
	Architectures []string `cbor:"3,keyasint,omitempty"` // as in GOARCH
	// Args replaces the command of the image, unless it is empty.
	Args []string   `cbor:"4,keyasint,omitempty"`
	Env  []Variable `cbor:"5,keyasint,omitempty"`
	Port int        `cbor:"6,keyasint"`
	// Volumes are the clean, absolute paths of the folders whose contents are saved. None lies inside
	// another.
	Volumes   []string `cbor:"7,keyasint,omitempty"`
	MemoryMiB int      `cbor:"8,keyasint"`
	DiskMiB   int      `cbor:"9,keyasint"` // for the volumes

	// CanCrossArchitectures lets the data move between boxes with different processors.
	CanCrossArchitectures bool   `cbor:"10,keyasint,omitempty"`
	SkipsHealthCheck      bool   `cbor:"11,keyasint,omitempty"`
	IsStopped             bool   `cbor:"12,keyasint,omitempty"`
	Preset                string `cbor:"13,keyasint,omitempty"`
	GoBack                GoBack `cbor:"14,keyasint,omitzero"`

	// SecretsID names the vault entry below [ProgramSecretsDir] that holds the values of the secret
	// variables and the client secret. An entry never changes, so new secrets get a new ID.
	SecretsID string `cbor:"15,keyasint,omitempty"`

	// The remaining fields require ContainersMinFormatLevel.

	Sides []Container `cbor:"16,keyasint,omitempty"`
	// Placeholders replace ${NAME} in the variables, commands, health checks and files of all
	// containers, and are not themselves in any environment. They keep a password out of a command.
	Placeholders []Variable `cbor:"17,keyasint,omitempty"`
	ContainerOptions

	// Compose requires ComposeProjectMinFormatLevel.
	Compose ComposeProject `cbor:"18,keyasint,omitzero"`
}

// Variable is an environment variable of a program.
type Variable struct {
	Name     string `cbor:"1,keyasint"`
	Value    string `cbor:"2,keyasint,omitempty"` // empty if IsSecret is set
	IsSecret bool   `cbor:"3,keyasint,omitempty"`
}

// GoBack is a request to return a program's data to an earlier snapshot. It is pending until the
// newest snapshot names its RequestID. An empty RequestID means that there is no request.
type GoBack struct {
	Snapshot  uint64 `cbor:"1,keyasint,omitempty"`
	RequestID string `cbor:"2,keyasint,omitempty"`

	// The remaining fields require GoBackMergeMinFormatLevel. With them, a box can tell whether the
	// request still applies to the data that a merge has kept.

	// SnapshotTime tells the snapshot from one with the same number in another history. It is in Unix
	// milliseconds.
	SnapshotTime int64 `cbor:"3,keyasint,omitempty"`
	// Sequence is higher than that of all earlier requests in the same history, and starts at 1.
	Sequence uint64 `cbor:"4,keyasint,omitempty"`
}

// GoBackMergeMinFormatLevel is the format level from which a [GoBack] survives a merge.
const GoBackMergeMinFormatLevel = 5

// SurvivesMerge reports whether the request has the fields that require [GoBackMergeMinFormatLevel].
func (g GoBack) SurvivesMerge() bool { return g.Sequence != 0 || g.SnapshotTime != 0 }

// ProgramSecretsDir returns the name below which the vault stores the secrets of a service.
func ProgramSecretsDir(service ident.ShardID) string {
	return fmt.Sprintf("service/%016x", uint64(service))
}

// Program returns the program that the boxes run for the space, or nil if there is none.
func (s Space) Program() *Program {
	if !s.IsService() {
		return nil
	}
	return s.Site.Service.Program
}

// Clone returns a copy that shares no memory with p.
func (p Program) Clone() Program {
	p.Architectures, p.Args, p.Env, p.Volumes = slices.Clone(p.Architectures), slices.Clone(p.Args), slices.Clone(p.Env), slices.Clone(p.Volumes)
	p.Sides = cloneContainers(p.Sides)
	p.Placeholders = slices.Clone(p.Placeholders)
	p.ContainerOptions = p.ContainerOptions.clone()
	return p
}

// ProgramError says which setting of a [Program] is invalid.
type ProgramError struct {
	// Setting is image, port, memory, disk, volume, variable, argument, size, containers (too many),
	// container (its name), user, dependency or option.
	Setting string
	Value   string // the path of the volume, the user, or the name of the variable, container or option
}

// Error names the setting.
func (e *ProgramError) Error() string {
	return fmt.Sprintf("program has an invalid %s %.64q", e.Setting, e.Value)
}

var imageDigestPattern = regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)

// Check returns a [*ProgramError] unless p is nil or valid.
func (p *Program) Check() error {
	if p == nil {
		return nil
	}
	setting, labels := "", slices.Concat([]string{p.ImageName, p.Preset, p.GoBack.RequestID}, p.Architectures)
	switch {
	case len(p.Env) > MaxProgramVariables || len(p.Args) > MaxProgramArgs || len(p.Volumes) > MaxProgramVolumes || len(encode(p)) > MaxProgramSize:
		setting = "size"
	case !imageDigestPattern.MatchString(p.Image) || slices.ContainsFunc(labels, isNotEnvironmentText) || p.SecretsID != "" && checkHexID(p.SecretsID) != nil:
		setting = "image"
	case p.Port < 1 || p.Port > 65535:
		setting = "port"
	case p.MemoryMiB < MinProgramMiB || p.MemoryMiB > MaxProgramMemoryMiB:
		setting = "memory"
	case p.DiskMiB < MinProgramMiB || p.DiskMiB > MaxProgramDiskMiB:
		setting = "disk"
	case slices.ContainsFunc(p.Args, isNotEnvironmentText):
		setting = "argument"
	default:
		return cmp.Or(p.checkVolumes(), p.checkContainers())
	}
	return &ProgramError{Setting: setting}
}

func (p *Program) checkVolumes() error {
	for i, dir := range p.Volumes {
		overlaps := func(other string) bool { return isBelow(dir+"/", other) || isBelow(other, dir) }
		if !isMountTarget(dir) || slices.ContainsFunc(p.Volumes[:i], overlaps) {
			return &ProgramError{"volume", dir}
		}
	}
	return nil
}

func checkVariables(list []Variable) error {
	seen := map[string]bool{}
	for _, v := range list {
		isForbidden := func(r rune) bool {
			return r == '=' || r == utf8.RuneError || unicode.IsSpace(r) || !unicode15.IsPrint(r)
		}
		if v.Name == "" || seen[v.Name] || strings.ContainsFunc(v.Name, isForbidden) || isNotEnvironmentText(v.Value) || v.IsSecret && v.Value != "" {
			return &ProgramError{"variable", v.Name}
		}
		seen[v.Name] = true
	}
	return nil
}

// isNotEnvironmentText reports whether s cannot be both a CBOR text and an argument of execve.
func isNotEnvironmentText(s string) bool { return !utf8.ValidString(s) || strings.Contains(s, "\x00") }

// mergeProgram returns the program that the service t of the target has after the merge. If both
// sides changed the program, the target's wins, as its data does. The result isReady is false while
// the secrets of the source's program are still being carried over.
func (b *branchDiff) mergeProgram(d *settingsDiff, m, t Space, guess changedSide) (_ *Program, isReady bool) {
	source, target := m.Program(), t.Program()
	if source == nil || b.target.FormatLevel() < source.RequiredLevel() {
		return target, true
	}
	side := d.changedSide(historyKey(t.ID, settingProgram, ""), guess)
	next := *source
	if side != sourceSide && target != nil {
		next = *target
	}
	b.mergeReplacedSecrets(t.ID, next.SecretsID)
	if side == targetSide && target != nil {
		return target, true
	}
	name := "value/" + ProgramSecretsDir(t.ID) + "/" + next.SecretsID
	secrets, isInSource := b.source.SealedValue(name)
	switch put := (Command{PutSealedValue: &PutSealedValue{Name: name, Value: secrets.Value, Conditional: true}}); {
	case !isInSource || b.target.has(sealedValueKey(name)): // in a reunion, the inviting box stores the secrets
	case b.hasSameVaultSecrets() && b.accepts(put):
		b.addCommand(put)
		return nil, false
	case target != nil: // the target cannot decrypt the source's secrets
		next, d.hasConflict = *target, true
	default:
		next.IsStopped, d.hasConflict = true, true
	}
	// A program that was running in the source has gone back already. If its data loses in the merge,
	// the request must not take the target's data back too.
	mayBePending := next.IsStopped || target != nil && next.GoBack == target.GoBack
	if !mayBePending || !next.GoBack.SurvivesMerge() {
		next.GoBack = GoBack{} // the number of a snapshot alone has a meaning only on its own side
	}
	return &next, true
}

// mergeReplacedSecrets carries over the secrets that a program has had in the source, except for those
// that are current after the merge. The merge may keep the source's snapshots, which need them.
func (b *branchDiff) mergeReplacedSecrets(service ident.ShardID, currentID string) {
	dir := "value/" + ProgramSecretsDir(service)
	for _, name := range b.source.SealedValueNames(dir) {
		if name == dir+"/"+currentID || b.target.has(sealedValueKey(name)) {
			continue
		}
		secrets, _ := b.source.SealedValue(name)
		put := Command{PutSealedValue: &PutSealedValue{Name: name, Value: secrets.Value, Conditional: true}}
		if b.hasSameVaultSecrets() && b.accepts(put) {
			b.addCommand(put)
		}
	}
}

// programRef identifies the changes that one box has made to the program of a service. Without a
// box, its key is the prefix of those of all boxes.
func programRef(service ident.ShardID, box ident.BoxID) CredentialRef {
	return CredentialRef{Kind: CredProgram, ID: append(binary.BigEndian.AppendUint64(nil, uint64(service)), box...)}
}

// ServiceOfProgram returns the hosted service that a credential of the kind CredProgram stands for.
func (v View) ServiceOfProgram(ref CredentialRef) (Space, bool) {
	if len(ref.ID) < 8 {
		return Space{}, false
	}
	s, _ := v.Space(ident.ShardID(binary.BigEndian.Uint64(ref.ID)))
	return s, s.Program() != nil
}

// trackProgram records that the proposing box has changed a program when the space next replaces
// the stored one. Merges and new client secrets do not count.
func (t *txn) trackProgram(next Space) {
	if next.Program() == nil || t.cmd.SetSite == nil || t.cmd.SetSite.BranchHistory != nil {
		return
	}
	old, _ := t.Space(next.ID)
	after := *next.Program()
	if old.Program() != nil && old.Site.Service.ClientSecretHash != next.Site.Service.ClientSecretHash {
		after.SecretsID = old.Program().SecretsID
	}
	if !bytes.Equal(encode(old.Program()), encode(after)) {
		t.recordOrigin(programRef(next.ID, t.cmd.ProposerBox))
	}
}

// exposePrograms queues every program for review, because the stolen box knows its secrets. The
// entry has a date only if that box has also changed the program. The programs keep running, and
// their client secrets end at once, so that the circle creates new ones.
func (t *txn) exposePrograms(stolen roster.Box) {
	for _, s := range t.Spaces() {
		if s.Program() == nil {
			continue
		}
		if ref := programRef(s.ID, stolen.ID); !t.has(ref.key()) {
			t.put(ref.key(), CredentialOrigin{Ref: ref, Box: stolen.ID})
		}
		t.clearClientSecret(s)
	}
}

// stopProgram stops the program of s until a manager starts it again.
func (t *txn) stopProgram(s Space) {
	s.Program().IsStopped = true
	t.putSpace(s)
}

// forgetProgram deletes the secrets and the origins of the program of a purged service.
func (t *txn) forgetProgram(service ident.ShardID) {
	if names := t.SealedValueNames("value/" + ProgramSecretsDir(service)); len(names) > 0 {
		t.dropSealedValues(names)
	}
	for key := range t.r.Scan(programRef(service, "").key(), nil) {
		t.delete(bytes.Clone(key))
	}
}
