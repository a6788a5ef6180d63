#include "textflag.h"

// No branch and no address depends on keys or data.
//
// X0 to X7 have eight pieces of 16 bytes. R11 points to their tweaks, and R12 to those of the next eight pieces. The
// integer unit computes these between the rounds, from the tweak in R9:R8.

// TWEAK stores the tweak, and multiplies it by x in GF(2^128).
#define TWEAK(at, to) \
	MOVQ R8, at(to); MOVQ R9, (at+8)(to); \
	MOVQ R9, R10; SARQ $63, R10; ANDQ $0x87, R10; \
	ADDQ R8, R8; ADCQ R9, R9; XORQ R10, R8

#define ONE(OP, at) MOVOU at(BX), X8; OP X8, X0

// BEGIN encrypts the block's number in X0, and stores the first eight tweaks.
#define BEGIN \
	ONE(PXOR, 0); ONE(AESENC, 16); ONE(AESENC, 32); ONE(AESENC, 48); ONE(AESENC, 64); \
	ONE(AESENC, 80); ONE(AESENC, 96); ONE(AESENC, 112); ONE(AESENC, 128); ONE(AESENC, 144); \
	ONE(AESENC, 160); ONE(AESENC, 176); ONE(AESENC, 192); ONE(AESENC, 208); ONE(AESENCLAST, 224); \
	MOVQ X0, R8; PSRLO $8, X0; MOVQ X0, R9; \
	LEAQ 0(SP), R11; LEAQ 128(SP), R12; \
	TWEAK(0, R11); TWEAK(16, R11); TWEAK(32, R11); TWEAK(48, R11); \
	TWEAK(64, R11); TWEAK(80, R11); TWEAK(96, R11); TWEAK(112, R11); \
	MOVQ $32, CX

#define ROUND(OP, at) \
	MOVOU at(AX), X8; \
	OP X8, X0; OP X8, X1; OP X8, X2; OP X8, X3; OP X8, X4; OP X8, X5; OP X8, X6; OP X8, X7

#define LOAD(at, X) MOVOU at(SI), X; MOVOU at(R11), X9; PXOR X9, X
#define STORE(at, X) MOVOU at(R11), X9; PXOR X9, X; MOVOU X, at(DI)

#define EIGHT_PIECES(OP, LAST) \
	LOAD(0, X0); LOAD(16, X1); LOAD(32, X2); LOAD(48, X3); \
	LOAD(64, X4); LOAD(80, X5); LOAD(96, X6); LOAD(112, X7); \
	ROUND(PXOR, 0); \
	ROUND(OP, 16); TWEAK(0, R12); ROUND(OP, 32); TWEAK(16, R12); \
	ROUND(OP, 48); TWEAK(32, R12); ROUND(OP, 64); TWEAK(48, R12); \
	ROUND(OP, 80); TWEAK(64, R12); ROUND(OP, 96); TWEAK(80, R12); \
	ROUND(OP, 112); TWEAK(96, R12); ROUND(OP, 128); TWEAK(112, R12); \
	ROUND(OP, 144); ROUND(OP, 160); ROUND(OP, 176); ROUND(OP, 192); ROUND(OP, 208); ROUND(LAST, 224); \
	STORE(0, X0); STORE(16, X1); STORE(32, X2); STORE(48, X3); \
	STORE(64, X4); STORE(80, X5); STORE(96, X6); STORE(112, X7); \
	XCHGQ R11, R12; ADDQ $128, SI; ADDQ $128, DI

TEXT ·encryptBlock(SB), NOSPLIT, $256-40
	MOVQ keys+0(FP), AX
	MOVQ tweak+8(FP), BX
	MOVQ dst+16(FP), DI
	MOVQ src+24(FP), SI
	MOVQ number+32(FP), X0
	BEGIN

loop:
	EIGHT_PIECES(AESENC, AESENCLAST)
	DECQ CX
	JNZ  loop
	RET

TEXT ·decryptBlock(SB), NOSPLIT, $256-40
	MOVQ keys+0(FP), AX
	MOVQ tweak+8(FP), BX
	MOVQ dst+16(FP), DI
	MOVQ src+24(FP), SI
	MOVQ number+32(FP), X0
	BEGIN

loop:
	EIGHT_PIECES(AESDEC, AESDECLAST)
	DECQ CX
	JNZ  loop
	RET

TEXT ·subWord(SB), NOSPLIT, $0-12
	MOVL            w+0(FP), AX
	MOVQ            AX, X0
	PSHUFD          $0, X0, X0
	AESKEYGENASSIST $0, X0, X0
	MOVQ            X0, AX
	MOVL            AX, ret+8(FP)
	RET

TEXT ·invMixColumns(SB), NOSPLIT, $0-8
	MOVQ   key+0(FP), AX
	MOVOU  (AX), X0
	AESIMC X0, X0
	MOVOU  X0, (AX)
	RET
