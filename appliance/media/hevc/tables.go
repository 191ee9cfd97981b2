package hevc

// This file holds the constant tables of ITU-T H.265. They are never modified.

// These constants give, for each H.265 syntax element, the index of its first context (probability
// model) in the CABAC arithmetic decoder.
const (
	ctxSAOMerge          = 0
	ctxSAOType           = 1
	ctxSplitCodingUnit   = 2
	ctxTransquantBypass  = 5
	ctxPartMode          = 6
	ctxPrevIntraLumaPred = 7
	ctxChromaMode        = 8
	ctxSplitTransform    = 9
	ctxCBFLuma           = 12
	ctxCBFChroma         = 14
	ctxDeltaQP           = 19
	ctxTransformSkip     = 21
	ctxLastCoeffX        = 23
	ctxLastCoeffY        = 41
	ctxCodedSubBlock     = 59
	ctxSignificantCoeff  = 63
	ctxLevelGreater1     = 105
	ctxLevelGreater2     = 129
	contextCount         = 135
)

// contextInitValues holds the values from which the CABAC probability models of an intra slice are
// initialized. It is the table initValue of H.265 (tables 9-5 to 9-37).
var contextInitValues = [contextCount]uint8{
	153, 200, 139, 141, 157, 154, 184, 184, 63, 153, 138, 138, 111, 141, 94, 138, 182, 154, 154, 154, 154, 139, 139,
	110, 110, 124, 125, 140, 153, 125, 127, 140, 109, 111, 143, 127, 111, 79, 108, 123, 63,
	110, 110, 124, 125, 140, 153, 125, 127, 140, 109, 111, 143, 127, 111, 79, 108, 123, 63,
	91, 171, 134, 141,
	111, 111, 125, 110, 110, 94, 124, 108, 124, 107, 125, 141, 179, 153, 125, 107, 125, 141, 179, 153, 125,
	107, 125, 141, 179, 153, 125, 140, 139, 182, 182, 152, 136, 152, 136, 153, 136, 139, 111, 136, 139, 111,
	140, 92, 137, 138, 140, 152, 138, 139, 153, 74, 149, 92, 139, 107, 122, 152, 140, 179, 166, 182, 140, 227, 122, 197,
	138, 153, 136, 167, 152, 152,
}

// lpsRangeTable is the CABAC table rangeTabLps of H.265. It gives the width of the interval for the
// least probable symbol, indexed by the probability state and by two bits of the current interval
// width.
var lpsRangeTable = [64][4]uint8{
	{128, 176, 208, 240}, {128, 167, 197, 227}, {128, 158, 187, 216}, {123, 150, 178, 205}, {116, 142, 169, 195}, {111, 135, 160, 185}, {105, 128, 152, 175}, {100, 122, 144, 166},
	{95, 116, 137, 158}, {90, 110, 130, 150}, {85, 104, 123, 142}, {81, 99, 117, 135}, {77, 94, 111, 128}, {73, 89, 105, 122}, {69, 85, 100, 116}, {66, 80, 95, 110},
	{62, 76, 90, 104}, {59, 72, 86, 99}, {56, 69, 81, 94}, {53, 65, 77, 89}, {51, 62, 73, 85}, {48, 59, 69, 80}, {46, 56, 66, 76}, {43, 53, 63, 72},
	{41, 50, 59, 69}, {39, 48, 56, 65}, {37, 45, 54, 62}, {35, 43, 51, 59}, {33, 41, 48, 56}, {32, 39, 46, 53}, {30, 37, 43, 50}, {29, 35, 41, 48},
	{27, 33, 39, 45}, {26, 31, 37, 43}, {24, 30, 35, 41}, {23, 28, 33, 39}, {22, 27, 32, 37}, {21, 26, 30, 35}, {20, 24, 29, 33}, {19, 23, 27, 31},
	{18, 22, 26, 30}, {17, 21, 25, 28}, {16, 20, 23, 27}, {15, 19, 22, 25}, {14, 18, 21, 24}, {14, 17, 20, 23}, {13, 16, 19, 22}, {12, 15, 18, 21},
	{12, 14, 17, 20}, {11, 14, 16, 19}, {11, 13, 15, 18}, {10, 12, 15, 17}, {10, 12, 14, 16}, {9, 11, 13, 15}, {9, 11, 12, 14}, {8, 10, 12, 14},
	{8, 9, 11, 13}, {7, 9, 11, 12}, {7, 9, 10, 12}, {7, 8, 10, 11}, {6, 8, 9, 11}, {6, 7, 9, 10}, {6, 7, 8, 9}, {2, 2, 2, 2},
}

