# SPDX-License-Identifier: Apache-2.0
SHELL := /bin/bash
.DEFAULT_GOAL := help
export PATH := $(CURDIR)/node_modules/.bin:$(PATH)

COMMA := ,
INSTALLED := node_modules/.package-lock.json
RUN_TESTS := exec node test/runner/main.ts

.PHONY: help
help: ## Print the targets
	@printf 'Homeostat: a Kubernetes operator that keeps a cluster inside its invariants.\n\n'
	@grep -hE '^[a-z-]+:.*## ' $(MAKEFILE_LIST) | sort | awk -F':.*## ' '{ printf "  make %-14s %s\n", $$1, $$2 }'
	@printf '\nStart with `make demo` (the product at work) or `make test`. A pull request must also pass `make test-live`.\n'

$(INSTALLED): package.json package-lock.json
	@command -v npm >/dev/null || { echo 'npm is missing: install Node.js 26 or later with npm'; exit 1; }
	@echo 'Installing npm packages ...'
	@node -e 'setInterval(() => console.log("  still installing"), 10000)' & trap "kill $$! 2>/dev/null" EXIT; \
	  npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
	@touch $@

.PHONY: install
install: $(INSTALLED) ## Install the npm packages

.PHONY: tools
tools: $(INSTALLED) ## Install or build the programs that the tests run, once, into a cache (LONG=1: those of test-long)
	@$(if $(LONG),HOMEOSTAT_TEST_LONG=1) node test/rig/toolchain/main.ts ensure $(if $(LONG),--gitops)

# npm and some version managers export NODE as the path of Node.js.
DEMO_NODE = $(if $(findstring /,$(NODE)),,$(NODE))
.PHONY: demo
demo: known-scenario $(INSTALLED) ## Watch a leak healed and a bad release rolled back (SCENARIO=name plays one, KEEP=1 keeps the cluster)
	@exec node demo/main.ts $(if $(LONG),--long) $(if $(SHORT),--short) \
	  $(if $(DEMO_NODE),--node="$$NODE") $(if $(SCENARIO),--scenario="$$SCENARIO") $(if $(KEEP),--keep="$$KEEP")

