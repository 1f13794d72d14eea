// SPDX-License-Identifier: Apache-2.0
/** The program that ours is compared with: informers of client-go that keep the same objects. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import type { Watchdog } from '../../rig/control-plane/watchdog.ts';

/** How it is started. */
export interface RivalOptions {
  readonly binary: string;
  readonly kubeconfig: string;
  readonly namespace: string;
  /** How the API server encodes pods and other built-in kinds for it. */
  readonly contentType: string;
  readonly watchdog: Watchdog;
}

/** A running one. */
export interface Rival {
  readonly pid: number;
  /** Objects of its first lists. */
  readonly objects: number;
  /** Ends it. @returns how many updates it was told of */
  stop(): Promise<number>;
}

/** Resolves once it holds everything. @throws when it ends before */
export const startRival = async (options: RivalOptions): Promise<Rival> => {
  const { binary, kubeconfig, namespace, contentType, watchdog } = options;
  const child = spawn(
    binary,
    ['-kubeconfig', kubeconfig, '-namespace', namespace, '-content-type', contentType],
    { stdio: ['pipe', 'pipe', 'inherit'], env: { ...process.env, ...watchdog.environment } },
  );
  const pid = child.pid ?? 0;
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const count = async (word: string): Promise<number> => {
    const { value = '' } = await lines.next();
    const [said, number] = String(value).split(' ');
    if (said !== word) throw new Error(`the informer says "${value}" where it should say ${word}`);
    return Number(number);
  };
  const objects = await count('synced');
  return {
    pid,
    objects,
    stop: () => {
      child.stdin.end();
      return count('updates');
    },
  };
};
