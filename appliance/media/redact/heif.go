package redact

import "strings"

// hasItems tells the box that has the pictures of a HEIC or AVIF from that of the same name in which a film is described.
func (s *survey) hasItems(meta span) bool {
	f := s.table(meta.from(4), "hdlr")
	f.take(8)
	return string(f.take(4)) == "pict"
}

// items takes those of ISO 23008-12: pictures, Exif and XMP. One of another kind goes out as zeros,
// unless it is the picture that is shown.
func (s *survey) items(all, meta span) bool {
	const properties = "ipma,hvcC,av1C,avcC,ispe,pixi,colr,irot,imir,clap,pasp,auxC,clli,mdcv,cclv,amve,rloc,lsel,a1op,a1lx,oinf,tols"
	s.keep(span{meta.at, meta.at + 4})
	meta = meta.from(4)
	list, whole := s.boxes(meta)
	for _, b := range list {
		switch s.open(b); {
		case among(b.name, "hdlr,dinf,pitm,iinf,iref,iloc,grpl"):
			s.keep(b.body)
		case b.name == "iprp":
			whole = s.sieve(b.body, properties, "ipco") && whole
		case b.name != "idat":
			s.free(b)
		}
	}
	f := s.table(meta, "pitm")
	shown := f.number(2 + 2*int(min(f.number(4)>>24, 1)))
	kinds, shows := s.kinds(meta), false
	places, ok := s.places(all, meta)
	previews := s.dropPreviews(meta)
	for id, parts := range places {
		if previews[id] {
			continue
		}
		understood := s.try(func() bool { return s.item(kinds[id], parts) })
		shows = shows || understood && id == shown
	}
	return whole && ok && shows
}

// dropPreviews returns the items that are thumbnails, or tiles of one. It renames their type and
// their references, so that viewers pass over them.
func (s *survey) dropPreviews(meta span) map[int64]bool {
	const unknown = "skip"
	refs, _ := s.find(meta, "iref")
	width := 2 + 2*int(min((&fields{b: s.head(refs, 1)}).number(1), 1))
	list, _ := s.boxes(refs.from(4))
	previews := map[int64]bool{}
	for _, name := range []string{"thmb", "dimg"} {
		for _, b := range list {
			f := fields{b: s.all(b.body)}
			switch from := f.number(width); {
			case b.name == name && name == "thmb":
				previews[from] = true
				s.write(b.whole.at+4, []byte(unknown))
			case b.name == name && previews[from]:
				for n := f.number(2); n > 0 && !f.short; n-- {
					previews[f.number(width)] = true
				}
			}
		}
	}
	s.eachItem(meta, func(id, typeAt int64, _ string) {
		if previews[id] {
			s.write(typeAt, []byte(unknown))
		}
	})
	return previews
}

func (s *survey) item(kind string, parts []span) bool {
	switch {
	case among(kind, "hvc1,av01,avc1,grid,iden,iovl,tmap"):
		for _, p := range parts {
			s.keep(p)
		}
		return true
	case len(parts) != 1:
		return false
	case kind == "jpeg":
		return s.photo(parts[0])
	case kind == "xmp":
		s.xmp(parts[0])
		return true
	case kind == "Exif":
		f := fields{b: s.head(parts[0], 4)}
		before := 4 + f.number(4)
		s.keep(span{parts[0].at, parts[0].from(min(before, 10)).at})
		return s.exif(parts[0].from(before))
	}
	return false
}

// kinds returns those of the items, by their numbers.
func (s *survey) kinds(meta span) map[int64]string {
	kinds := map[int64]string{}
	s.eachItem(meta, func(id, _ int64, kind string) { kinds[id] = kind })
	return kinds
}

// eachItem calls fn with the number of each item, where its type stands in the file, and its kind.
func (s *survey) eachItem(meta span, fn func(id, typeAt int64, kind string)) {
	info, _ := s.find(meta, "iinf")
	version := fields{b: s.head(info, 1)}
	list, _ := s.boxes(info.from(6 + 2*min(version.number(1), 1)))
	for _, b := range list {
		f := fields{b: s.head(b.body, 256)}
		version := f.number(4) >> 24
		if b.name != "infe" || version < 2 || version > 3 {
			continue
		}
		id := f.number(int(2*version - 2))
		f.take(2)
		kind := string(f.take(4))
		if kind == "mime" && strings.Contains(string(f.b), "application/rdf+xml") {
			kind = "xmp"
		}
		if !f.short {
			fn(id, b.body.at+2*version+4, kind)
		}
	}
}

// places returns where the bytes of the items are (ISO 14496-12 §8.11.3).
func (s *survey) places(all, meta span) (map[int64][]span, bool) {
	inline, _ := s.find(meta, "idat")
	f := s.table(meta, "iloc")
	version, widths := f.number(4)>>24, int(f.number(2))
	id, index := 2+2*int(min(version/2, 1)), widths&15*int(min(version, 1))
	places := map[int64][]span{}
	for n := f.number(id); n > 0 && !f.short; n-- {
		item, method := f.number(id), f.number(2*int(min(version, 1)))&15
		elsewhere, base := f.number(2) != 0, f.number(widths>>4&15)
		within := all
		if method == 1 {
			within = inline
		}
		for k := f.number(2); k > 0 && s.spend(64); k-- {
			f.take(index)
			offset, size := base+f.number(widths>>12), f.number(widths>>8&15)
			p, fits := within.part(offset, size)
			if !fits || size == 0 || method > 1 || elsewhere {
				return nil, false
			}
			places[item] = append(places[item], p)
		}
	}
	return places, !f.short
}