# On a fresh clone, refuses a misspelled scenario before the packages are installed.
SCENARIOS := $(sort $(basename $(notdir $(wildcard demo/scenarios/*))))
.PHONY: known-scenario
known-scenario:
	@shopt -s nocasematch; for name in '' $(SCENARIOS); do [[ $$SCENARIO == "$$name" ]] && exit; done; \
	  echo "Unknown SCENARIO \"$$SCENARIO\". Choose one of: $(subst $() ,$(COMMA) ,$(SCENARIOS))." >&2; exit 2

.PHONY: check
check: $(INSTALLED) ## Types, lint, import directions, unused code, generated files
	@npm run -s check

.PHONY: test
test: $(INSTALLED) ## The checks, and the fast tests that need only Node
	@$(RUN_TESTS) test

.PHONY: test-loop
test-loop: $(INSTALLED) ## The slow tests that need only Node: most run the whole control loop
	@$(RUN_TESTS) test-loop

.PHONY: test-live
test-live: $(INSTALLED) ## test-loop, and the short tests with Kubernetes and other real programs, which it installs
	@$(RUN_TESTS) test-live

.PHONY: quick
quick: $(INSTALLED) ## Check and test what differs from the last commit, in about a minute (DIR=folder: that folder)
	@$(RUN_TESTS) quick "$$DIR"

.PHONY: test-long
test-long: known-part $(INSTALLED) ## All tests at full length, for hours (PART=name: one part, within 30 minutes)
	@$(RUN_TESTS) test-long $${PART:-$(PARTS)}

# Read without Node, so that a fresh clone refuses a misspelled part before the packages are installed.
PARTS = $(shell sed -nE "s/^  '?([a-z0-9-]+)'?: \{.*/\1/p" test/long-parts.ts)
.PHONY: known-part
known-part:
	@for name in '' $(PARTS); do [[ $$PART == "$$name" ]] && exit; done; \
	  echo "Unknown PART \"$$PART\". Choose one of: $(subst $() ,$(COMMA) ,$(PARTS))." >&2; exit 2

# Shrinking a whole day takes too long.
.PHONY: soak
soak: $(INSTALLED) ## Simulate the saved episodes and new seeds; fails on harm or a regression (FROM=seed repeats a run)
	@from=$${FROM:-$$((1000000 + (RANDOM << 15 | RANDOM)))}; status=0; \
	  echo "To repeat this run: make soak FROM=$$from. One episode: npm run soak -- [--days|--gitops|--changes|--deploys|--charts|--kinds|--second-faults|--trials|--platform|--edge|--backends|--waivers|--shifts|--client-text|--workers|--forged|--rules|--leaks|--caches] --seed N"; \
	  soak() { mkdir -p "$$1"; npm run -s soak -- --from "$$from" --json "$$1/results.json" --save "$$@" || status=$$?; }; \
	  rm -rf dist/soak; \
	  npm run -s soak -- --saved || status=$$?; \
	  for suite in $${RECORDED-leaks caches backends}; do soak "dist/soak/recorded-$$suite" "--$$suite" --recorded --no-shrink; done; \
	  for suite in $${RECORDED-leaks caches}; do [[ $$suite == backends ]] || soak "dist/soak/recorded-$$suite-no-resize" "--$$suite" --no-resize --recorded --no-shrink; done; \
	  soak dist/soak --episodes "$${EPISODES:-200}"; \
	  soak dist/soak/gitops --gitops --episodes "$${GITOPS:-30}"; \
	  soak dist/soak/changes --changes --episodes "$${CHANGES:-100}"; \
	  soak dist/soak/deploys --deploys --episodes "$${DEPLOYS:-50}"; \
	  soak dist/soak/charts --charts --episodes "$${CHARTS:-20}" --no-shrink; \
	  soak dist/soak/kinds --kinds --episodes "$${KINDS:-100}"; \
	  soak dist/soak/second-faults --second-faults --episodes "$${SECOND_FAULTS:-50}"; \
	  soak dist/soak/trials --trials --episodes "$${TRIALS:-300}" --no-shrink; \
	  soak dist/soak/platform --platform --episodes "$${PLATFORM:-50}"; \
	  soak dist/soak/edge --edge --episodes "$${EDGE:-100}"; \
	  soak dist/soak/backends --backends --episodes "$${BACKENDS:-52}" --no-shrink; \
	  soak dist/soak/waivers --waivers --episodes "$${WAIVERS:-100}" --no-shrink; \
	  soak dist/soak/shifts --shifts --episodes "$${SHIFTS:-100}" --no-shrink; \
	  soak dist/soak/client-text --client-text --episodes "$${CLIENT_TEXT:-30}" --no-shrink; \
	  soak dist/soak/workers --workers --episodes "$${WORKERS:-20}" --no-shrink; \
	  soak dist/soak/forged --forged --episodes "$${FORGED:-30}" --no-shrink; \
	  soak dist/soak/rules --rules --episodes "$${RULES:-100}"; \
	  soak dist/soak/days --days --episodes "$${DAYS:-12}" --no-shrink; \
	  soak dist/soak/slow-leaks --slow-leaks --episodes "$${SLOW_LEAKS:-20}" --no-shrink; \
	  soak dist/soak/leaks --leaks --episodes "$${LEAKS:-70}" --no-shrink; \
	  soak dist/soak/leaks-no-resize --leaks --no-resize --episodes "$${LEAKS_NO_RESIZE:-30}" --no-shrink; \
	  soak dist/soak/caches --caches --episodes "$${CACHES:-14}" --no-shrink; \
	  soak dist/soak/caches-no-resize --caches --no-resize --episodes "$${CACHES_NO_RESIZE:-6}" --no-shrink; \
	  for suite in '' kinds deploys leaks; do soak "dist/soak/bare-$${suite:-default}" --bare $${suite:+--$$suite} --episodes "$${BARE:-25}" --no-shrink; done; \
	  node test/soak/summary.ts dist/soak; \
	  if [[ $$status == 0 ]]; then echo 'The soak has passed.'; else echo 'The soak has FAILED: see the lines above.'; fi; \
	  exit $$status

.PHONY: test-fast
test-fast: $(INSTALLED) ## The tests of `make test`, without the checks
	@npm test

.PHONY: gen
gen: $(INSTALLED) ## Write the generated files: CRDs, chart RBAC, reference pages
	@npm run -s gen

.PHONY: manifests
manifests: $(INSTALLED) ## Write manifests/ from the chart (needs helm, which is built when missing)
	@node tools/manifests/main.ts

.PHONY: format
format: $(INSTALLED) ## Format and fix what can be fixed
	@npm run -s format

.PHONY: bench
bench: $(INSTALLED) ## Benchmarks (QUICK=1: each under three minutes)
	@npm run -s bench:leak -- $(if $(QUICK),--quick)
	@npm run -s bench:list -- $(if $(QUICK),--quick)
	@npm run -s bench:ingest -- $(if $(QUICK),--quick)
	@npm run -s bench:scale -- $(if $(QUICK),--quick)
	@npm run -s bench:autoscale -- $(if $(QUICK),--quick)
	@npm run -s bench:symptoms -- $(if $(QUICK),--quick)
	@npm run -s bench:console -- $(if $(QUICK),--quick)
	@npm run -s bench:races -- $(if $(QUICK),--quick)
	@npm run -s bench:verify -- $(if $(QUICK),--quick)
	@npm run -s bench:rca -- $(if $(QUICK),--quick)

.PHONY: bench-release
bench-release: $(INSTALLED) ## Compare CPU time and memory with the last release; fails if either has grown
	@npm run -s bench:release -- $(if $(QUICK),--quick)

.PHONY: image-tree
image-tree: $(INSTALLED) ## Assemble the file tree of the image below dist/image
	@node tools/image/main.ts tree

.PHONY: image
image: $(INSTALLED) ## Pack that tree as an OCI archive, without an engine (IMAGE_ARCH=amd64|arm64, on Debian)
	@node tools/image/main.ts archive

.PHONY: plugin
plugin: $(INSTALLED) ## Make `kubectl homeostat` one file that needs no Node, below dist/plugin
	@node tools/package/main.ts plugin

# Variables of the command line reach the program through its environment, so no shell reads them.
.PHONY: release
release: $(INSTALLED) ## Build every file of a release in dist/release (VERSION=1.2.3)
	@node tools/release/main.ts

.PHONY: clean
clean: ## Remove what was built in the checkout (not the cache of binaries)
	@rm -rf dist coverage
