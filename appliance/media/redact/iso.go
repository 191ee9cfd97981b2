package redact

import "slices"

// box is one of ISO 14496-12, of which films, HEIC and AVIF are made.
type box struct {
	name        string
	whole, body span
}

// maxBoxes bounds those side by side: a film in fragments has two for each second or so.
const maxBoxes = 1 << 17

// boxes returns those of a part, up to the first that is none; whole says that nothing is left.
func (s *survey) boxes(p span) (list []box, whole bool) {
	for p.size() >= 8 && len(list) < maxBoxes {
		f := fields{b: s.head(p, 16)}
		size, name, head := f.number(4), string(f.take(4)), int64(8)
		switch size {
		case 0:
			size = p.size()
		case 1:
			size, head = f.number(8), 16
		}
		b, fits := p.part(0, size)
		if f.short || !fits || size < head {
			return list, false
		}
		list, p.at = append(list, box{name, b, b.from(head)}), b.end
	}
	return list, p.size() < 8
}

// find returns the body of the first box at a path of names.
func (s *survey) find(p span, path ...string) (span, bool) {
	for _, name := range path {
		list, _ := s.boxes(p)
		i := slices.IndexFunc(list, func(b box) bool { return b.name == name })
		if i < 0 {
			return span{}, false
		}
		p = list[i].body
	}
	return p, true
}

// table returns the body of a box at a path; it is short if there is none.
func (s *survey) table(p span, path ...string) *fields {
	body, _ := s.find(p, path...)
	return &fields{b: s.all(body)}
}

// open lets the size and the name of a box go out.
func (s *survey) open(b box) { s.keep(span{b.whole.at, b.body.at}) }

// free makes of a box one that readers pass over.
func (s *survey) free(b box) {
	s.open(b)
	s.write(b.whole.at+4, []byte("free"))
}

// sieve keeps the boxes of a part that are among some, and goes into those among others.
func (s *survey) sieve(p span, kept, entered string) bool {
	list, whole := s.boxes(p)
	for _, b := range list {
		switch {
		case among(b.name, kept):
			s.keep(b.whole)
		case among(b.name, entered):
			s.open(b)
			whole = s.try(func() bool { return s.sieve(b.body, kept, entered) }) && whole
		default:
			s.free(b)
		}
	}
	return whole
}

// iso takes a film or a picture. Of its data only that goes out to which a track of pictures
// or of sound leads, or an item that is understood.
func (s *survey) iso(all span) bool {
	list, _ := s.boxes(all) // what makers put behind the boxes stays at home
	if len(list) == 0 || !among(list[0].name, "ftyp,moov,mdat,wide,free,skip,pnot") {
		return false
	}
	fragments := slices.ContainsFunc(list, func(b box) bool { return b.name == "moof" })
	shows := false
	for _, b := range list {
		ok := true
		switch s.open(b); {
		case among(b.name, "ftyp,styp,sidx,mfra"), b.name == "mdat" && fragments:
			s.keep(b.body)
		case b.name == "mdat":
		case b.name == "moov":
			ok, shows = s.movie(all, b.body, fragments), true
		case b.name == "moof":
			ok = s.sieve(b.body, "mfhd,tfhd,tfdt,trun,sbgp,sgpd,sdtp", "traf")
		case b.name == "meta" && s.hasItems(b.body):
			ok, shows = s.items(all, b.body), true
		case b.name == "mpvd" && s.try(func() bool { return s.iso(b.body) }): // the film of a photo
		default:
			s.free(b)
		}
		if !ok {
			return false
		}
	}
	return shows
}

// movie takes the tracks of pictures and sound. Others have subtitles, the way that the camera
// went, and the like: they are taken out of the film, which cannot be done where it comes in fragments.
func (s *survey) movie(all, moov span, fragments bool) bool {
	list, whole := s.boxes(moov)
	plays := false
	for _, b := range list {
		handler := ""
		if b.name == "trak" {
			f := s.table(b.body, "mdia", "hdlr")
			f.take(8)
			handler = string(f.take(4))
		}
		switch {
		case among(b.name, "mvhd,mvex"):
			s.keep(b.whole)
		case among(handler, "vide,soun,pict"):
			s.open(b)
			whole, plays = whole && s.track(all, b.body, handler != "soun"), true
		case b.name == "trak" && fragments:
			return false
		default:
			s.free(b)
		}
	}
	return whole && plays
}

// track takes one. Frames that are files with an Exif of their own, or of an unknown kind, are not understood.
func (s *survey) track(all, trak span, pictures bool) bool {
	tables, found := s.find(trak, "mdia", "minf", "stbl")
	described, _ := s.find(tables, "stsd")
	codings, _ := s.boxes(described.from(8))
	odd := func(b box) bool {
		return !among(b.name, "avc1,avc3,hvc1,hev1,dvh1,dvhe,av01,vp08,vp09,mp4v,s263,h263,apch,apcn,apcs,apco,ap4h,ap4x")
	}
	if !found || len(codings) == 0 || pictures && slices.ContainsFunc(codings, odd) {
		return false
	}
	return s.sieve(trak, "tkhd,edts,tapt,mdhd,hdlr,vmhd,smhd,nmhd,dinf,stsd,stts,ctts,cslg,stss,stps,sdtp,stsc,stsz,stco,co64,sgpd,sbgp", "mdia,minf,stbl") &&
		s.samples(all, tables, s.frameBytes(codings[0], pictures))
}

// frameBytes is how long a sample is whose table says 1, as old QuickTime does of plain sound; 0 if not known.
func (s *survey) frameBytes(coding box, pictures bool) int64 {
	if pictures || !among(coding.name, "sowt,twos,raw ,in24,in32,fl32,fl64,ulaw,alaw") {
		return 0
	}
	f := fields{b: s.head(coding.body, 44)}
	f.take(8)
	version := f.number(2)
	f.take(6)
	channels, bits := f.number(2), f.number(2)
	if f.take(16); version == 1 {
		return f.number(4)
	}
	if among(coding.name, "ulaw,alaw") {
		return channels
	}
	return channels * bits / 8
}

// samples keeps the data of a track, chunk by chunk (ISO 14496-12 §8.7).
func (s *survey) samples(all, tables span, frame int64) bool {
	sizes, runs, chunks, width := s.table(tables, "stsz"), s.table(tables, "stsc"), s.table(tables, "stco"), 4
	if len(chunks.b) == 0 {
		chunks, width = s.table(tables, "co64"), 8
	}
	sizes.take(4)
	each := sizes.number(4)
	if sizes.take(4); each == 1 {
		each = frame
	}
	runs.take(8)
	chunks.take(4)
	var inChunk int64
	for i, n := int64(1), chunks.number(4); i <= n && s.spend(1); i++ {
		for len(runs.b) >= 12 && int64(be.Uint32(runs.b)) <= i {
			inChunk = int64(be.Uint32(runs.take(12)[4:]))
		}
		size := inChunk * each
		for k := int64(0); each == 0 && k < inChunk && !sizes.short; k++ {
			size += sizes.number(4)
		}
		p, fits := all.part(chunks.number(width), size)
		if !fits || sizes.short || chunks.short {
			return false
		}
		s.keep(p)
	}
	return !sizes.short && !chunks.short
}
