#include "textflag.h"

// This file implements the compression function of SHA-256 (FIPS 180-4, section 6.2.2) in two phases,
// because the message schedule and the working variables do not fit into the registers together.
//
// The first phase keeps the latest 16 words of the schedule in R0 to R15. It adds the round constant
// to each word, and stores the 64 sums on the stack. The second phase runs the rounds, with the
// working variables in R0 to R7. Both phases rename registers instead of moving their values.

#define nextConstant R16 // the next round constant
#define sums         R17 // the next sum on the stack
#define remaining    R19 // the number of iterations that the current loop has left
#define pointer      R20 // the block in the first phase, and the state in the second
#define t0           R21
#define t1           R22
#define t2           R23

// LOAD reads the next two big-endian words of the block.
#define LOAD(w0, w1) \
	LDPW.P 8(pointer), (w0, w1); \
	REVW   w0, w0;               \
	REVW   w1, w1

// STORE adds the next two round constants to two words, and stores the sums.
#define STORE(w0, w1) \
	LDPW.P 8(nextConstant), (t0, t1); \
	ADDW   w0, t0;                 \
	ADDW   w1, t1;                 \
	STPW.P (t0, t1), 8(sums)

// EXTEND computes the next word of the schedule. Each argument wN holds the word that is N places
// before the new one, which replaces w16.
#define EXTEND(w16, w15, w7, w2) \
	RORW $7, w15, t0; \
	RORW $17, w2, t1; \
	EORW w15@>18, t0; \
	ADDW w7, w16;     \
	EORW w2@>19, t1;  \
	EORW w15>>3, t0;  \
	EORW w2>>10, t1;  \
	ADDW t0, w16;     \
	ADDW t1, w16

// ROUND runs one round with the given sum of a word and a constant. It leaves the new a in h, and the
// new e in d. It computes Maj(a, b, c) as ((a^b) & (b^c)) ^ b. The register bc must hold b^c, and ab
// receives a^b, which is the b^c of the next round.
#define ROUND(a, b, c, d, e, f, g, h, sum, ab, bc) \
	RORW $6, e, t0; \
	EORW f, g, t1;  \
	ADDW sum, h;    \
	EORW e@>11, t0; \
	ANDW e, t1;     \
	RORW $2, a, t2; \
	EORW e@>25, t0; \
	EORW g, t1;     \
	EORW a, b, ab;  \
	EORW a@>13, t2; \
	ADDW t1, h;     \
	ANDW ab, bc;    \
	EORW a@>22, t2; \
	ADDW t0, h;     \
	EORW b, bc;     \
	ADDW h, d;      \
	ADDW bc, h;     \
	ADDW t2, h

// ACCUMULATE adds two working variables to the next two words of the state.
#define ACCUMULATE(v0, v1) \
	LDPW   (pointer), (t0, t1); \
	ADDW   v0, t0;              \
	ADDW   v1, t1;              \
	STPW.P (t0, t1), 8(pointer)

// func compress(state *[8]uint32, block *[64]byte, constants *[64]uint32)
TEXT ·compress(SB), 0, $256-24
	MOVD block+8(FP), pointer
	MOVD constants+16(FP), nextConstant
	MOVD $schedule-256(SP), sums

	LOAD(R0, R1)
	LOAD(R2, R3)
	LOAD(R4, R5)
	LOAD(R6, R7)
	LOAD(R8, R9)
	LOAD(R10, R11)
	LOAD(R12, R13)
	LOAD(R14, R15)
	STORE(R0, R1)
	STORE(R2, R3)
	STORE(R4, R5)
	STORE(R6, R7)
	STORE(R8, R9)
	STORE(R10, R11)
	STORE(R12, R13)
	STORE(R14, R15)
	MOVD $3, remaining

sixteenWords:
	EXTEND(R0, R1, R9, R14)
	EXTEND(R1, R2, R10, R15)
	STORE(R0, R1)
	EXTEND(R2, R3, R11, R0)
	EXTEND(R3, R4, R12, R1)
	STORE(R2, R3)
	EXTEND(R4, R5, R13, R2)
	EXTEND(R5, R6, R14, R3)
	STORE(R4, R5)
	EXTEND(R6, R7, R15, R4)
	EXTEND(R7, R8, R0, R5)
	STORE(R6, R7)
	EXTEND(R8, R9, R1, R6)
	EXTEND(R9, R10, R2, R7)
	STORE(R8, R9)
	EXTEND(R10, R11, R3, R8)
	EXTEND(R11, R12, R4, R9)
	STORE(R10, R11)
	EXTEND(R12, R13, R5, R10)
	EXTEND(R13, R14, R6, R11)
	STORE(R12, R13)
	EXTEND(R14, R15, R7, R12)
	EXTEND(R15, R0, R8, R13)
	STORE(R14, R15)
	SUB  $1, remaining
	CBNZ remaining, sixteenWords

	MOVD state+0(FP), pointer
	LDPW 0(pointer), (R0, R1)
	LDPW 8(pointer), (R2, R3)
	LDPW 16(pointer), (R4, R5)
	LDPW 24(pointer), (R6, R7)
	EORW R1, R2, R11
	MOVD $schedule-256(SP), sums
	MOVD $8, remaining

eightRounds:
	LDPW.P 8(sums), (R8, R9)
	ROUND(R0, R1, R2, R3, R4, R5, R6, R7, R8, R10, R11)
	ROUND(R7, R0, R1, R2, R3, R4, R5, R6, R9, R11, R10)
	LDPW.P 8(sums), (R8, R9)
	ROUND(R6, R7, R0, R1, R2, R3, R4, R5, R8, R10, R11)
	ROUND(R5, R6, R7, R0, R1, R2, R3, R4, R9, R11, R10)
	LDPW.P 8(sums), (R8, R9)
	ROUND(R4, R5, R6, R7, R0, R1, R2, R3, R8, R10, R11)
	ROUND(R3, R4, R5, R6, R7, R0, R1, R2, R9, R11, R10)
	LDPW.P 8(sums), (R8, R9)
	ROUND(R2, R3, R4, R5, R6, R7, R0, R1, R8, R10, R11)
	ROUND(R1, R2, R3, R4, R5, R6, R7, R0, R9, R11, R10)
	SUB    $1, remaining
	CBNZ   remaining, eightRounds

	ACCUMULATE(R0, R1)
	ACCUMULATE(R2, R3)
	ACCUMULATE(R4, R5)
	ACCUMULATE(R6, R7)
	RET
