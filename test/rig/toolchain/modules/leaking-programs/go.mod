module homeostat.dev/test/rig/toolchain/leaking-programs

go 1.27.0
