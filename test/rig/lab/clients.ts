// SPDX-License-Identifier: Apache-2.0
// One client for each member, which asks no other, and a last one that connects to the Service anew each time. All write and read one key.
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { askMember } from './etcd-pods.ts';
import type { Operation } from './linearizable.ts';

const DEADLINE_MS = 500;
const PAUSE_MS = 200;
const PULSE_MS = 100;
const MAX_ROUNDS = 10_000;

/** Clients at work, and what they have seen so far. */
export interface Clients {
  readonly history: readonly Operation[];
  /** Reads that a member answered without asking the others. Behind a cut they are stale, and a checker must say so. */
  readonly localReads: readonly Operation[];
  /** Of each client, also those that failed. */
  readonly writes: readonly (readonly Operation[])[];
  stop(): Promise<void>;
}

/** Starts the clients on a new key. Times are those of `performance.now()`. */
export const startClients = (members: readonly string[], service: string): Clients => {
  const hosts = [...members, service];
  const ask = <Body>(host: string, path: string, body: object) =>
    askMember<Body>(host, path, body, DEADLINE_MS, host === service ? { connection: 'close' } : {});
  const key = btoa(randomUUID());
  const history: Operation[] = [];
  const localReads: Operation[] = [];
  const writes = hosts.map((): Operation[] => []);
  let isStopped = false;

  const write = async (member: number, value: string): Promise<boolean> => {
    const startMs = performance.now();
    const body = { success: [{ request_put: { key, value: btoa(value) } }] };
    const endMs = await ask(hosts[member]!, 'kv/txn', body).then(
      () => performance.now(),
      () => Infinity,
    );
    const operation = { kind: 'write', value, startMs, endMs } as const;
    history.push(operation);
    writes[member]!.push(operation);
    return endMs < Infinity;
  };
  const read = async (host: string, serializable: boolean): Promise<void> => {
    const startMs = performance.now();
    const answer = await ask<{ kvs?: { value: string }[] }>(host, 'kv/range', {
      key,
      serializable,
    }).catch(() => undefined);
    if (answer === undefined) return;
    const value = atob(answer.kvs?.[0]?.value ?? '');
    (serializable ? localReads : history).push({
      kind: 'read',
      value,
      startMs,
      endMs: performance.now(),
    });
  };
  const loops = hosts.map(async (host, member) => {
    for (let round = 0; round < MAX_ROUNDS && !isStopped; round += 1) {
      const [isWritten] = await Promise.all([
        write(member, `${member}.${round}`),
        read(host, false),
      ]);
      if (!isWritten) await read(host, true);
      await sleep(PAUSE_MS);
    }
  });
  const stop = async (): Promise<void> => {
    isStopped = true;
    await Promise.all(loops);
  };
  return { history, localReads, writes, stop };
};

/**
 * Writes to one member at a steady beat, answered or not: a client that waits for each answer measures an outage only in
 * steps of its deadline. @returns what stops it, and tells each time in which none was
 * acknowledged for longer than that deadline
 */
export const startPulse = (host: string): (() => readonly number[]) => {
  const body = { success: [{ request_put: { key: btoa('pulse') } }] };
  const acknowledgedMs = [performance.now()];
  const timer = setInterval(() => {
    askMember(host, 'kv/txn', body, DEADLINE_MS).then(
      () => acknowledgedMs.push(performance.now()),
      () => undefined,
    );
  }, PULSE_MS);
  return () => {
    clearInterval(timer);
    return acknowledgedMs
      .map((atMs, index) => Math.round((acknowledgedMs[index + 1] ?? performance.now()) - atMs))
      .filter((gapMs) => gapMs > DEADLINE_MS);
  };
};
