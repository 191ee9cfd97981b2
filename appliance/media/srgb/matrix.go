package srgb

import "math"

type matrix3x3 [3][3]float32

func identityMatrix() matrix3x3 { return diagonalMatrix(1, 1, 1) }

func diagonalMatrix(a, b, c float32) matrix3x3 { return matrix3x3{{a, 0, 0}, {0, b, 0}, {0, 0, c}} }

// The X and Z coordinates of D50, the white point of ICC profiles. Its Y is 1.
const d50X, d50Z = 0.9642, 0.8249

// xyzToSRGB returns the matrix that converts XYZ with the white point D50 to linear sRGB.
func xyzToSRGB() matrix3x3 {
	return matrix3x3{{3.1339, -1.6169, -0.4906}, {-0.9788, 1.9161, 0.0335}, {0.0719, -0.2290, 1.4052}}
}

func (m *matrix3x3) mulVector(a, b, c float32) (x, y, z float32) {
	return m[0][0]*a + m[0][1]*b + m[0][2]*c, m[1][0]*a + m[1][1]*b + m[1][2]*c, m[2][0]*a + m[2][1]*b + m[2][2]*c
}

func (m matrix3x3) mul(n matrix3x3) (product matrix3x3) {
	for i := range 3 {
		product[0][i], product[1][i], product[2][i] = m.mulVector(n[0][i], n[1][i], n[2][i])
	}
	return product
}

// inverse returns the inverse of m. Its elements are not finite if m is singular.
func (m matrix3x3) inverse() matrix3x3 {
	var adjugate matrix3x3
	for i := range 3 {
		for j := range 3 {
			adjugate[j][i] = m[(i+1)%3][(j+1)%3]*m[(i+2)%3][(j+2)%3] - m[(i+1)%3][(j+2)%3]*m[(i+2)%3][(j+1)%3]
		}
	}
	scale := 1 / m.mul(adjugate)[0][0]
	return adjugate.mul(diagonalMatrix(scale, scale, scale))
}

// snapToIdentity returns the identity if the gamut matrix m is close to it or is not finite, and m
// otherwise.
func (m matrix3x3) snapToIdentity() matrix3x3 {
	distance := 0.0
	for i := range 3 {
		distance += math.Abs(float64(m[i][i] - 1))
	}
	if distance < 0.02 || math.IsNaN(distance) || math.IsInf(distance, 0) {
		return identityMatrix()
	}
	return m
}

// Chromaticities holds the CIE x and y coordinates of white, red, green and blue, in that order.
type Chromaticities [4][2]float32

// gamut computes the gamut matrix. It adapts the white point with the Bradford transform (annex E).
func (c Chromaticities) gamut() matrix3x3 {
	var primaries matrix3x3
	for i, p := range c[1:] {
		primaries[0][i], primaries[1][i], primaries[2][i] = p[0], p[1], 1-p[0]-p[1]
	}
	whiteX, whiteZ := c[0][0]/c[0][1], (1-c[0][0]-c[0][1])/c[0][1]
	inverse := primaries.inverse()
	toXYZ := primaries.mul(diagonalMatrix(inverse.mulVector(whiteX, 1, whiteZ)))

	bradford := matrix3x3{{0.8951, 0.2664, -0.1614}, {-0.7502, 1.7135, 0.0367}, {0.0389, -0.0685, 1.0296}}
	from, to := diagonalMatrix(bradford.mulVector(whiteX, 1, whiteZ)), diagonalMatrix(bradford.mulVector(d50X, 1, d50Z))
	adaptation := bradford.inverse().mul(to).mul(from.inverse()).mul(bradford)
	return xyzToSRGB().mul(adaptation).mul(toXYZ).snapToIdentity()
}
