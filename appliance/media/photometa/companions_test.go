package photometa_test

import (
	"testing"

	"redhen/appliance/media/photometa"
)

func FuzzCompanionNames(f *testing.F) {
	for _, name := range []string{"", ".MP", "()", "a_HEVC(1).MOV", "P.MP~2.jpg", "a-edited(2).jpg", "IMG_E1234.HEIC", "\u212aAE1234.jpg"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		stem := photometa.Stem(name)
		if base, number := photometa.CutCopyNumber(stem); base+number != stem {
			t.Errorf("%q is split into %q and %q", stem, base, number)
		}
		if stems := photometa.CompanionStems(name); stems[0] != stem {
			t.Errorf("the stems %q do not begin with %q", stems, stem)
		}
		if original, isEdited := photometa.OriginalStem(name); !isEdited && original != stem {
			t.Errorf("the unedited file %q has the original %q", name, original)
		}
	})
}
