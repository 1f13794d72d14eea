// SPDX-License-Identifier: Apache-2.0
// Argo CD's ApplicationSet controller, without the rest of its binary.
package main

import (
	"os"

	controller "github.com/argoproj/argo-cd/v3/cmd/argocd-applicationset-controller/commands"
)

func main() {
	if controller.NewCommand().Execute() != nil {
		os.Exit(1)
	}
}
