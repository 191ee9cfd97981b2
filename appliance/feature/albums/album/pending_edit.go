package album

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"hash/crc32"
	"maps"

	"redhen/appliance/files/space"
	"redhen/appliance/media/photometa"
)

// A user can edit their photo in an album while no box with their own files responds. The copy then
// records the edit as pending, and a [Follower] applies it to the original later.

// editDigest identifies the value of an edit, so that another user's later edit cannot pass for it.
func editDigest(value []byte) string {
	sum := sha256.Sum256(value)
	return hex.EncodeToString(sum[:16])
}

// withPendingEdit returns o with a record that the original has yet to get props.
func (o original) withPendingEdit(props map[string][]byte) original {
	for i, name := range editableProps {
		if value, ok := props[name]; ok {
			o.PendingEdits[i] = editDigest(value)
		}
	}
	return o
}

// pendingEdits returns the properties of the copy file that its original src has yet to get.
func (o original) pendingEdits(src, file space.Info) map[string][]byte {
	props := map[string][]byte{}
	for i, name := range editableProps {
		switch {
		case o.PendingEdits[i] == "" || o.PendingEdits[i] != editDigest(file.Props[name]): // somebody has replaced the edit
		case i < len(followedProps) && o.PropSums[i] != crc32.ChecksumIEEE(src.Props[name]): // the original was edited too
		case name == photometa.LocationProp && src.Props[name] != nil: // the original's place may be the newer one
		case name == photometa.RotationProp && src.Size != file.Size: // the original has other pixels by now
		default:
			props[name] = file.Props[name]
		}
	}
	return props
}

// applyPendingEdits writes the pending edits of the copy file to its original src, and returns src as it
// then is. An edit that cannot be written stays only in the album, so that it never delays the hiding of
// a copy.
func (p *followPass) applyPendingEdits(ctx context.Context, src, file space.Info, o original) space.Info {
	props := o.pendingEdits(src, file)
	if len(props) == 0 || p.onlyHides || file.Author != p.owner {
		return src
	}
	if _, err := p.own.SetProps(ctx, src.Path, props, space.WriteOptions{}); err != nil {
		return src
	}
	edited := map[string][]byte{}
	maps.Copy(edited, src.Props)
	maps.Copy(edited, props)
	src.Props = edited
	return src
}
