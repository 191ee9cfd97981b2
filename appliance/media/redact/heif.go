package redact

import "strings"

// isImageMetaBox reports whether a meta box holds the images of a HEIC or AVIF file. Videos use a
// box of the same type for their metadata.
func (s *analyzer) isImageMetaBox(meta byteSpan) bool {
	f := s.readBoxFields(meta.sliceFrom(4), "hdlr")
	f.readBytes(8)
	return string(f.readBytes(4)) == "pict"
}

// parseHEIFItems decides which bytes of a HEIC or AVIF file (ISO 23008-12) survive redaction. It
// parses the image, Exif and XMP items that the file's meta box lists. An item of another type is
// zeroed. If the primary image has such a type, the function returns false and the file is
// rejected.
func (s *analyzer) parseHEIFItems(file, meta byteSpan) bool {
	const properties = "ipma,hvcC,av1C,avcC,ispe,pixi,colr,irot,imir,clap,pasp,auxC,clli,mdcv,cclv,amve,rloc,lsel,a1op,a1lx,oinf,tols"
	s.keepSpan(byteSpan{meta.start, meta.start + 4})
	meta = meta.sliceFrom(4)
	list, complete := s.listBoxes(meta)
	for _, b := range list {
		switch s.keepBoxHeader(b); {
		case inList(b.boxType, "hdlr,dinf,pitm,iinf,iref,iloc,grpl"):
			s.keepSpan(b.body)
		case b.boxType == "iprp":
			complete = s.filterBoxes(b.body, properties, "ipco") && complete
		case b.boxType != "idat":
			s.replaceWithFreeBox(b)
		}
	}
	f := s.readBoxFields(meta, "pitm")
	primaryID := f.readInt(2 + 2*int(min(f.readInt(4)>>24, 1)))
	kinds, hasPrimary := s.itemTypes(meta), false
	extents, ok := s.itemExtents(file, meta)
	previews := s.dropThumbnailItems(meta)
	for id, parts := range extents {
		if previews[id] {
			continue
		}
		understood := s.tryParse(func() bool { return s.parseItem(kinds[id], parts) })
		hasPrimary = hasPrimary || understood && id == primaryID
	}
	return complete && ok && hasPrimary
}

// dropThumbnailItems returns the IDs of the items that are thumbnails or tiles of a thumbnail. It
// patches their item type and the thumbnail references so that viewers ignore them.
func (s *analyzer) dropThumbnailItems(meta byteSpan) map[int64]bool {
	const unknown = "skip"
	refs, _ := s.findBox(meta, "iref")
	width := 2 + 2*int(min((&fieldReader{remaining: s.peek(refs, 1)}).readInt(1), 1))
	list, _ := s.listBoxes(refs.sliceFrom(4))
	previews := map[int64]bool{}
	for _, name := range []string{"thmb", "dimg"} {
		for _, b := range list {
			f := fieldReader{remaining: s.readAll(b.body)}
			switch from := f.readInt(width); {
			case b.boxType == name && name == "thmb":
				previews[from] = true
				s.addPatch(b.extent.start+4, []byte(unknown))
			case b.boxType == name && previews[from]:
				for n := f.readInt(2); n > 0 && !f.truncated; n-- {
					previews[f.readInt(width)] = true
				}
			}
		}
	}
	s.forEachItem(meta, func(id, typeAt int64, _ string) {
		if previews[id] {
			s.addPatch(typeAt, []byte(unknown))
		}
	})
	return previews
}

// parseItem marks the bytes of one HEIF item that survive redaction, given the item's type (kind)
// and its byte ranges in the file (parts). It returns false if the item is unsupported or
// malformed.
func (s *analyzer) parseItem(kind string, parts []byteSpan) bool {
	switch {
	case inList(kind, "hvc1,av01,avc1,grid,iden,iovl,tmap"):
		for _, p := range parts {
			s.keepSpan(p)
		}
		return true
	case len(parts) != 1:
		return false
	case kind == "jpeg":
		return s.parseJPEGWithTrailer(parts[0])
	case kind == "xmp":
		s.redactXMP(parts[0])
		return true
	case kind == "Exif":
		f := fieldReader{remaining: s.peek(parts[0], 4)}
		before := 4 + f.readInt(4)
		s.keepSpan(byteSpan{parts[0].start, parts[0].sliceFrom(min(before, 10)).start})
		return s.parseExif(parts[0].sliceFrom(before))
	}
	return false
}

// itemTypes returns the type of each item, by item ID.
func (s *analyzer) itemTypes(meta byteSpan) map[int64]string {
	kinds := map[int64]string{}
	s.forEachItem(meta, func(id, _ int64, kind string) { kinds[id] = kind })
	return kinds
}

// forEachItem calls fn for each item with its ID, the file offset of its type field, and its type.
func (s *analyzer) forEachItem(meta byteSpan, fn func(id, typeAt int64, kind string)) {
	info, _ := s.findBox(meta, "iinf")
	version := fieldReader{remaining: s.peek(info, 1)}
	list, _ := s.listBoxes(info.sliceFrom(6 + 2*min(version.readInt(1), 1)))
	for _, b := range list {
		f := fieldReader{remaining: s.peek(b.body, 256)}
		version := f.readInt(4) >> 24
		if b.boxType != "infe" || version < 2 || version > 3 {
			continue
		}
		id := f.readInt(int(2*version - 2))
		f.readBytes(2)
		kind := string(f.readBytes(4))
		if kind == "mime" && strings.Contains(string(f.remaining), "application/rdf+xml") {
			kind = "xmp"
		}
		if !f.truncated {
			fn(id, b.body.start+2*version+4, kind)
		}
	}
}

// itemExtents returns the byte ranges of each item, by item ID (ISO 14496-12 §8.11.3).
func (s *analyzer) itemExtents(file, meta byteSpan) (map[int64][]byteSpan, bool) {
	inline, _ := s.findBox(meta, "idat")
	f := s.readBoxFields(meta, "iloc")
	version, widths := f.readInt(4)>>24, int(f.readInt(2))
	id, index := 2+2*int(min(version/2, 1)), widths&15*int(min(version, 1))
	extents := map[int64][]byteSpan{}
	for n := f.readInt(id); n > 0 && !f.truncated; n-- {
		item, method := f.readInt(id), f.readInt(2*int(min(version, 1)))&15
		external, base := f.readInt(2) != 0, f.readInt(widths>>4&15)
		within := file
		if method == 1 {
			within = inline
		}
		for k := f.readInt(2); k > 0 && s.spendBudget(64); k-- {
			f.readBytes(index)
			offset, size := base+f.readInt(widths>>12), f.readInt(widths>>8&15)
			p, fits := within.subspan(offset, size)
			if !fits || size == 0 || method > 1 || external {
				return nil, false
			}
			extents[item] = append(extents[item], p)
		}
	}
	return extents, !f.truncated
}
