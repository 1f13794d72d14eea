// SPDX-License-Identifier: Apache-2.0
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from './run-command.ts';
import { ToolchainError } from './toolchain-error.ts';

/** Describes the Go compiler that builds a module. */
export interface GoCompiler {
  /** For example `go1.27.5`; part of the cache key. */
  readonly version: string;
}

/**
 * Returns the environment of every build: the user's, without what would change the result.
 * Module proxy, checksum and cache settings stay the user's.
 */
export const goEnvironment = (cgo: boolean): NodeJS.ProcessEnv => {
  const { GOOS: _os, GOARCH: _arch, GOFLAGS: _flags, ...rest } = process.env;
  return {
    // By its default the compiler spends a fifth of its time on its own garbage. The limit is soft, and of each process.
    GOGC: '400',
    GOMEMLIMIT: '2GiB',
    ...rest,
    CGO_ENABLED: cgo ? '1' : '0',
    GOFLAGS: '-mod=readonly -buildvcs=false',
    GOWORK: 'off',
  };
};

/** Packages where etcd, the Collector and kwok spend their time. */
const HOT = [
  'std',
  'golang.org/x/...',
  'google.golang.org/grpc/...',
  'google.golang.org/protobuf/...',
  'go.etcd.io/...',
  'go.opentelemetry.io/collector/pdata/...',
  'go.uber.org/...',
  'github.com/golang/...',
  'github.com/klauspost/...',
  'github.com/prometheus/client_golang/...',
  'k8s.io/utils/...',
  'sigs.k8s.io/json/...',
] as const;

/**
 * Are the flags of a quick build: no debug information, and optimization only where time is spent.
 * Most other code is generated API types and clients. The last pattern that matches a package wins.
 */
export const quickFlags: readonly string[] = [
  '-gcflags=all=-dwarf=false -N -l',
  ...HOT.map((pattern) => `-gcflags=${pattern}=-dwarf=false`),
];

/** Reads the lowest Go version that a go.mod accepts, for example `1.27.0`. */
const requiredGoVersion = async (moduleFolder: string): Promise<string> => {
  const text = await readFile(join(moduleFolder, 'go.mod'), 'utf8');
  return /^go (\S+)/m.exec(text)?.[1] ?? '1.27.0';
};

/** Compares two dotted versions; a missing or non-numeric part counts as 0. */
export const isOlder = (version: string, minimum: string): boolean => {
  const parts = (text: string) => text.split('.').map((part) => Number.parseInt(part, 10) || 0);
  const have = parts(version);
  const want = parts(minimum);
  for (let index = 0; index < want.length; index++) {
    const difference = (have[index] ?? 0) - (want[index] ?? 0);
    if (difference !== 0) return difference < 0;
  }
  return false;
};

/**
 * Finds the Go compiler that would build the module. A Go that may switch toolchains by itself
 * (GOTOOLCHAIN) does so here. Throws a ToolchainError that says what to install.
 */
export const findGo = async (moduleFolder: string, wanted: string): Promise<GoCompiler> => {
  const minimum = await requiredGoVersion(moduleFolder);
  const remedy = `Install Go ${minimum} or newer (https://go.dev/doc/install) and put it first in PATH, or point KUBEBUILDER_ASSETS to a folder that already holds the binaries.`;
  const result = await runCommand('go', ['env', 'GOVERSION'], {
    cwd: moduleFolder,
    env: goEnvironment(false),
  });
  if (result.code === 127) {
    throw new ToolchainError(`${wanted} must be built, but there is no \`go\` in PATH. ${remedy}`);
  }
  const version = result.stdout.trim();
  if (result.code !== 0 || isOlder(version.replace(/^go/, ''), minimum)) {
    const found = version === '' ? result.stderr.trim() : version;
    throw new ToolchainError(
      `${wanted} must be built, but the Go in PATH is too old (${found}). ${remedy}`,
    );
  }
  return { version };
};
