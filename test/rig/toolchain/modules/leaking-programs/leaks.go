// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"sync"
)

func filled(size int) []byte {
	bytes := make([]byte, size)
	for i := range bytes {
		bytes[i] = byte(i)
	}
	return bytes
}

// shipped never gets anything: whoever should send to it was removed long ago.
var shipped = make(chan int)

// watchOrder leaks a goroutine for each request: it waits for ever, and holds the order.
func watchOrder() string {
	order := filled(keepBytes)
	go func() {
		number := <-shipped
		order[0] = byte(number)
	}()
	return "the order is watched"
}

var (
	pictures     [][]byte
	picturesLock sync.Mutex
)

// scratchSize is what one request throws away.
const scratchSize = 4 << 20

// resizePicture leaks a little on top of much garbage: the heap goes up and down like a saw.
func resizePicture() string {
	// One at a time: the requests that pile up on a busy machine would fill the limit with no leak at all.
	picturesLock.Lock()
	defer picturesLock.Unlock()
	scratch := filled(scratchSize)
	small := make([]byte, keepBytes)
	copy(small, scratch)
	pictures = append(pictures, small)
	return fmt.Sprintf("%d pictures", len(pictures))
}

var (
	sales     int
	salesLock sync.Mutex
	reports   [][]byte
	// reportEvery is the number of sales between two reports.
	reportEvery = setting("REPORT_EVERY", 80)
)

// countSale leaks in steps: every so many sales a report is made, and all reports are kept.
func countSale() string {
	salesLock.Lock()
	defer salesLock.Unlock()
	sales++
	if sales%reportEvery == 0 {
		reports = append(reports, filled(keepBytes*reportEvery))
	}
	return fmt.Sprintf("%d sales, %d reports", sales, len(reports))
}
