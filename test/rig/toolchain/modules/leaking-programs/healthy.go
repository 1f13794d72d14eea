// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

var (
	names     = map[int][]byte{}
	namesLock sync.Mutex
	// allNames is how many there are: the first of each is looked up, and all others are known.
	allNames = setting("NAMES", 300)
)

// lookUpName is no leak but a warm-up: the more names are known, the fewer are new.
func lookUpName() string {
	namesLock.Lock()
	defer namesLock.Unlock()
	name := rand.IntN(allNames)
	if names[name] == nil {
		names[name] = filled(keepBytes)
	}
	return fmt.Sprintf("%d of %d names", len(names), allNames)
}

var (
	page      atomic.Pointer[[]byte]
	following sync.Once
)

// renderPage keeps nothing. With GOGC=off its garbage fills whatever the soft limit of the runtime allows.
func renderPage() string {
	following.Do(func() { go followLimit() })
	bytes := filled(keepBytes)
	page.Store(&bytes)
	return "the page is rendered"
}

// followLimit keeps the soft limit at the share AUTOMEMLIMIT of the container's limit, also after a resize.
func followLimit() {
	share, err := strconv.ParseFloat(os.Getenv("AUTOMEMLIMIT"), 64)
	if err != nil {
		panic(err)
	}
	for ; ; time.Sleep(10 * time.Second) {
		for _, file := range []string{"memory.max", "memory/memory.limit_in_bytes"} {
			text, _ := os.ReadFile("/sys/fs/cgroup/" + file)
			if limit, err := strconv.ParseFloat(strings.TrimSpace(string(text)), 64); err == nil {
				debug.SetMemoryLimit(int64(share * limit))
			}
		}
	}
}