// nextStateAfterLPS is the CABAC table transIdxLps of H.265. It gives the probability state that
// follows after a least probable symbol is decoded.
var nextStateAfterLPS = [64]uint8{
	0, 0, 1, 2, 2, 4, 4, 5, 6, 7, 8, 9, 9, 11, 11, 12, 13, 13, 15, 15, 16, 16, 18, 18, 19, 19, 21, 21, 22, 22, 23, 24,
	24, 25, 26, 26, 27, 27, 28, 29, 29, 30, 30, 30, 31, 32, 32, 33, 33, 33, 34, 34, 35, 35, 35, 36, 36, 36, 37, 37, 37, 38, 38, 63,
}

// defaultIntraScalingList is the default scaling list for intra blocks (H.265, table 7-6).
var defaultIntraScalingList = [64]uint8{
	16, 16, 16, 16, 16, 16, 16, 16, 16, 16, 17, 16, 17, 16, 17, 18, 17, 18, 18, 17, 18, 21, 19, 20, 21, 20, 19, 21, 24, 22, 22, 24,
	24, 22, 22, 24, 25, 25, 27, 30, 27, 25, 25, 29, 31, 35, 35, 31, 29, 36, 41, 44, 41, 36, 47, 54, 54, 47, 65, 70, 65, 88, 88, 115,
}

// intraPredAngles is the table intraPredAngle, indexed by intra prediction mode.
var intraPredAngles = [35]int{0, 0, 32, 26, 21, 17, 13, 9, 5, 2, 0, -2, -5, -9, -13, -17, -21, -26, -32, -26, -21, -17, -13, -9, -5, -2, 0, 2, 5, 9, 13, 17, 21, 26, 32}

// chroma422ModeMap maps an intra prediction mode to the chroma mode in 4:2:2 pictures (H.265, table
// 8-3).
var chroma422ModeMap = [35]int{0, 1, 2, 2, 2, 2, 3, 5, 7, 8, 10, 12, 13, 15, 17, 18, 19, 20, 21, 22, 23, 23, 24, 24, 25, 25, 26, 27, 27, 28, 28, 29, 29, 30, 31}

// chromaQPTable maps quantization parameters from 30 upwards to the chroma quantization parameter
// in 4:2:0 pictures (H.265, table 8-10).
var chromaQPTable = [14]int{29, 30, 31, 32, 33, 33, 34, 34, 35, 35, 36, 36, 37, 37}

var levelScale = [6]int{40, 45, 51, 57, 64, 72}

// deblockTCTable is the table of the deblocking threshold tc′ (H.265, table 8-12).
var deblockTCTable = [54]int{18: 1, 1, 1, 1, 1, 1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3, 4, 4, 4, 5, 5, 6, 6, 7, 8, 9, 10, 11, 13, 14, 16, 18, 20, 22, 24}

// significanceContextMap selects the CABAC context (sigCtx in H.265, 9.3.4.2.5) for the flag that
// says whether a coefficient is non-zero. Each row has an entry for each position in a sub-block of
// 4 by 4. The first four rows are selected by which of the sub-blocks to the right and below have
// coefficients. The last row is for a block that consists of one sub-block.
var significanceContextMap = [5][16]uint8{
	{2, 1, 1, 0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0},
	{2, 2, 2, 2, 1, 1, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0},
	{2, 1, 0, 0, 2, 1, 0, 0, 2, 1, 0, 0, 2, 1, 0, 0},
	{2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2, 2},
	{0, 1, 4, 5, 2, 3, 4, 5, 6, 6, 8, 8, 7, 7, 8, 8},
}

// dctMatrix is the left half of the 32-point discrete cosine transform matrix. The right half
// mirrors it.
var dctMatrix = func() (m [32][16]int32) {
	quarter := [33]int32{64, 90, 90, 90, 89, 88, 87, 85, 83, 82, 80, 78, 75, 73, 70, 67, 64, 61, 57, 54, 50, 46, 43, 38, 36, 31, 25, 22, 18, 13, 9, 4, 0}
	for k := range m {
		for n := range m[k] {
			a := k * (2*n + 1) % 128
			if a = min(a, 128-a); a <= 32 {
				m[k][n] = quarter[a]
			} else {
				m[k][n] = -quarter[64-a]
			}
		}
	}
	return m
}()

// The coefficient scan orders.
const (
	scanDiagonal = iota
	scanHorizontal
	scanVertical
)

type scanPosition struct{ x, y uint8 }

// scanTables lists the positions of a square block in each scan order, indexed by the base-2
// logarithm of the block size (H.265, 6.5.3 to 6.5.5).
var scanTables = func() (s [4][3][]scanPosition) {
	for size := range s {
		n := uint8(1) << size
		for sum := range 2*n - 1 {
			for x := sum - min(sum, n-1); x <= min(sum, n-1); x++ {
				s[size][scanDiagonal] = append(s[size][scanDiagonal], scanPosition{x, sum - x})
			}
		}
		for i := range n * n {
			s[size][scanHorizontal] = append(s[size][scanHorizontal], scanPosition{i % n, i / n})
			s[size][scanVertical] = append(s[size][scanVertical], scanPosition{i / n, i % n})
		}
	}
	return s
}()
