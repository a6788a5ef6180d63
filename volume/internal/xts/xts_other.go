//go:build !amd64

package xts

func accelerated(*[64]byte) blockCipher { return nil }
