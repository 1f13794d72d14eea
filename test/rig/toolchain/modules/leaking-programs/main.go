// SPDX-License-Identifier: Apache-2.0

// Program leaking-programs is several small web servers in one: its argument says which. They serve
// tests of the operator, and lose no request when their pod goes.
//
//	leaking-programs goroutines|garbage|reports|flat|names|follower
package main

import (
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
)

// programs maps each name to what it does for a request to /work.
var programs = map[string]func() string{
	"goroutines": watchOrder,
	"garbage":    resizePicture,
	"reports":    countSale,
	"flat":       func() string { return "nothing is kept" },
	"names":      lookUpName,
	"follower":   renderPage,
}

const (
	// A pod that must end serves on until no customer has come for so long: others may still send to it.
	quiet = 5 * time.Second
	// As long as a database might take, so that there is always something to finish.
	answerTime = 50 * time.Millisecond
)

func setting(name string, otherwise int) int {
	value, err := strconv.Atoi(os.Getenv(name))
	if err != nil {
		return otherwise
	}
	return value
}

// keepBytes is how much a program keeps of each request.
var keepBytes = setting("KEEP_BYTES", 100_000)

func main() {
	work := programs[os.Args[len(os.Args)-1]]
	if work == nil {
		fmt.Fprintln(os.Stderr, "name one of the programs")
		os.Exit(2)
	}
	var open, lastCustomer atomic.Int64
	http.HandleFunc("/ready", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ready") })
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		open.Add(1)
		defer open.Add(-1)
		lastCustomer.Store(time.Now().UnixNano())
		text := "hello"
		if r.URL.Path == "/work" {
			text = work()
		}
		time.Sleep(answerTime)
		fmt.Fprintln(w, text)
	})
	ending := make(chan os.Signal, 1)
	signal.Notify(ending, syscall.SIGTERM)
	go func() {
		<-ending
		lastCustomer.Store(time.Now().UnixNano())
		for open.Load() > 0 || time.Since(time.Unix(0, lastCustomer.Load())) < quiet {
			time.Sleep(answerTime)
		}
		// The last answer is written by now, but perhaps not sent.
		time.Sleep(answerTime)
		os.Exit(0)
	}()
	fmt.Fprintln(os.Stderr, http.ListenAndServe(fmt.Sprintf(":%d", setting("PORT", 8080)), nil))
	os.Exit(1)
}
