// SPDX-License-Identifier: Apache-2.0
// Members of a real etcd cluster as processes on loopback. It needs no root; members can die and freeze, but the
// network between them cannot be cut.
import { mkdtempSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { MemberAddress } from '../../../src/base/domain/evidence/quorum.ts';
import {
  type Component,
  ComponentExitedError,
  createComponent,
} from '../control-plane/component.ts';
import { freePort } from '../control-plane/ports.ts';
import { startWatchdog } from '../control-plane/watchdog.ts';
import { ensureBinaries } from '../toolchain/ensure-binaries.ts';
import type { Releases } from '../toolchain/releases.ts';

/** One member and its process. */
export interface LoopbackMember {
  readonly name: string;
  readonly at: MemberAddress;
  readonly program: Component;
  readonly peerUrl: string;
  /** Starts its process, which has ended, without data as one that joins. */
  rejoin(): Promise<void>;
  /** Returns its metrics as text; they need neither TLS nor a login. */
  metrics(): Promise<string>;
}

/** A running cluster; it ends with this process at the latest. */
export interface LoopbackGroup {
  readonly members: readonly LoopbackMember[];
  stop(): Promise<void>;
}

/** Which etcd runs: the one that the tests build, or the older one of the packages. */
export type Release = Releases['etcd'];

const HOST = '127.0.0.1';

/** Starts the members with further flags, and resolves when all serve. With `--cert-file` clients need TLS. */
export const startLoopbackGroup = async (
  size: number,
  flags: readonly string[] = [],
  release: Release = 'current',
  tries = 5,
): Promise<LoopbackGroup> => {
  const { etcd } = await ensureBinaries(['etcd'], { etcd: release });
  const watchdog = startWatchdog(mkdtempSync(join(tmpdir(), 'homeostat-etcd-')));
  const scheme = flags.some((flag) => flag.startsWith('--cert-file')) ? 'https' : 'http';
  const places = await Promise.all(
    Array.from({ length: size }, async (_, index) => ({
      name: `etcd-${index}`,
      port: await freePort(),
      peerUrl: `http://${HOST}:${await freePort()}`,
      metricsUrl: `http://${HOST}:${await freePort()}`,
    })),
  );
  const members = places.map(({ name, port, peerUrl, metricsUrl }) => {
    const logFile = join(watchdog.folder, `${name}.log`);
    const metrics = async () =>
      (await fetch(`${metricsUrl}/metrics`, { headers: { connection: 'close' } })).text();
    let joining: readonly string[] = [];
    const command = () => [
      etcd,
      `--name=${name}`,
      `--initial-cluster=${places.map((each) => `${each.name}=${each.peerUrl}`).join()}`,
      `--listen-peer-urls=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--listen-client-urls=${scheme}://${HOST}:${port}`,
      `--advertise-client-urls=${scheme}://${HOST}:${port}`,
      `--listen-metrics-urls=${metricsUrl}`,
      '--unsafe-no-fsync',
      // The defaults since 3.5.
      '--logger=zap',
      '--pre-vote',
      ...flags,
      ...joining,
    ];
    const isReady = async () =>
      (await readFile(logFile, 'utf8')).includes('serving client traffic');
    const program = createComponent({ name, command, logFile, watchdog, isReady });
    const rejoin = async () => {
      joining = [
        '--initial-cluster-state=existing',
        `--data-dir=${join(watchdog.folder, `${name}-anew`)}`,
      ];
      await program.start();
    };
    return {
      name,
      peerUrl,
      rejoin,
      at: { host: HOST, port, serverName: 'etcd.test' },
      program,
      metrics,
    };
  });
  try {
    await Promise.all(members.map(({ program }) => program.start()));
    return { members, stop: watchdog.finish };
  } catch (error) {
    await watchdog.finish();
    if (!(error instanceof ComponentExitedError && error.isPortTaken && tries > 1)) throw error;
    return startLoopbackGroup(size, flags, release, tries - 1);
  }
};
